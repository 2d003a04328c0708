/**
 * An entry has the pages under one key. Keys are texts of one byte for each character, and begin with a keyed hash.
 *
 *   entry   length of the key u8 ‖ key ‖ bytes of its pages u32 ‖ page ‖ page ‖ …
 *   page    time of deletion f64 ‖ span f64 ‖ series u32 ‖ count u32 ‖ so many numbers f64
 *
 * All numbers are little-endian.
 */

const PAGE_HEAD_BYTES = 24;
const LENGTH_BYTES = 4;

/** A text, or the words of a group's name. Names from the kernel stay words, because a text for each costs more than counting its record. */
export type Key = string | Int32Array;

export interface StoredPage {
  readonly series: number;
  readonly span: number;
  /** It may be deleted after this time. */
  untilMs: number;
  numbers: number[];
}

/** An entry that a search has found. It is valid until the next search. */
export interface FoundEntry {
  readonly bytes: EntryBytes;
  readonly at: number;
}

/** Bytes with entries, in two views. */
export class EntryBytes {
  readonly buffer: Buffer;
  readonly view: DataView;

  constructor(length: number) {
    this.buffer = Buffer.allocUnsafeSlow(length);
    this.view = new DataView(this.buffer.buffer);
  }

  /** The place of the first page of the entry at `at`. */
  pagesAt(at: number): number {
    return at + 1 + this.buffer[at]! + LENGTH_BYTES;
  }

  endOf(at: number): number {
    const pagesAt = this.pagesAt(at);
    return pagesAt + this.view.getUint32(pagesAt - LENGTH_BYTES, true);
  }

  keyOf(at: number): string {
    return this.buffer.toString('latin1', at + 1, at + 1 + this.buffer[at]!);
  }

  /** The bytes of an entry's pages, as a view. */
  bytesOf(at: number): Uint8Array {
    return this.buffer.subarray(this.pagesAt(at), this.endOf(at));
  }

  pagesOf(at: number): StoredPage[] {
    const { view } = this;
    const pages: StoredPage[] = [];
    for (let page = this.pagesAt(at), end = this.endOf(at); page < end; page = this.#pageEnd(page)) {
      const numbers: number[] = [];
      for (let next = page + PAGE_HEAD_BYTES, last = this.#pageEnd(page); next < last; next += 8)
        numbers.push(view.getFloat64(next, true));
      const [untilMs, span] = [view.getFloat64(page, true), view.getFloat64(page + 8, true)];
      pages.push({ series: view.getUint32(page + 16, true), span, untilMs, numbers });
    }
    return pages;
  }

  /** The earliest time of deletion among the pages of an entry; infinite if it has none. */
  earliestMsOf(at: number): number {
    let earliestMs = Number.POSITIVE_INFINITY;
    for (let page = this.pagesAt(at), end = this.endOf(at); page < end; page = this.#pageEnd(page))
      earliestMs = Math.min(earliestMs, this.view.getFloat64(page, true));
    return earliestMs;
  }

  /** Writes the head of an entry whose pages have `bytes` bytes, and returns their place. */
  writeHead(at: number, key: Key, bytes: number): number {
    this.view.setUint32(this.writeKey(at, key), bytes, true);
    return this.pagesAt(at);
  }

  /** Writes a key behind its length, and returns its end. */
  writeKey(at: number, key: Key): number {
    if (typeof key === 'string') for (let i = 0; i < key.length; i++) this.buffer[at + 1 + i] = key.charCodeAt(i);
    else for (let i = 0; i < key.length; i++) this.view.setInt32(at + 1 + 4 * i, key[i]!, true);
    this.buffer[at] = keyBytesOf(key);
    return at + 1 + this.buffer[at]!;
  }

  /** It needs {@link pageBytesOf} bytes. */
  writePages(at: number, pages: readonly StoredPage[]): void {
    const { view } = this;
    let next = at;
    for (const { series, span, untilMs, numbers } of pages) {
      view.setFloat64(next, untilMs, true);
      view.setFloat64(next + 8, span, true);
      view.setUint32(next + 16, series, true);
      view.setUint32(next + 20, numbers.length, true);
      next += PAGE_HEAD_BYTES;
      for (let i = 0; i < numbers.length; i++, next += 8) view.setFloat64(next, numbers[i]!, true);
    }
  }

  #pageEnd(page: number): number {
    return page + PAGE_HEAD_BYTES + 8 * this.view.getUint32(page + 20, true);
  }
}

function keyBytesOf(key: Key): number {
  return typeof key === 'string' ? key.length : 4 * key.length;
}

export function headBytesOf(key: Key): number {
  return 1 + keyBytesOf(key) + LENGTH_BYTES;
}

export function pageBytesOf(pages: readonly StoredPage[]): number {
  let bytes = 0;
  for (const { numbers } of pages) bytes += PAGE_HEAD_BYTES + 8 * numbers.length;
  return bytes;
}

/** Compares two keys, each given by the place of its length. */
export function compareKeys(one: Uint8Array, at: number, other: Uint8Array, otherAt: number): number {
  const length = Math.min(one[at]!, other[otherAt]!);
  for (let i = 1; i <= length; i++) if (one[at + i] !== other[otherAt + i]) return one[at + i]! - other[otherAt + i]!;
  return one[at]! - other[otherAt]!;
}

/** Deletes the pages whose time has passed. */
export interface Expiry {
  readonly passedMs: number;
  /** Gets the time of each deleted page. */
  readonly onDeleted: (untilMs: number) => void;
}

/** Returns the same list if none of its pages is deleted. */
export function livePages(pages: StoredPage[], { passedMs, onDeleted }: Expiry): StoredPage[] {
  let hasExpired = false;
  for (const { untilMs } of pages) {
    if (untilMs >= passedMs) continue;
    hasExpired = true;
    onDeleted(untilMs);
  }
  return hasExpired ? pages.filter(({ untilMs }) => untilMs >= passedMs) : pages;
}
