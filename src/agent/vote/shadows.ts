/** Shadow models score records after the vote, and never vote. They show what a new model would change. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Budget } from '../../records/budget.ts';
import type { ProposalData } from '../../records/proposals.ts';
import type { Model } from '../model.ts';
import { ModuleSet } from '../modules.ts';
import type { Opinion } from '../opinion.ts';
import type { TrackedItem } from '../pooling/track-record.ts';
import type { Confidence, Thresholds } from '../thresholds.ts';
import { answersOf } from './answers.ts';
import { ballotsOf } from './ballot.ts';
import { Jury } from './jury.ts';

export const MAX_SHADOW_MODELS = 4;
/** After a run, a shadow model rests for this multiple of the run's time. So it takes a tenth of one processor at most. */
const REST_FACTOR = 9;
/** A run that is shorter than this costs too little to rest for. Milliseconds. */
const FREE_RUN_MS = 2;

/** The record of one shadow model since it was loaded. */
export interface ShadowStanding {
  readonly name: string;
  readonly kind: string;
  /** Records on which its verdict was compared with this validator's vote. */
  readonly compared: number;
  /** The part of these on which the two differ. */
  readonly disagreed: number;
  /** Records that it left out because of load. */
  readonly skipped: number;
  /** Mean Brier score of the newest labelled records; null before the first. */
  readonly brier: number | null;
}

/** The settings of the agent that a shadow model belongs to. */
export interface ShadowHost {
  readonly budget: () => Budget;
  readonly confidence: () => Confidence;
  /** They count if the shadow model's file has none. */
  readonly thresholdsFor: (kind: string) => Thresholds | undefined;
}

export class Shadow {
  readonly model: Model;
  readonly #host: ShadowHost;
  readonly #jury: Jury;
  /** The time by `performance.now()` from which it takes records again. */
  #freeMs = 0;
  #compared = 0;
  #disagreed = 0;
  #skipped = 0;

  constructor(model: Model, host: ShadowHost) {
    this.model = model;
    this.#host = host;
    this.#jury = new Jury(host.budget);
    this.#jury.add(model);
  }

  /** Compares its verdicts with those of `opinion`, unless it is busy or rests. Never rejects. */
  async follow(items: readonly ProposalData[], opinion: Opinion): Promise<void> {
    const places = [...items.keys()].filter((i) => this.#jury.judges(items[i]!.kind));
    if (places.length === 0) return;
    if (performance.now() < this.#freeMs) return this.#skip(places.length);
    this.#freeMs = Number.POSITIVE_INFINITY;
    // The vote leaves first.
    await nextTurn();
    const startedMs = performance.now();
    const own = places.map((i) => items[i]!);
    const judges = { policy: {}, jury: this.#jury, modules: new ModuleSet(), panels: new Map() };
    const answers = await answersOf(judges, own, this.#host.budget());
    const tookMs = performance.now() - startedMs;
    this.#freeMs = tookMs < FREE_RUN_MS ? 0 : performance.now() + REST_FACTOR * tookMs;
    if (answers === null) return this.#skip(own.length);
    const { confidence, thresholdsFor } = this.#host;
    const { verdicts } = ballotsOf(answers, confidence(), (i) => this.model.thresholds ?? thresholdsFor(own[i]!.kind));
    this.#compared += own.length;
    this.#disagreed += places.filter((place, i) => verdicts[i] !== opinion.verdicts[place]).length;
  }

  #skip(records: number): void {
    this.#skipped += records;
  }

  learn(labelled: TrackedItem): void {
    this.#jury.learn({ ...labelled, isHeldOut: false });
  }

  standing(): ShadowStanding {
    const { name, kind, brier } = this.#jury.standings()[0]!;
    return { name, kind, compared: this.#compared, disagreed: this.#disagreed, skipped: this.#skipped, brier };
  }
}
