/** Tells the operator of cases that got no review. */
import type { Clock } from '../clock.ts';
import { ALARM_EVERY_MS } from './limits.ts';

export type MissedCause = 'deadline' | 'overflow' | 'dropped';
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
      'The queue of reviews has no room for cases of a member or client, so they are rejected. Answer open cases, or raise `limit`.',
  },
  dropped: {
    code: 'REVIEW_DROPPED',
    message:
      'Undecided records of one member come faster than rulings reject them, so some get no case. Find their source with pq decisions.',
  },
};

/** Raises the first alarm of a cause at once, and joins later ones. */
export class ReviewAlarms {
  /** Cases since the start of the node. */
  readonly missed: Record<MissedCause, number> = { deadline: 0, overflow: 0, dropped: 0 };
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
