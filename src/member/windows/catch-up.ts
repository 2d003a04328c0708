/**
 * Holds back votes and vetoes while the windows lack decisions that the network has made. That is so after a start, and whenever this node
 * was behind or cut off. The records of that time were never in flight here, so the windows would count too little.
 */
import type { Clock } from '../../node/clock.ts';

/** Once the node has caught up, votes wait for at most this many voting windows. Clients repeat a record that times out, but not one that ends as SPLIT. */
const RESUME_WINDOWS = 15;

export interface CatchUpParts {
  readonly clock: Pick<Clock, 'after'>;
  /** True while the network may have commits that this node is not about to execute. */
  readonly mayLackCommits: () => boolean;
  /** The newest commit that has a decision, as far as this node has executed it. It need not be final. */
  readonly decidedCommit: () => number;
}

/** `vote`: a record in a block, or on its way into one. `client`: a record that a client waits to hand in. */
export type Waiter = 'vote' | 'client';

export class CatchUp {
  readonly #parts: CatchUpParts;
  #commit = Number.POSITIVE_INFINITY;
  #wait: (Record<Waiter, PromiseWithResolvers<void>> & { cancel?: () => void }) | undefined = newWait();

  constructor(parts: CatchUpParts) {
    this.#parts = parts;
  }

  /** The windows must have read this commit. It is infinite while nobody can say. {@link look} updates it. */
  get commit(): number {
    return this.#commit;
  }

  get isAwaited(): boolean {
    return this.#wait?.cancel !== undefined;
  }

  look(): void {
    if (this.#parts.mayLackCommits()) {
      this.#commit = Number.POSITIVE_INFINITY;
      this.#wait ??= newWait();
    } else if (this.#commit === Number.POSITIVE_INFINITY) this.#commit = this.#parts.decidedCommit();
  }

  /**
   * Undefined if there is nothing to wait for. `isNew`: a window is still being filled, which may take long. A vote waits for as long as the
   * node is behind, because it could not count before. It must ask again after each voting window.
   * Clients wait for one voting window, and are refused from then on.
   */
  wait(waiter: Waiter, windowMs: number, isNew: boolean): Promise<void> | undefined {
    const wait = this.#wait;
    if (wait === undefined) return undefined;
    const most = isNew ? 1 : RESUME_WINDOWS;
    const countDown = (left: number): (() => void) =>
      this.#parts.clock.after(windowMs, () => {
        wait.client.resolve();
        if (this.#commit === Number.POSITIVE_INFINITY) wait.cancel = countDown(most);
        else if (left > 1) wait.cancel = countDown(left - 1);
        else return this.end();
        // The votes on decided blocks are dropped now, so the windows must read those records from the archive.
        this.#commit = Math.max(this.#commit, this.#parts.decidedCommit());
        wait.vote.resolve();
        wait.vote = Promise.withResolvers();
      });
    wait.cancel ??= countDown(most);
    return wait[waiter].promise;
  }

  /** Lets all waiting records go on. */
  end(): void {
    this.#wait?.cancel?.();
    this.#wait?.vote.resolve();
    this.#wait?.client.resolve();
    this.#wait = undefined;
  }
}

function newWait(): Record<Waiter, PromiseWithResolvers<void>> {
  return { vote: Promise.withResolvers(), client: Promise.withResolvers() };
}
