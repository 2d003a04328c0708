/**
 * Everything a liar may do, as data. A move is one choice per field; the fields are independent, so that the chooser can change one and
 * keep the others. Known attacks are points in this space, not scripts.
 */
import { MAX_VALIDATORS } from '../../protocol/constants.ts';
import type { SeededRandom } from '../random.ts';

/** How long a block is held back: for some milliseconds, or until all honest validators hold this many rounds above it. */
export type Delay = { readonly ms: number } | { readonly rounds: number };

/**
 * `one`: the victim of the move. `another`: the validator after the victim. `in turn`: one validator, and the next one in the next round.
 * `one, rarely`: the victim, in one round of {@link RARE_ROUNDS}. The block that it gets then stands on all the blocks that nobody got.
 */
export const RECEIVERS = ['all', 'nobody', 'one', 'another', 'in turn', 'all but one', 'half', 'one, rarely'] as const;
export const RARE_ROUNDS = 50;
export type Receivers = (typeof RECEIVERS)[number];

/** How a block is sent: to whom, and when. */
export interface Telling {
  readonly to: Receivers;
  readonly after: Delay;
  /** When everybody else gets the block; null: never. */
  readonly rest: Delay | null;
}

export interface Move {
  /** Position of the victim among the honest validators. */
  readonly victim: number;
  /** For blocks of a round that the liar leads, of the round after it, and of all other rounds. */
  readonly lead: Telling;
  readonly next: Telling;
  readonly other: Telling;
  /** A liar makes its block as soon as it can, or when all honest validators have a block of the round before. */
  readonly waitsForAll: boolean;
  /**
   * The liar's own parent. `newest`: its newest block, whoever has it. `known`: its newest block that every honest validator has. `hidden`:
   * a second block of the same slot that nobody got. `made up`: a reference to a block that does not exist.
   */
  readonly standsOn: 'newest' | 'known' | 'hidden' | 'made up';
  /** Leaves the leaders of the round before out of the parents, which is a vote against them. */
  readonly snubsLeaders: boolean;
  /** If few validators get a late block, they also get a block on a made-up parent that only they can accept. */
  readonly strikes: boolean;
  /**
   * Signs a second block for the receivers that do not get the first: never, once, or always. `by one`: once, and only the last of several
   * liars, so that the others can be its accomplices. `both votes`: once, and only when honest blocks differ in their votes on a leader. Then
   * the second block votes against the leader that the first one votes for.
   */
  readonly twins: 'never' | 'once' | 'always' | 'by one' | 'both votes';
  /** Lists commits only when this many are not listed yet, and the last one of an epoch. */
  readonly listsAfter: number;
  readonly opinion: 'approve' | 'reject' | 'none';
  /** How requests are answered. `late`: just before the leader timeout. `spoiled`: with parts missing or signatures broken. */
  readonly answers: 'at once' | 'victim only' | 'late' | 'spoiled' | 'never';
  /** Meaningless proposals in each block. */
  readonly proposals: number;
  /** Sends messages that are not blocks of its own: noise, old messages, false claims. */
  readonly isNoisy: boolean;
  /** Each receiver gets a block only after this share of its free wait. Only {@link atTheEdge} sets it. */
  readonly freeWaitShare?: number;
}

/** Milliseconds to just before the leader timeout, so that a block with this delay is not late. */
export const JUST_IN_TIME_MS = 240;
const AT_ONCE: Delay = { ms: 0 };
const DELAYS: readonly Delay[] = [
  AT_ONCE,
  AT_ONCE,
  { ms: 10 },
  { ms: 60 },
  { ms: JUST_IN_TIME_MS },
  { rounds: 1 },
  { rounds: 2 },
];

/** The move of an honest validator. */
const HONEST: Move = {
  victim: 0,
  lead: tell('all'),
  next: tell('all'),
  other: tell('all'),
  waitsForAll: true,
  standsOn: 'newest',
  snubsLeaders: false,
  strikes: false,
  twins: 'never',
  listsAfter: 1,
  opinion: 'approve',
  answers: 'at once',
  proposals: 0,
  isNoisy: false,
};

/**
 * Attacks that were found earlier, by name. Liars try them first, as chess players begin with known openings. Each one stopped the network
 * or made it useless before there was a rule against it.
 */
export const OPENINGS = {
  /** Only one validator gets each block, and the others do not ask that one for it. */
  whisper: { ...HONEST, ...always(tell('in turn')), answers: 'never' },
  /** The others lack a whole chain, and must ask for its blocks one by one. */
  'deep chain': { ...HONEST, ...always(tell('one, rarely')), answers: 'victim only' },
  /** All blocks come just before the leader timeout, so the others always wait for them. */
  'just in time': { ...HONEST, ...always(tell('all', { ms: JUST_IN_TIME_MS })) },
  /** One validator can commit a leader that the others cannot decide on. Its next blocks stand on a missing block that only it may ignore. */
  'ahead of the others': {
    ...HONEST,
    lead: tell('one'),
    next: tell('another', { rounds: 2 }),
    other: tell('nobody'),
    standsOn: 'known',
    strikes: true,
    answers: 'never',
  },
  /** The liar lists no commits, so nothing can be certified while another validator is away. The gap may then become too long for a certificate. */
  gap: { ...HONEST, waitsForAll: false, listsAfter: Number.POSITIVE_INFINITY, strikes: true },
  /** Neither a quorum votes for the liar's blocks nor a quorum against them. */
  undecided: { ...HONEST, ...always(tell('one', AT_ONCE, { ms: 10 })), answers: 'never' },
  /** Rounds go on without slow validators, and proposals lack a vote. */
  'too fast': { ...HONEST, waitsForAll: false, opinion: 'none' },
  /** Two blocks in one slot, once. */
  'twice once': { ...HONEST, waitsForAll: false, twins: 'once' },
  /**
   * One validator never gets the blocks that the liar leads with. When it does not wait for them any more, it votes against one. Then the
   * liar votes for and against that block.
   */
  'both votes': {
    ...HONEST,
    lead: tell('all but one'),
    waitsForAll: false,
    twins: 'both votes',
    answers: 'never',
  },
  /** Two chains, one for each half of the network. */
  split: { ...HONEST, ...always(tell('half')), twins: 'always', opinion: 'reject' },
  /** All know that one liar signs twice. Its accomplices link its blocks, and one validator gets them all and would bring them to the others. */
  accomplices: { ...HONEST, ...always(tell('one')), twins: 'by one', answers: 'never' },
  /** Each block has a hidden parent, which the others must ask for. */
  iceberg: { ...HONEST, standsOn: 'hidden', answers: 'late' },
  flood: { ...HONEST, proposals: 20, isNoisy: true, answers: 'spoiled' },
} as const satisfies Record<string, Move>;

