/** Lists of numbers by key, on a disk behind a bounded cache. Changes stay in memory until {@link PageCache.flush}. */
import type { Page } from './buckets.ts';

/** The first byte of each key on the disk. Keys of other tables must begin with another one. */
export const PAGE_TABLE = 'w';
/** An entry takes about as much memory as so many numbers. */
const ENTRY_WEIGHT = 24;

export interface CacheLimits {
  /** Numbers in each of the cache's two generations. A number takes 8 bytes, or more while its page has room to grow. */
  readonly generation: number;
  /** Changes that make a flush due. */
  readonly changedPages: number;
  readonly changedNumbers: number;
}

/** A flush is one write, which blocks the event loop and must fit into a segment of the log. */
const NODE_LIMITS: CacheLimits = { generation: 1_500_000, changedPages: 8000, changedNumbers: 400_000 };

const NO_PAGE: Page = [];

export interface PageWrite {
  readonly key: Uint8Array;
  /** Absent to delete the key. */
  readonly value?: Uint8Array;
}

export interface PageDisk {
  get(key: Uint8Array): Uint8Array | undefined;
  /** All or nothing. */
  write(writes: readonly PageWrite[]): void;
}

/** A stored page is its time of deletion and then its numbers, each as a little-endian float64. */
export function deletionTimeOf(value: Uint8Array): number {
  return new DataView(value.buffer, value.byteOffset).getFloat64(0, true);
}

/** Keys are texts of one byte for each character. */
export class PageCache {
  readonly #disk: PageDisk;
  readonly #limits: CacheLimits;
  #young = new Map<string, Page>();
  #old = new Map<string, Page>();
  #weight = 0;
  #changed = new Map<string, { readonly page: Page; untilMs: number }>();
  #changedNumbers = 0;

  constructor(disk: PageDisk, limits = NODE_LIMITS) {
    this.#disk = disk;
    this.#limits = limits;
  }

  /** Empty if there is none. The caller must not change it. */
  read(key: string): Page {
    let page = this.#young.get(key);
    if (page !== undefined) return page;
    page = this.#changed.get(key)?.page ?? this.#old.get(key) ?? this.#load(key);
    this.#remember(key, page);
    return page;
  }

  /** As {@link read}, for a page that is seldom read twice. It takes no room in the cache. */
  readOnce(key: string): Page {
    return this.#changed.get(key)?.page ?? this.#load(key);
  }

  /** Replaces a page that is read with {@link readOnce}. */
  write(key: string, page: Page, untilMs: number): void {
    this.#changed.set(key, { page, untilMs });
    this.#changedNumbers += page.length;
  }

  /** A page that the caller may change now. It is deleted after `untilMs`, unless it is changed again. */
  change(key: string, untilMs: number): Page {
    const known = this.#changed.get(key);
    this.#weight += 4;
    if (known !== undefined) {
      known.untilMs = Math.max(known.untilMs, untilMs);
      return known.page;
    }
    const read = this.read(key);
    const page = read === NO_PAGE ? [] : read;
    if (page !== read) this.#young.set(key, page);
    this.#old.delete(key);
    this.#changed.set(key, { page, untilMs });
    this.#changedNumbers += page.length;
    return page;
  }

  get isFlushDue(): boolean {
    return this.#changed.size >= this.#limits.changedPages || this.#changedNumbers >= this.#limits.changedNumbers;
  }

  get isChanged(): boolean {
    return this.#changed.size > 0;
  }

  /** Writes the changes together with `others`. If the disk throws, they stay. */
  flush(others: readonly PageWrite[] = []): void {
    const writes = Array.from(this.#changed, ([key, { page, untilMs }]): PageWrite => {
      const value = Buffer.allocUnsafe(8 * (page.length + 1));
      const view = new DataView(value.buffer, value.byteOffset);
      view.setFloat64(0, untilMs, true);
      for (let i = 0; i < page.length; i++) view.setFloat64(8 * (i + 1), page[i]!, true);
      return { key: Buffer.from(PAGE_TABLE + key, 'latin1'), value };
    });
    this.#disk.write([...writes, ...others]);
    this.#changed = new Map();
    this.#changedNumbers = 0;
  }

  /** Deletes stored pages by their keys on the disk, unless they have changed since. */
  delete(stored: readonly Buffer[]): void {
    const keys = stored.filter((key) => !this.#changed.has(key.toString('latin1', 1)));
    if (keys.length > 0) this.#disk.write(keys.map((key) => ({ key })));
    for (const key of keys) for (const cache of [this.#young, this.#old]) cache.delete(key.toString('latin1', 1));
  }

  #load(key: string): Page {
    const value = this.#disk.get(Buffer.from(PAGE_TABLE + key, 'latin1'));
    if (value === undefined) return NO_PAGE;
    const view = new DataView(value.buffer, value.byteOffset, value.length);
    const page: Page = [];
    for (let at = 8; at < value.length; at += 8) page.push(view.getFloat64(at, true));
    return page;
  }

  #remember(key: string, page: Page): void {
    if (this.#weight > this.#limits.generation) [this.#old, this.#young, this.#weight] = [this.#young, new Map(), 0];
    this.#young.set(key, page);
    this.#weight += ENTRY_WEIGHT + page.length;
  }
}
