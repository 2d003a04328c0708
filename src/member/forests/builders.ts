/** The builders of a node, one for each kind. They run in a thread, so that no vote waits for a training. */
import { Worker } from 'node:worker_threads';
import type { Built, Order } from '../../agent/forest/builder.ts';
import type { Lesson } from '../../agent/forest/columns.ts';

const THREAD = new URL(import.meta.url.endsWith('.ts') ? './thread.ts' : './thread.js', import.meta.url);

export interface Builders {
  add(kind: string, lessons: readonly Lesson[]): void;
  build(kind: string, order: Order): Promise<Built>;
  close(): Promise<void>;
}

export type BuilderRequest = { readonly kind: string } & (
  | { readonly lessons: readonly Lesson[] }
  | { readonly order: Order }
);

/** The thread holds the only copy of a table's rows, so it is not started again after a failure. Every later build then rejects. */
export class BuilderThread implements Builders {
  // Some flags of this process, such as --input-type, do not work for a thread's file.
  readonly #thread = new Worker(THREAD, { execArgv: [] });
  /** The thread answers in the order of the requests. */
  readonly #waiting: PromiseWithResolvers<Built>[] = [];
  #failure: Error | undefined;

  constructor() {
    this.#thread.on('message', (built: Built) => this.#waiting.shift()?.resolve(built));
    this.#thread.on('error', (error: Error) => {
      this.#failure = error;
      for (const { reject } of this.#waiting.splice(0)) reject(error);
    });
    this.#thread.unref();
  }

  add(kind: string, lessons: readonly Lesson[]): void {
    this.#thread.postMessage({ kind, lessons } satisfies BuilderRequest);
  }

  build(kind: string, order: Order): Promise<Built> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const answer = Promise.withResolvers<Built>();
    this.#waiting.push(answer);
    this.#thread.postMessage({ kind, order } satisfies BuilderRequest);
    return answer.promise;
  }

  async close(): Promise<void> {
    await this.#thread.terminate();
  }
}
