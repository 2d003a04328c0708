/**
 * A shared model votes only while held-out labels confirm it. The agent keeps them in memory, so a start gives them to it again.
 *
 * At a start, the member's own models judge up to 500 of the reported records again. Meanwhile, or if they fail on these records, the
 * member abstains on records that the shared model doubts.
 */
import { MAX_HELD_OUT, MIN_HELD_OUT } from '../../agent/pooling/shared-or-own.ts';
import type { LabelOrigin } from '../../agent/pooling/track-record.ts';
import type { Problem } from '../../node/problem.ts';

/** Gives the agent a label with its record. Returns false if the record is missing. */
type Give = (id: string, reject: boolean, origin: LabelOrigin) => boolean;

/** The stored labels that one shared model has held out. Each list of two has the approving labels first. */
export class HeldOutLabels {
  /** The newest ids, which are all that the agent compares. */
  readonly #ids: string[][];
  /** The labels that the agent has not counted yet, also the older ones. It needs the share of bad records. */
  readonly #uncounted: number[];
  readonly #lost = new Set<string>();
  /** The held-out labels that have come since the start. */
  readonly fresh = [0, 0];

  /** `labels`: true for reject, by id, the oldest first. */
  constructor(labels: ReadonlyMap<string, boolean>, give: Give) {
    const all = [false, true].map((reject) => [...labels.keys()].filter((id) => labels.get(id) === reject));
    this.#ids = all.map((ids) => ids.slice(-MAX_HELD_OUT));
    this.#uncounted = all.map(({ length }) => length);
    for (const id of this.#ids.flat()) {
      this.#lost.add(id);
      this.restore(id, labels.get(id)!, give);
    }
  }

  /** Does nothing unless the agent has lost this label. */
  restore(id: string, reject: boolean, give: Give): void {
    const origin = { id, standsFor: this.#uncounted[Number(reject)], onLost: () => void this.#lost.add(id) };
    if (!this.#lost.has(id) || !give(id, reject, origin)) return;
    this.#lost.delete(id);
    this.#uncounted[Number(reject)] = 0;
  }

  /** True if there were enough labels for a comparison, and now too few of them are left. */
  get areLost(): boolean {
    const isShort = (ids: readonly string[], i: number): boolean => {
      const lost = ids.filter((id) => this.#lost.has(id)).length;
      return ids.length - lost + this.fresh[i]! < Math.max(lost, MIN_HELD_OUT);
    };
    return this.#ids.every(({ length }) => length >= MIN_HELD_OUT) && this.#ids.some(isShort);
  }
}

export function unconfirmedProblem(model: string): Problem {
  const message = `The shared model ${model} does not vote, so records that it has learned to stop may pass or expire. Since the start, this member lacks the held-out labels that could confirm it: their records are missing, or its own models have failed on them. Report your labels again with pq report. If their records are deleted, report labels of newer records.`;
  return { code: 'MODEL_LABELS_LOST', level: 'warn', about: 'models', message };
}
