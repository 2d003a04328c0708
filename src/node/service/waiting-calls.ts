import { MAX_WAIT_MS, MAX_WAITING } from '../../api/limits.ts';
import type { DecisionAnswer } from '../../client/messages.ts';
import type { ProposalId } from '../../protocol/types.ts';
import type { Follower } from './followers.ts';
import type { NodeService } from './service.ts';

/** Time between two tests of {@link WaitingCalls.until}. */
const POLL_MS = 200;

/** True when nothing can change any more. A proposal that expired in no commit has index 0 and gets no certificate. */
export function isFinal(answer: DecisionAnswer): boolean {
  return answer.state === 'certified' || (answer.state === 'decided' && answer.index === 0);
}

/** Calls that wait until a proposal is final. */
export class WaitingCalls {
  readonly #node: NodeService;
  readonly #wakes = new Set<() => void>();
  #stopped = false;

  constructor(node: NodeService) {
    this.#node = node;
  }

  get size(): number {
    return this.#wakes.size;
  }

  get isFull(): boolean {
    return this.#wakes.size >= MAX_WAITING;
  }

  /** Resolves when the proposal is final, the time is over, the caller gives up, or the node stops. At once when {@link isFull}. */
  async wait(id: ProposalId, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const answer = this.#node.answer(id);
    if (isFinal(answer) || timeoutMs <= 0 || signal?.aborted || this.#stopped || this.isFull) return;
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
    const timer = setTimeout(wake, Math.min(timeoutMs, MAX_WAIT_MS));
    signal?.addEventListener('abort', wake);
    this.#wakes.add(wake);
    if ('index' in answer) this.#node.followers.followCertificate(answer.index, follower);
    else this.#node.follow(id, follower);
    await promise;
    clearTimeout(timer);
    signal?.removeEventListener('abort', wake);
    this.#wakes.delete(wake);
    this.#node.followers.drop(follower);
  }

  /** As {@link wait}, until `isDone` returns true. It is for calls that know no id to follow. */
  async until(isDone: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const endMs = performance.now() + Math.min(timeoutMs, MAX_WAIT_MS);
    while (performance.now() < endMs && !signal?.aborted && !this.#stopped && !this.isFull && !isDone()) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, Math.min(POLL_MS, endMs - performance.now()));
      this.#wakes.add(resolve);
      await promise;
      clearTimeout(timer);
      this.#wakes.delete(resolve);
    }
  }

  /** Ends every wait, now and later. */
  stop(): void {
    this.#stopped = true;
    for (const wake of this.#wakes) wake();
  }
}
