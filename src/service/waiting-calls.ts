import { MAX_WAIT_MS, MAX_WAITING } from '../client/limits.ts';
import type { Clock } from '../node/clock.ts';
import type { Follower } from '../node/notifications/followers.ts';
import type { ProposalId } from '../protocol/types.ts';
import { isFinal } from './lookup.ts';
import type { ProposalService } from './proposals.ts';

/** Time between two tests of {@link WaitingCalls.until}. */
const POLL_MS = 200;
/** Answers that are made in one turn of the event loop. One certificate may end thousands of waits, and blocks must not wait behind them. */
export const ANSWERS_PER_TURN = 256;

/** Calls that wait until a proposal is final. */
export class WaitingCalls {
  readonly #clock: Clock;
  readonly #proposals: Pick<ProposalService, 'answer' | 'follow' | 'followers'>;
  readonly #wakes = new Set<() => void>();
  #stopped = false;
  /** The newest turn for answers, and the number of answers that it has. */
  #turn = Promise.resolve();
  #answers = 0;

  constructor(clock: Clock, proposals: Pick<ProposalService, 'answer' | 'follow' | 'followers'>) {
    this.#clock = clock;
    this.#proposals = proposals;
  }

  get size(): number {
    return this.#wakes.size;
  }

  get isFull(): boolean {
    return this.#wakes.size >= MAX_WAITING;
  }

  /**
   * Resolves when the proposal is final, the time is over, the caller gives up, or the node stops. At once when {@link isFull}. `answers`:
   * the number of answers that the caller makes afterwards.
   */
  async wait(id: ProposalId, timeoutMs: number, signal?: AbortSignal, answers = 1): Promise<void> {
    if (timeoutMs <= 0 || signal?.aborted || this.#stopped || this.isFull) return;
    const answer = this.#proposals.answer(id);
    if (isFinal(answer)) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    // A follower is also told of certificates of commits before the one that decided.
    let decidedBy = 'index' in answer ? answer.index : Number.POSITIVE_INFINITY;
    const follower: Follower = {
      decided: (index) => {
        decidedBy = index;
        if (index === 0) wake();
      },
      certified: (index) => {
        if (index >= decidedBy) wake();
      },
    };
    const cancel = this.#clock.after(Math.min(timeoutMs, MAX_WAIT_MS), wake);
    signal?.addEventListener('abort', wake);
    this.#wakes.add(wake);
    if ('index' in answer) this.#proposals.followers.followCertificate(answer.index, follower);
    else this.#proposals.follow(id, follower);
    await promise;
    cancel();
    signal?.removeEventListener('abort', wake);
    this.#proposals.followers.drop(follower);
    await this.#turnFor(answers);
    this.#wakes.delete(wake);
  }

  #turnFor(answers: number): Promise<void> {
    this.#answers += answers;
    if (this.#answers > ANSWERS_PER_TURN && !this.#stopped) {
      this.#answers = answers;
      this.#turn = this.#turn.then(() => new Promise((resolve) => this.#clock.after(0, resolve)));
    }
    return this.#turn;
  }

  /** As {@link wait}, until `isDone` returns true. It is for calls that know no id to follow. */
  async until(isDone: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const endMs = this.#clock.now() + Math.min(timeoutMs, MAX_WAIT_MS);
    while (this.#clock.now() < endMs && !signal?.aborted && !this.#stopped && !this.isFull && !isDone()) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const cancel = this.#clock.after(Math.min(POLL_MS, endMs - this.#clock.now()), resolve);
      this.#wakes.add(resolve);
      await promise;
      cancel();
      this.#wakes.delete(resolve);
    }
  }

  /** A controller that aborts with `signal`, or `afterMs` after `hasBegun` has returned true. Abort it when it is no longer needed. */
  limit(hasBegun: () => boolean, afterMs: number, signal?: AbortSignal): AbortController {
    const limit = new AbortController();
    const abort = (): void => limit.abort();
    let cancel: () => void;
    const look = (): void => {
      const leftMs = Math.min(Math.max(0, afterMs), MAX_WAIT_MS);
      cancel = hasBegun() ? this.#clock.after(leftMs, abort) : this.#clock.after(POLL_MS, look);
    };
    look();
    limit.signal.addEventListener('abort', () => cancel());
    signal?.addEventListener('abort', abort, { signal: limit.signal });
    if (signal?.aborted) abort();
    return limit;
  }

  /** Ends every wait, now and later. */
  stop(): void {
    this.#stopped = true;
    for (const wake of this.#wakes) wake();
  }
}
