/** The pools that one agent has started for its ONNX models. */
import { ModelPool } from './pool.ts';

/** Starts a pool at its first call, and then returns the same one. */
export interface LazyPool {
  (): Promise<ModelPool>;
  /** Ends the pool, if it was started. */
  close(): Promise<void>;
}

export class OwnPools {
  readonly #children: number;
  readonly #started = new Set<Promise<ModelPool>>();
  readonly #firstOwners = new Set<number>();
  #main: Promise<ModelPool> | null = null;

  constructor(children: number) {
    this.#children = children;
  }

  /** The pool of the models that are loaded one by one. */
  readonly main = (): Promise<ModelPool> => {
    if (this.#main === null || !this.#started.has(this.#main)) this.#main = this.#start();
    return this.#main;
  };

  /** Another pool. Loading a model stops all runs of its pool, and may crash the process. */
  apart(): LazyPool {
    let pool: Promise<ModelPool> | undefined;
    const start = (): Promise<ModelPool> => {
      pool ??= this.#start();
      return pool;
    };
    return Object.assign(start, { close: async () => pool && this.#close(pool) });
  }

  /** Ends those of `pools` that were started here. Default: all. */
  async close(pools?: readonly ModelPool[]): Promise<void> {
    await Promise.all(Array.from(this.#started, (started) => this.#close(started, pools)));
  }

  #start(): Promise<ModelPool> {
    const pool = ModelPool.start(this.#children, { firstOwners: this.#firstOwners });
    this.#started.add(pool);
    return pool;
  }

  async #close(started: Promise<ModelPool>, only?: readonly ModelPool[]): Promise<void> {
    // A failed start has been reported to the caller that needed the pool.
    const pool = await started.catch(() => undefined);
    if (pool !== undefined && only?.includes(pool) === false) return;
    this.#started.delete(started);
    await pool?.close();
  }
}
