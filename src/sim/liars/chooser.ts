import type { SeededRandom } from '../random.ts';
import { changeMove, drawMove, isEquivocal, type Move, openings, withoutTwins } from './moves.ts';

/** In this first share of a run, only new moves are tried. After it, one turn in {@link TRY_ONE_IN} tries a new one. */
const SEARCH_SHARE = 0.4;
const TRY_ONE_IN = 10;
/** Some moves do more harm the longer they last. A move goes on if it did this many times the harm of its last turn. */
const GROWTH = 1.05;

/**
 * Chooses the moves of the liars. It tries the known openings first, and then moves of its own. It measures the harm of each move, and goes
 * on with the most harmful one. Some moves do harm only after seconds, so in some runs the liars make the same move all the time.
 */
export class Chooser {
  readonly #random: SeededRandom;
  /** True: no move equivocates without need. Honest validators ignore an equivocator, so it can do little harm afterwards. */
  readonly #isCareful: boolean;
  /** True: the first move is the only one. */
  readonly #isStubborn: boolean;
  readonly #untried: Move[];
  /** The harm of each move: an average in which the newest turn weighs half. */
  readonly #harms = new Map<Move, number>();
  #move: Move;
  /** The harm of the present move in its last turn. Null in its first turn, which still shows the effect of the move before. */
  #lastHarm: number | null = null;

  /** `only`: a move that the liars make all the time. */
  constructor(random: SeededRandom, only?: Move) {
    this.#random = random;
    this.#isCareful = random.chance(0.7);
    this.#isStubborn = random.chance(0.3) || only !== undefined;
    this.#untried = openings(random).filter((move) => !this.#isCareful || !isEquivocal(move));
    this.#move = only ?? this.#untried.pop()!;
  }

  /** The move to make now. */
  get move(): Move {
    return this.#move;
  }

  /** Ends a turn. `harm`: larger is worse for the network. `progress`: share of the run that is over, 0 … 1. */
  judge(harm: number, progress: number): void {
    if (this.#isStubborn) return;
    const lastHarm = this.#lastHarm;
    this.#lastHarm = harm;
    if (lastHarm === null) return;
    this.#harms.set(this.#move, ((this.#harms.get(this.#move) ?? harm) + harm) / 2);
    if (harm > GROWTH * lastHarm) return;
    const isSearching = progress < SEARCH_SHARE || this.#random.below(TRY_ONE_IN) === 0;
    const next = isSearching ? this.#another() : this.#best;
    if (next !== this.#move) this.#lastHarm = null;
    this.#move = next;
  }

  get #best(): Move {
    const [first, ...others] = this.#harms;
    return others.reduce((best, each) => (each[1] > best[1] ? each : best), first!)[0];
  }

  #another(): Move {
    const opening = this.#untried.pop();
    if (opening) return opening;
    const next = this.#random.chance(0.5) ? drawMove(this.#random) : changeMove(this.#best, this.#random);
    return this.#isCareful ? withoutTwins(next) : next;
  }
}
