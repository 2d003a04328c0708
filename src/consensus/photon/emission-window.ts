import {
  EMISSION_FORGOTTEN_MS,
  EMISSION_GROWTH_MAX,
  EMISSION_GROWTH_PROMPT,
  EMISSION_PROBE_WINDOWS,
  EMISSION_SLOW_GROWTH,
  MAX_EMISSION_WINDOW,
  VOTE_DELAYS_PER_WINDOW,
} from '../limits.ts';

/** The time, and the properties of the committee that a window depends on. */
export interface Conditions {
  readonly nowMs: number;
  /** The voting window. */
  readonly openMs: number;
  readonly validators: number;
}

/** How long the votes on one own block took. */
export interface VoteTime {
  /** The proposals of this window in the block, and all that lacked votes when the block was made. */
  readonly count: number;
  readonly unvoted: number;
  /** Milliseconds from the block to the quorum of votes. */
  readonly totalMs: number;
  /** The part of that time that the models of the last voter caused. Distance and slow rounds say nothing about them. */
  readonly delayMs: number;
  /** Milliseconds that this node's models took for the block, as far as they have come. */
  readonly ownMs: number;
  /** The part of `ownMs` in which the models worked on the block, if that is known. The block spent the rest in queues. */
  readonly workMs?: number | undefined;
  /** The proposals of this lane that they judged in that time, of all authors, this block included. */
  readonly judged: number;
  /** True if they judged no other author's proposals of this lane until the votes came. */
  readonly isAlone: boolean;
}

/** The longest delay of votes that an author should cause. Milliseconds. */
export function allowedDelayMs({ openMs }: Conditions): number {
  return Math.floor(openMs / VOTE_DELAYS_PER_WINDOW);
}

/**
 * Limits how many own proposals of one lane may be in blocks without the votes of a quorum. The limit is as many as the models of a quorum
 * judge within {@link allowedDelayMs}, as measured. So it shrinks long before a proposal expires. Other validators beyond the fastest
 * quorum have no effect on it.
 */
export class EmissionWindow {
  readonly #start: number;
  #limit: number;
  #measuredMs: number | null = null;
  /** The limit that the newest votes in time allow by themselves, and when they came. */
  #confirmed = { limit: 1, atMs: 0 };
  /** The time that the models last took for a proposal that had them to itself. */
  #singleMs = 0;
  /** The last size that was too large. It is not tried again before `untilMs`. */
  #tooLarge = { size: 0, untilMs: 0 };

  /** `start`: the limit while nothing is known about the models. */
  constructor(start: number) {
    this.#start = start;
    this.#limit = start;
  }

  limit({ nowMs, openMs, validators }: Conditions): number {
    if (this.#measuredMs === null || nowMs - this.#measuredMs > EMISSION_FORGOTTEN_MS) return this.#start;
    if (nowMs - this.#measuredMs <= openMs) return this.#limit;
    // An old limit may have been measured while no other validator used the models.
    const confirmed = nowMs - this.#confirmed.atMs > openMs ? 1 : this.#confirmed.limit;
    return Math.max(1, Math.min(confirmed, this.#limit), shareOf(this.#limit, validators));
  }

  measured(time: VoteTime, conditions: Conditions): void {
    const { unvoted, totalMs, delayMs } = time;
    const spareMs = allowedDelayMs(conditions) - delayMs;
    const more = Math.floor((unvoted * spareMs) / Math.max(1, totalMs));
    const before = this.limit(conditions);
    const fair = this.#fairLimit(time, conditions);
    if (spareMs < 0 || fair < unvoted) this.#limit = Math.max(1, Math.min(before, unvoted + more, fair));
    else {
      const least = delayMs === 0 ? EMISSION_GROWTH_PROMPT * unvoted : unvoted + 1;
      const grown = Math.max(least, unvoted + shareOf(more, conditions.validators));
      const next = Math.min(
        grown,
        EMISSION_GROWTH_MAX * unvoted,
        safeLimit(time, conditions),
        fair,
        MAX_EMISSION_WINDOW,
      );
      this.#confirmed = { limit: next, atMs: conditions.nowMs };
      // A few proposals that are in time do not show that more would be late.
      if (next < before) return;
      this.#limit = next;
    }
    this.#measuredMs = conditions.nowMs;
  }

  /**
   * Authors take turns at the models. So when all others begin to send, this author keeps only its share of them. Returns how many proposals
   * that share judges within the voting window. It subtracts one, because the others may take their turns first.
   */
  #fairLimit(time: VoteTime, { nowMs, openMs, validators }: Conditions): number {
    const { unvoted, delayMs, ownMs, judged, isAlone } = time;
    const modelMs = Math.max(delayMs, ownMs);
    if (isAlone && unvoted === 1) this.#singleMs = modelMs;
    if (delayMs === 0) return Number.POSITIVE_INFINITY;
    const shareMs = Math.max(this.#singleMs, Math.floor(openMs / validators));
    const limit = Math.floor((judged * shareMs) / modelMs) - 1;
    if (limit > unvoted) return limit;
    // A model may judge several proposals at the same time. If none had to wait, only trying one more shows its speed.
    const hasWaited = !isAlone || 2 * modelMs > 3 * this.#singleMs;
    if (!hasWaited) return unvoted + 1 < this.#tooLarge.size || nowMs >= this.#tooLarge.untilMs ? unvoted + 1 : unvoted;
    if (limit < unvoted) this.#tooLarge = { size: unvoted, untilMs: nowMs + EMISSION_PROBE_WINDOWS * openMs };
    return limit;
  }
}

/**
 * Votes without delay do not show how busy the models are: a slow round hides their time, and the other authors may have been idle. So a
 * window grows quickly only as far as this node's models could judge such a window of every author in time. Beyond that, it grows slowly.
 */
function safeLimit(
  { count, unvoted, totalMs, delayMs, ownMs, workMs = ownMs }: VoteTime,
  conditions: Conditions,
): number {
  // The voting window also lasts some rounds, so slow rounds allow more.
  const allowedMs = Math.max(allowedDelayMs(conditions), totalMs - delayMs);
  const judged = Math.floor((count * allowedMs) / (Math.max(1, Math.min(ownMs, workMs)) * conditions.validators));
  return Math.max(judged, unvoted + Math.ceil(unvoted / EMISSION_SLOW_GROWTH));
}

/** The part of the models' free time that one author takes. If all take theirs at once, the delay is twice the allowed one. */
function shareOf(count: number, validators: number): number {
  return Math.floor((2 * count) / Math.max(2, validators));
}
