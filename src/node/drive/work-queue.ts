import { FairQueue } from '../../common/fair-queue.ts';

/**
 * Signature checks that the thread pool gets at once. Node's pool has four threads. One stays free for syncs of the log and for this node's
 * signatures, which the whole network waits for.
 */
const MAX_IN_FLIGHT = 3;

/**
 * A queue for work on the thread pool. Blocks come first, because this node's next block waits for them; then come the proposals in them.
 * Owners take turns.
 *
 * The queue has no limit of its own. The consensus limits the blocks (MAX_VERIFYING_PER_PEER), the judge and the admission limit the
 * proposals.
 */
export class WorkQueue {
  readonly #waiting = { blocks: new FairQueue<() => void>(), proposals: new FairQueue<() => void>() };
  #inFlight = 0;

  /** Number of tasks that run or wait. */
  get size(): number {
    return this.#inFlight + this.#waiting.blocks.size + this.#waiting.proposals.size;
  }

  /**
   * Runs `work` when its turn comes, and resolves or rejects as it does. `owner`: number of the validator that causes this work. Owners
   * take turns.
   */
  run<Result>(lane: 'blocks' | 'proposals', work: () => Promise<Result>, owner = 0): Promise<Result> {
    if (this.#inFlight < MAX_IN_FLIGHT) return this.#start(work);
    this.#waiting[lane].charge(owner, 1);
    return new Promise((resolve, reject) => {
      this.#waiting[lane].push(owner, () => void this.#start(work).then(resolve, reject));
    });
  }

  async #start<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#inFlight++;
    try {
      return await work();
    } finally {
      this.#inFlight--;
      (this.#waiting.blocks.shift() ?? this.#waiting.proposals.shift())?.();
    }
  }
}
