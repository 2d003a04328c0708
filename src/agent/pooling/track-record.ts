import { BoundedMap } from '../../common/bounded-map.ts';
import type { LabelledItem } from '../model.ts';

/** Factor for the old loss when a new labelled proposal is added. */
const MEMORY = 0.995;
/** Number of labelled proposals that are needed to notice a drift. */
export const DRIFT_PROPOSALS = 200;
/** Largest excess of the Brier score over the one in the model's card. */
export const DRIFT_TOLERANCE = 0.05;
/** Labelled proposals that a model must judge well before it votes again. */
export const RECOVERY_PROPOSALS = 100;

/** Labels that a correction can replace. An older one has no weight left. */
const REPLACEABLE_LABELS = 2000;

/** Where a person's label comes from. */
export interface LabelOrigin {
  /** Names the record. A later label with this name replaces the earlier one. */
  readonly id?: string | undefined;
  /** The size of the record's body. */
  readonly bytes?: number | undefined;
  /** True if the record had the opposite label. */
  readonly isCorrection?: boolean | undefined;
  /**
   * True if the label is not part of a fair sample. On a list of chargebacks, a good model looks bad, and one that rejects everything looks
   * perfect. So such a label counts neither for weights nor for drift.
   */
  readonly isSelected?: boolean | undefined;
  /** True if only a new shared model lacks the label. The agent's own models have been measured with it. */
  readonly isRepeated?: boolean | undefined;
  /** The number of held-out labels that this one counts as in the share of bad records. Default: 1. */
  readonly standsFor?: number | undefined;
  /** Marks a held-out label from before the start. It is called if the agent's own models fail on the record. */
  readonly onLost?: (() => void) | undefined;
}

interface Entry {
  score: number;
  /** The number of earlier labels in the loss; undefined if it is not in the loss. */
  readonly place: number | undefined;
}

export interface TrackedItem extends LabelledItem, LabelOrigin {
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
  #scores: Entry[] = [];
  /** The same without selected labels. */
  #sample: Entry[] = [];
  readonly #entries = new BoundedMap<string, Entry>(REPLACEABLE_LABELS);
  /** The number of labels in the loss. */
  #weighed = 0;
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
    return this.labels === 0 ? null : meanOf(this.#scores);
  }

  /**
   * Takes the p that the model gives for a proposal, and its label. A proposal that the model could not judge does not count. A finding
   * counts only for {@link loss}.
   */
  add(p: number, reject: boolean, isFinding = false, { id, isSelected }: LabelOrigin = {}): void {
    if (!Number.isFinite(p)) return;
    const score = (p - Number(reject)) ** 2;
    const former = id === undefined ? undefined : this.#entries.get(id);
    if (former !== undefined) {
      if (former.place !== undefined)
        this.#loss += MEMORY ** (this.#weighed - 1 - former.place) * (score - former.score);
      former.score = score;
      return;
    }
    const entry = { score, place: isSelected ? undefined : this.#weighed++ };
    if (id !== undefined) this.#entries.set(id, entry);
    if (!isSelected) this.#loss = MEMORY * this.#loss + score;
    if (isFinding) return;
    if (this.#scores.push(entry) > DRIFT_PROPOSALS) this.#scores.shift();
    if (this.#expected === undefined || isSelected) return;
    if (this.#sample.push(entry) > DRIFT_PROPOSALS) this.#sample.shift();
    if (this.#sample.length < (this.#hasDrifted ? RECOVERY_PROPOSALS : DRIFT_PROPOSALS)) return;
    const isBad = meanOf(this.#sample) > this.#expected + DRIFT_TOLERANCE;
    // A model that stays bad is judged again after the next hundred proposals.
    if (isBad || this.#hasDrifted) [this.#scores, this.#sample] = [[], []];
    this.#hasDrifted = isBad;
  }

  /** Describes the drift; null while the model votes. */
  problem(): string | null {
    if (!this.#hasDrifted) return null;
    return `is worse than its card says by more than ${DRIFT_TOLERANCE} (Brier score of ${DRIFT_PROPOSALS} labelled proposals): it abstains, and its records are not approved without it, until it has judged ${RECOVERY_PROPOSALS} well. Train it again`;
  }
}

function meanOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { score }) => sum + score, 0) / entries.length;
}
