import type { Outbox } from '../outbox.ts';
import type { Pipeline } from '../pipeline.ts';
import type { Mempool } from './mempool.ts';

/** The least time between two searches for expired proposals while blocks are needed. Milliseconds. */
const LOOK_EVERY_MS = 100;

/** Reports proposals that expired before a commit opened them. No commit will ever decide them, so clients would wait in vain. */
export class ExpiryWatch {
  readonly #pipeline: Pipeline;
  readonly #mempool: Mempool;
  readonly #out: Outbox;
  #lookedMs = 0;

  constructor(pipeline: Pipeline, mempool: Mempool, out: Outbox) {
    this.#pipeline = pipeline;
    this.#mempool = mempool;
    this.#out = out;
  }

  /**
   * Reports expired proposals, and returns the time of the next call. Proposals expire by commit time: before that, a block of another
   * validator with the same proposal may still get it decided. This node's clock counts only where commit time may stand still. That is so
   * while no block is needed, and for waiting proposals of a node that must not sign (`maySign` is false). An epoch that ends
   * needs no blocks either, but the next one goes on from its commit time, and may have decided the proposal already.
   */
  look(nowMs: number, systemMs: number, needsBlocks: boolean, maySign: boolean): number {
    const { focus, prism, closing } = this.#pipeline;
    const need = needsBlocks || closing !== null;
    if (need ? nowMs >= this.#lookedMs + LOOK_EVERY_MS : systemMs > this.#mempool.nextExpiryMs) {
      this.#lookedMs = nowMs;
      const commitMs = need ? prism.timestampMs : systemMs;
      for (const id of this.#mempool.lapse(maySign ? commitMs : systemMs, commitMs, (id) => focus.isOpen(id))) {
        this.#out.event({ type: 'lapsed', id });
      }
    }
    return need ? Number.POSITIVE_INFINITY : nowMs + this.#mempool.nextExpiryMs + 1 - systemMs;
  }
}
