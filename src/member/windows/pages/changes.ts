/** The entries that the log does not have yet. */
import type { StoredPage } from './entry.ts';
import { KeyList } from './key-list.ts';

export class Changes {
  /** The keys of the changed groups, and those of {@link singles}. A group that changes during a flush may be listed again. */
  readonly keys = new KeyList();
  /** Marks, and pages that stand alone. The list is empty for a page that has gone back into its group. */
  readonly singles = new Map<string, StoredPage[]>();
  scale = 1;

  get size(): number {
    return this.keys.places.length;
  }

  setSingle(key: string, pages: StoredPage[]): void {
    if (!this.singles.has(key)) this.keys.add(key);
    this.singles.set(key, pages);
  }
}
