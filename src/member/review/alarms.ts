/** Tells the operator of cases that got no review, or need another one. */
import type { Clock } from '../../node/clock.ts';
import type { Alarm } from '../../node/log.ts';
import { ALARM_EVERY_MS } from './limits.ts';

export type AlarmCause = 'deadline' | 'overflow' | 'objection' | 'sender';

const ALARMS: Readonly<Record<AlarmCause, Omit<Alarm, 'data'>>> = {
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
  objection: {
    code: 'REVIEW_OBJECTED',
    message:
      'This member had approved open cases to which its policy now objects. They wait for a person again: see pq review list --unanswered.',
  },
  sender: {
    code: 'REVIEW_SENDER_SKIPPED',
    message:
      'A member has proposed to approve the case of another sender, so a record may get YES against its sender. Ask that member why, and have it upgrade if it runs an earlier release.',
  },
};

/** Raises the first alarm of a cause at once, and joins later ones. */
export class ReviewAlarms {
  /** Cases since the start of the node. */
  readonly counts: Record<AlarmCause, number> = { deadline: 0, overflow: 0, objection: 0, sender: 0 };
  readonly #clock: Clock;
  readonly #raise: (alarm: Alarm) => void;
  /** The cases that wait for the next alarm, for each cause that has had one lately. */
  readonly #waiting = new Map<AlarmCause, number>();

  constructor(clock: Clock, raise: (alarm: Alarm) => void) {
    this.#clock = clock;
    this.#raise = raise;
  }

  count(cause: AlarmCause): void {
    this.counts[cause] += 1;
    const waiting = this.#waiting.get(cause);
    if (waiting === undefined) this.#tell(cause, 1);
    else this.#waiting.set(cause, waiting + 1);
  }

  #tell(cause: AlarmCause, cases: number): void {
    this.#waiting.delete(cause);
    if (cases === 0) return;
    this.#waiting.set(cause, 0);
    this.#clock.after(ALARM_EVERY_MS, () => this.#tell(cause, this.#waiting.get(cause)!));
    this.#raise({ ...ALARMS[cause], data: { cases } });
  }
}
