/** The first gradient of a large table writes more entries than a store takes at once. They wait here, and go to the store in portions. */
import type { Store } from '../../../store/store.ts';
import type { BudgetStore } from './accounts.ts';

/** Writes between two syncs. */
const PORTION = 5000;

export class QueuedStore implements BudgetStore {
  readonly #store: Pick<Store, 'getMeta' | 'setMeta' | 'sync'>;
  /** In the order in which they must reach the disk. */
  readonly #queue: (readonly [name: string, value: Uint8Array])[] = [];
  readonly #newest = new Map<string, Uint8Array>();

  constructor(store: Pick<Store, 'getMeta' | 'setMeta' | 'sync'>) {
    this.#store = store;
  }

  getMeta(name: string): Uint8Array | undefined {
    return this.#newest.get(name) ?? this.#store.getMeta(name);
  }

  setMeta(name: string, value: Uint8Array): void {
    this.#queue.push([name, value]);
    this.#newest.set(name, value);
  }

  /** Resolves when all earlier writes survive a crash. After an error of the store, the next call goes on. */
  async sync(): Promise<void> {
    for (let isLast = false; !isLast;) {
      const portion = this.#queue.slice(0, PORTION);
      for (const [name, value] of portion) this.#store.setMeta(name, value);
      for (const [name, value] of this.#queue.splice(0, portion.length))
        if (this.#newest.get(name) === value) this.#newest.delete(name);
      isLast = this.#queue.length === 0;
      await this.#store.sync();
    }
  }
}
