import type { LabelledItem } from '../model.ts';

/** Factor for the old loss when a new labelled proposal is added. */
const MEMORY = 0.995;
/** Number of labelled proposals that are needed to notice a drift. */
export const DRIFT_PROPOSALS = 200;
/** Largest excess of the Brier score over the one in the model's card. */
export const DRIFT_TOLERANCE = 0.05;
/** Labelled proposals that a model must judge well before it votes again. */
export const RECOVERY_PROPOSALS = 100;

export interface TrackedItem extends LabelledItem {
  /** True for a person's finding in a review. Every model does badly on undecided records, so they say nothing about drift. */
  readonly isFinding?: boolean;
}

/**
 * How well one model judged proposals whose labels came later. The agent computes the scores itself, so nobody can report false
 * ones.
 *
 * A model has drifted when it is much worse than its card says. It then abstains until it is good again.
 */
export class TrackRecord {
  readonly #expected: number | undefined;
  #loss = 0;
  /** The newest Brier scores since the model last started or stopped voting. */
  #scores: number[] = [];
  #hasDrifted = false;

  /** `expected`: the Brier score that the model's card promises. Without one, no drift is noticed. */
  constructor(expected: number | undefined) {
    this.#expected = expected;
  }

  /** Sum of all Brier scores, where older ones count less. */
  get loss(): number {
    return this.#loss;
  }

  get hasDrifted(): boolean {
    return this.#hasDrifted;
  }

  /** Labelled proposals behind {@link brier}. */
  get labels(): number {
    return this.#scores.length;
  }

  /** Mean Brier score of the newest labelled proposals; null before the first. */
  get brier(): number | null {
    return this.labels === 0 ? null : this.#mean(this.labels);
  }

  /**
   * Takes the p that the model gives for a proposal, and its label. A proposal that the model could not judge does not count. A finding
   * counts only for {@link loss}.
   */
  add(p: number, reject: boolean, isFinding = false): void {
    if (!Number.isFinite(p)) return;
    const score = (p - Number(reject)) ** 2;
    this.#loss = MEMORY * this.#loss + score;
    if (isFinding) return;
    this.#scores = [...this.#scores, score].slice(-DRIFT_PROPOSALS);
    if (this.#expected === undefined) return;
    const needed = this.#hasDrifted ? RECOVERY_PROPOSALS : DRIFT_PROPOSALS;
    if (this.labels < needed) return;
    const isBad = this.#mean(needed) > this.#expected + DRIFT_TOLERANCE;
    // A model that stays bad is judged again after the next hundred proposals.
    if (isBad || this.#hasDrifted) this.#scores = [];
    this.#hasDrifted = isBad;
  }

  /** Describes the drift; null while the model votes. */
  problem(): string | null {
    if (!this.#hasDrifted) return null;
    return `is worse than its card says by more than ${DRIFT_TOLERANCE} (Brier score of ${DRIFT_PROPOSALS} labelled proposals): it abstains until it has judged ${RECOVERY_PROPOSALS} well. Train it again`;
  }

  #mean(newest: number): number {
    return this.#scores.slice(-newest).reduce((sum, score) => sum + score, 0) / newest;
  }
}
