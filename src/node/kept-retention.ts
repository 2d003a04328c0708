/**
 * The retention of the newest terms that a node has reached, kept in its store. Deletions go by it. A start executes old commits again under
 * earlier terms, while the archive and the clock are already at the newest commit, so the terms of the executed state would delete too much.
 */
import { bodiesUpToMs, type Retention, retentionIn, type Terms } from '../app/terms.ts';
import { utf8 } from '../common/bytes.ts';
import { parseJson } from '../common/json.ts';
import { markAmended } from '../store/format.ts';
import type { Store } from '../store/store.ts';

export const RETENTION_NAME = 'retention';

/** The store's format covers this value. */
interface Kept extends Retention {
  /** The number of amendments that led to it. */
  readonly count: number;
}

/** The retention in a store, or else that of the `first` terms. */
export function readRetention(store: Pick<Store, 'getMeta'>, first: Terms): Kept {
  const bytes = store.getMeta(RETENTION_NAME);
  return bytes === undefined
    ? { ...retentionIn(first), count: 0 }
    : (parseJson(new TextDecoder().decode(bytes)) as Kept);
}

export class KeptRetention {
  readonly #store: Pick<Store, 'getMeta' | 'setMeta'>;
  #seen: Terms;
  #kept: Kept;

  constructor(store: Pick<Store, 'getMeta' | 'setMeta'>, first: Terms) {
    this.#store = store;
    this.#seen = first;
    this.#kept = readRetention(store, first);
  }

  /** Milliseconds for which the network keeps records; infinite for ever. */
  readonly keepMs = (): number => this.#kept.keepBodiesMs ?? Number.POSITIVE_INFINITY;

  /** See {@link bodiesUpToMs}. */
  readonly bodiesUpToMs = (nowMs: number): number => bodiesUpToMs(this.#kept, nowMs);

  /** Call it whenever the application's state has changed. The store's log keeps the order, so no later commit outlives these writes. */
  note(terms: Terms): void {
    if (terms === this.#seen) return;
    this.#seen = terms;
    if (terms.count + terms.parts.length > 0) markAmended(this.#store);
    if (terms.count <= this.#kept.count) return;
    this.#kept = { ...retentionIn(terms), count: terms.count };
    this.#store.setMeta(RETENTION_NAME, utf8(JSON.stringify(this.#kept)));
  }
}
