import type { Operation } from './operation.ts';

/** The most entries in one page of a range, and the bytes after which a page takes no further entry: a value can have 1 MiB. */
const PAGE_ENTRIES = 64;
const PAGE_BYTES = 256 * 1024;
const NO_VALUE = new Uint8Array(0);

export type Key = Uint8Array;

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Reads of an ordered map of bytes on disk. */
export interface SortedReads {
  get(key: Key): Uint8Array | undefined;
  /** Entries with from ≤ key < to, from the lowest up, read one by one. */
  upwards(from: Key, to: Key): Iterable<Entry>;
  /** Entries with key < before, from the highest down to `from`. */
  downwards(before: Key, from: Key): Iterable<Entry>;
}

/** The newest operation on each key, by name, if the map on disk does not have it yet. */
type Latest = ReadonlyMap<string, { readonly operation: Operation }>;

/** Combines a map on disk with newer operations, so that reads see one map. */
export class MergedView {
  readonly #stored: SortedReads;
  readonly #latest: Latest;

  constructor(stored: SortedReads, latest: Latest) {
    this.#stored = stored;
    this.#latest = latest;
  }

  /** The value of a key. The caller must not change it. */
  get(key: Key): Uint8Array | undefined {
    const newer = this.#latest.size === 0 ? undefined : this.#latest.get(nameOf(key));
    return newer ? newer.operation.value : this.#stored.get(key);
  }

  /**
   * Entries with from ≤ key < to, in byte order. They are read page by page, so a long walk also sees later writes to keys that it has not
   * reached.
   */
  *range(from: Key, to: Key): Generator<readonly [key: Buffer, value: Uint8Array]> {
    for (let start: Buffer = Buffer.from(from); ;) {
      const page = this.#page(start, to);
      for (const entry of page.entries) yield entry;
      if (!page.next) return;
      start = page.next;
    }
  }

  /** As {@link range}, without the values. */
  *keys(from: Key, to: Key): Generator<Buffer> {
    for (let start: Buffer = Buffer.from(from); ;) {
      const page = this.#page(start, to, false);
      for (const [key] of page.entries) yield key;
      if (!page.next) return;
      start = page.next;
    }
  }

  /** The highest key in from ≤ key < to. */
  lastKey(from: Key, to: Key): Buffer | undefined {
    const [low, high] = [nameOf(from), nameOf(to)];
    let best = '';
    for (const [name, { operation }] of this.#latest) {
      if (operation.value && name >= low && name < high && name > best) best = name;
    }
    for (const { key } of this.#stored.downwards(to, from)) {
      const name = nameOf(key);
      if (name <= best) break;
      if (name >= low && name < high && !this.#latest.has(name)) return Buffer.from(key);
    }
    return best === '' ? undefined : Buffer.from(best, 'latin1');
  }

  /** Merges one page from disk with newer operations. `next`: where the following page starts. Without `hasValues`, stored values are empty. */
  #page(
    from: Buffer,
    to: Key,
    hasValues = true,
  ): { entries: (readonly [Buffer, Uint8Array])[]; next: Buffer | undefined } {
    const stored: Entry[] = [];
    let [bytes, isFull] = [0, false];
    for (const entry of this.#stored.upwards(from, to)) {
      const value = hasValues ? entry.value : NO_VALUE;
      stored.push({ key: entry.key, value });
      bytes += value.length;
      isFull = stored.length === PAGE_ENTRIES || bytes >= PAGE_BYTES;
      if (isFull) break;
    }
    const lastKey = isFull ? Buffer.from(stored.at(-1)!.key) : undefined;
    // A page that is not the last reaches up to and including its last stored key.
    const next = lastKey && Buffer.concat([lastKey, Buffer.from([0])]);
    const [low, high] = [nameOf(from), nameOf(next ?? to)];
    const merged = new Map<string, Uint8Array>();
    for (const { key, value } of stored) merged.set(nameOf(key), value);
    for (const [name, { operation }] of this.#latest) {
      if (name < low || name >= high) continue;
      if (operation.value) merged.set(name, operation.value);
      else merged.delete(name);
    }
    const names = [...merged.keys()].sort();
    return { entries: names.map((name) => [Buffer.from(name, 'latin1'), merged.get(name)!] as const), next };
  }
}

/** A key as a string of the same order: one UTF-16 unit per byte. */
export function nameOf(key: Key): string {
  // A small array gets its buffer only when somebody asks for it. A copy is faster.
  return (Buffer.isBuffer(key) ? key : Buffer.from(key)).toString('latin1');
}
