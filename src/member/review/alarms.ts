/** Tells the operator of cases that got no review. */
import type { Clock } from '../../node/clock.ts';
import { ALARM_EVERY_MS } from './limits.ts';

export type MissedCause = 'deadline' | 'overflow';
export type Alarm = { readonly code: string; readonly message: string; readonly data: { readonly cases: number } };

const ALARMS: Readonly<Record<MissedCause, { readonly code: string; readonly message: string }>> = {
  deadline: {
    code: 'REVIEW_OVERDUE',
    message:
      'Cases have missed their deadline, so they are rejected. Answer sooner (pq review list), or raise `within`.',
  },
  overflow: {
    code: 'REVIEW_QUEUE_FULL',
    message:
      "A member's share of the queue of reviews is full, so its undecided records get no case until they are sent again. Answer open cases, or raise `limit`.",
  },
};

/** Raises the first alarm of a cause at once, and joins later ones. */
export class ReviewAlarms {
  /** Cases since the start of the node. */
  readonly missed: Record<MissedCause, number> = { deadline: 0, overflow: 0 };
  readonly #clock: Clock;
  readonly #raise: (alarm: Alarm) => void;
  /** The cases that wait for the next alarm, for each cause that has had one lately. */
  readonly #waiting = new Map<MissedCause, number>();

  constructor(clock: Clock, raise: (alarm: Alarm) => void) {
    this.#clock = clock;
    this.#raise = raise;
  }

  count(cause: MissedCause): void {
    this.missed[cause] += 1;
    const waiting = this.#waiting.get(cause);
    if (waiting === undefined) this.#tell(cause, 1);
    else this.#waiting.set(cause, waiting + 1);
  }

  #tell(cause: MissedCause, cases: number): void {
    this.#waiting.delete(cause);
    if (cases === 0) return;
    this.#waiting.set(cause, 0);
    this.#clock.after(ALARM_EVERY_MS, () => this.#tell(cause, this.#waiting.get(cause)!));
    this.#raise({ ...ALARMS[cause], data: { cases } });
  }
}
