/**
 * Watches one peer's forest on live records. A reference describes the past, so a forest can look harmless and later reject everything,
 * such as by a split on a serial number.
 */

/** The number of the newest records that count. */
export const GUARD_RECORDS = 2000;
/** The guard closes if the forest alone rejects more of these. It opens again at half as many. */
export const GUARD_REJECTIONS = 200;

/** Plain data, which outlives a restart and a new forest of the same member. */
export interface GuardState {
  readonly judged: number;
  /** Records that the forests would have approved without this one. */
  readonly stopped: number;
  /** The numbers of the recent records that this forest alone has rejected, ascending. */
  readonly rejected: readonly number[];
  readonly isClosed: boolean;
}

export class Guard {
  judged: number;
  stopped: number;
  /** While it is closed, rejections that rest on this forest become abstentions. */
  isClosed: boolean;
  readonly #rejected: number[];

  constructor(state: GuardState = { judged: 0, stopped: 0, rejected: [], isClosed: false }) {
    this.judged = state.judged;
    this.stopped = state.stopped;
    this.isClosed = state.isClosed;
    this.#rejected = [...state.rejected];
  }

  /** The number of the newest records that count, and those of them that this forest alone has rejected. */
  get recent(): number {
    return Math.min(this.judged, GUARD_RECORDS);
  }

  get rejectedAlone(): number {
    return this.#rejected.length;
  }

  get state(): GuardState {
    return { judged: this.judged, stopped: this.stopped, rejected: [...this.#rejected], isClosed: this.isClosed };
  }

  /** Counts one record. */
  note(hasStopped: boolean, hasRejected: boolean): void {
    const rejected = this.#rejected;
    this.judged++;
    if (hasStopped) this.stopped++;
    if (hasRejected) rejected.push(this.judged);
    if (rejected.length > 0 && rejected[0]! <= this.judged - GUARD_RECORDS) rejected.shift();
    this.isClosed = rejected.length > (this.isClosed ? GUARD_REJECTIONS / 2 : GUARD_REJECTIONS);
  }
}
