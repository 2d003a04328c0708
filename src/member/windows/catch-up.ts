/**
 * Holds back votes and vetoes while the windows lack decisions that the network has made. That is so after a start, and whenever this node
 * was behind or cut off. The records of that time were never in flight here, so the windows would count too little.
 */
import { cursorBehind } from '../../node/archive/reader.ts';
import { compareCursors } from '../../node/archive/segment.ts';
import type { Clock } from '../../node/clock.ts';
import type { Progress } from './window-book.ts';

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

/** `behind`: nobody can say yet how far the windows must read. */
type Position = { readonly state: 'behind' } | { readonly state: 'reading'; readonly commit: number };

export class CatchUp {
  readonly #parts: CatchUpParts;
  #position: Position = { state: 'behind' };
  #wait: (Record<Waiter, PromiseWithResolvers<void>> & { cancel?: () => void }) | undefined = newWait();

  constructor(parts: CatchUpParts) {
    this.#parts = parts;
  }

  /** The windows must have read this commit. It is undefined while the node is behind. {@link look} updates it. */
  get commit(): number | undefined {
    return this.#position.state === 'reading' ? this.#position.commit : undefined;
  }

  isReachedBy({ cursor }: Progress): boolean {
    const { commit } = this;
    return cursor !== undefined && commit !== undefined && compareCursors(cursor, cursorBehind(commit)) >= 0;
  }

  get isAwaited(): boolean {
    return this.#wait?.cancel !== undefined;
  }

  look(): void {
    if (this.#parts.mayLackCommits()) {
      this.#position = { state: 'behind' };
      this.#wait ??= newWait();
    } else if (this.#position.state === 'behind')
      this.#position = { state: 'reading', commit: this.#parts.decidedCommit() };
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
        if (this.#position.state === 'behind') wait.cancel = countDown(most);
        else if (left > 1) wait.cancel = countDown(left - 1);
        else return this.end();
        // The votes on decided blocks are dropped now, so the windows must read those records from the archive.
        if (this.#position.state === 'reading')
          this.#position = { state: 'reading', commit: Math.max(this.#position.commit, this.#parts.decidedCommit()) };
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
