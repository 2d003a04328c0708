/** While a node holds a leap of its clock back, its windows cannot place a record that has the new time. Such a record is refused. */

import type { Refusal } from '../../client/messages.ts';
import { CLOCK_SKEW } from '../../node/time/time-watch.ts';
import type { NodeTime } from '../../node/time/timekeeper.ts';
import { MAX_AHEAD_MS } from '../../records/time.ts';
import { lateMsOf, type WindowSet } from '../../records/windows/window-set.ts';

export class LeapGuard {
  readonly #time: NodeTime;
  /** The leap during which a record was refused, in milliseconds. */
  #refusedLeapMs: number | undefined;

  constructor(time: NodeTime) {
    this.#time = time;
  }

  /** True from the first refusal until the leap is followed or undone. */
  get isRefusing(): boolean {
    if (this.#refusedLeapMs === undefined) return false;
    if (this.#refusedLeapMs !== this.#time.leapMs) this.#refusedLeapMs = undefined;
    return this.#refusedLeapMs !== undefined;
  }

  refusalOf(set: WindowSet, statedMs: number): Refusal | undefined {
    const [nowMs, { leapMs }] = [this.#time.latestMs(), this.#time];
    const fits = (atMs: number): boolean =>
      statedMs <= atMs + MAX_AHEAD_MS && atMs - statedMs <= (lateMsOf(set) ?? Number.POSITIVE_INFINITY);
    if (fits(nowMs) || !fits(nowMs + leapMs)) return undefined;
    this.#refusedLeapMs = leapMs;
    return {
      ...CLOCK_SKEW,
      message:
        "The record's time fits only a leap of this validator's clock that is not confirmed. Check your clock, and ask the operator to look at pq status.",
    };
  }
}