/** Every block comes in the last moment of the free wait, or so many times as late. It has no votes. */
export function atTheEdge(freeWaitShare: number): Move {
  return { ...HONEST, opinion: 'none', freeWaitShare };
}

function tell(to: Receivers, after: Delay = AT_ONCE, rest: Delay | null = null): Telling {
  return { to, after, rest };
}

function always(telling: Telling): Pick<Move, 'lead' | 'next' | 'other'> {
  return { lead: telling, next: telling, other: telling };
}

type Draws = { readonly [Field in Exclude<keyof Move, 'freeWaitShare'>]: (random: SeededRandom) => Move[Field] };

const DRAWS: Draws = {
  victim: (random) => random.below(MAX_VALIDATORS),
  lead: drawTelling,
  next: drawTelling,
  other: drawTelling,
  waitsForAll: (random) => random.chance(0.5),
  standsOn: (random) => random.pick(['newest', 'newest', 'known', 'known', 'hidden', 'made up']),
  snubsLeaders: (random) => random.chance(0.3),
  strikes: (random) => random.chance(0.7),
  twins: (random) => random.pick(['never', 'never', 'never', 'never', 'once', 'always', 'by one', 'both votes']),
  listsAfter: (random) => random.pick([1, 1, 50, 150, Number.POSITIVE_INFINITY]),
  opinion: (random) => random.pick(['approve', 'reject', 'none']),
  answers: (random) => random.pick(['at once', 'victim only', 'late', 'spoiled', 'never']),
  proposals: (random) => random.pick([0, 0, 0, 20]),
  isNoisy: (random) => random.chance(0.2),
};
const FIELDS = Object.keys(DRAWS) as readonly (keyof Draws)[];

function drawTelling(random: SeededRandom): Telling {
  const rest = random.chance(0.5) ? null : random.pick(DELAYS);
  return { to: random.pick(RECEIVERS), after: random.pick(DELAYS), rest };
}

/** True for a move that signs two blocks of one slot without need. */
export function isEquivocal({ standsOn, twins, isNoisy }: Move): boolean {
  return standsOn === 'hidden' || twins === 'once' || twins === 'always' || isNoisy;
}

/** The same move without a second block in any slot, unless that can decide on a leader, or only one of several liars signs it. */
export function withoutTwins(move: Move): Move {
  const twins = move.twins === 'both votes' || move.twins === 'by one' ? move.twins : 'never';
  return { ...move, standsOn: move.standsOn === 'hidden' ? 'newest' : move.standsOn, twins, isNoisy: false };
}

/** All openings in a random order, each with a victim of its own. */
export function openings(random: SeededRandom): Move[] {
  const order = Object.values<Move>(OPENINGS).map((move) => ({ move, place: random.next() }));
  order.sort((a, b) => a.place - b.place);
  return order.map(({ move }) => ({ ...move, victim: random.below(MAX_VALIDATORS) }));
}

/** Draws a new move. Half of these moves send all blocks in the same way, whoever leads. */
export function drawMove(random: SeededRandom): Move {
  const move = Object.fromEntries(FIELDS.map((field) => [field, DRAWS[field](random)])) as unknown as Move;
  return random.chance(0.5) ? { ...move, ...always(move.other) } : move;
}

/** The same move with one or two fields drawn again. */
export function changeMove(move: Move, random: SeededRandom): Move {
  const fields = random.chance(0.5) ? [random.pick(FIELDS)] : [random.pick(FIELDS), random.pick(FIELDS)];
  return { ...move, ...Object.fromEntries(fields.map((field) => [field, DRAWS[field](random)])) };
}

/** The honest validators that get a block of this round. */
export function receiversOf(to: Receivers, honest: readonly number[], victim: number, round: number): number[] {
  const at = (position: number): number => honest[position % honest.length]!;
  switch (to) {
    case 'all':
      return [...honest];
    case 'nobody':
      return [];
    case 'one':
      return [at(victim)];
    case 'another':
      return [at(victim + 1)];
    case 'in turn':
      return [at(victim + round)];
    case 'one, rarely':
      return round % RARE_ROUNDS === 0 ? [at(victim)] : [];
    case 'all but one':
      return honest.filter((each) => each !== at(victim));
    case 'half':
      return honest.filter((_, position) => (position + victim) % 2 === 0);
  }
}
