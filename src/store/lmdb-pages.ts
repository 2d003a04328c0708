/**
 * Reads the file of LMDB without LMDB, and checks each page. LMDB trusts its file, so a damaged page can end the process with a signal.
 * This is data version 2 of `mdb.c`, for 64 bits and little-endian.
 *
 *   page   number u64 ‖ transaction u64 ‖ 2 bytes ‖ type u16 ‖ lower u16 ‖ upper u16 ‖ offsets of nodes u16 … ‖ free ‖ nodes
 *   node   size of the value u32 ‖ flags u16 ‖ size of the key u16 ‖ key ‖ value. In a branch, the first six bytes are the child's number.
 *   large  in place of a value: first page u64 ‖ transaction u64 ‖ pages u64
 *   tree   page size u32 ‖ flags u16 ‖ depth u16 ‖ three counts of pages u64 ‖ entries u64 ‖ root u64
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { DAMAGED_STORE_ADVICE } from './advice.ts';
import { CHECKSUM_KEY, checksumAt, checksumOf } from './lmdb-checksum.ts';
import type { Entry } from './merged-view.ts';

const [PAGE_HEAD, NODE_HEAD, LARGE_BYTES] = [24, 8, 24];
const TYPE = { branch: 1, leaf: 2, overflow: 4, header: 8 } as const;
/** Positions in each of the two header pages. */
const HEADER = { magic: 24, free: 48, main: 96, lastPage: 144, transaction: 152, end: 160 } as const;
const MAGIC_AND_VERSION = 0x2_beef_c0de;
const MAX_DEPTH = 32;
/** The file lacks its last pages if they were freed in the transaction that made them. */
const MAX_UNWRITTEN_PAGES = 2 ** 20;
const MAX_CACHED_PAGES = 1024;
const NO_KEY = Buffer.alloc(0);

/** The place of a page in a tree. Its keys are at least `low`, and less than `high`. A leaf has the height 1. */
interface Link {
  readonly number: number;
  readonly height: number;
  /** Undefined in the tree of free pages, whose keys are numbers. */
  readonly low: Buffer | undefined;
  readonly high?: Buffer | undefined;
}

const u64 = (bytes: Buffer, at: number): number => bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
const u16 = (bytes: Buffer, at: number): number => bytes[at]! | (bytes[at + 1]! << 8);
const countOf = (page: Buffer): number => u16(page, 20) / 2;
const nodeOf = (page: Buffer, i: number): number => PAGE_HEAD + u16(page, PAGE_HEAD + 2 * i);
const keyEnd = (page: Buffer, node: number): number => node + NODE_HEAD + u16(page, node + 6);
const keyOf = (page: Buffer, i: number): Buffer =>
  page.subarray(nodeOf(page, i) + NODE_HEAD, keyEnd(page, nodeOf(page, i)));
const isLarge = (page: Buffer, node: number): boolean => u16(page, node + 4) === 1;

/**
 * The newest state of the file when it was opened. Beside a writer, a read transaction of LMDB must have begun before, so that its pages
 * stay. Every method throws `STORE_CORRUPT` when it meets damage.
 */
export class LmdbPages {
  readonly transaction: number;
  readonly fileBytes: number;
  readonly #path: string;
  readonly #file: number;
  readonly #header: Buffer;
  readonly #pageBytes: number;
  readonly #pageCount: number;
  readonly #cache = new Map<number, Buffer>();

  /** Undefined if the file is missing or empty. */
  static open(directory: string): LmdbPages | undefined {
    const path = join(directory, 'data.mdb');
    if (!fs.statSync(path, { throwIfNoEntry: false })?.size) return undefined;
    const file = fs.openSync(path, 'r');
    try {
      return new LmdbPages(path, file);
    } catch (error) {
      fs.closeSync(file);
      throw error;
    }
  }

  private constructor(path: string, file: number) {
    this.#path = path;
    this.#file = file;
    this.#pageBytes = this.#read(0, HEADER.end).readUInt32LE(HEADER.free);
    this.#require([4096, 8192, 16_384, 32_768, 65_536].includes(this.#pageBytes), 0);
    const even = this.#read(0, 2 * this.#pageBytes);
    const odd = even.subarray(this.#pageBytes);
    const step = u64(odd, HEADER.transaction) - u64(even, HEADER.transaction);
    this.#header = step > 0 ? odd : even;
    this.transaction = u64(this.#header, HEADER.transaction);
    this.fileBytes = fs.fstatSync(file).size;
    this.#pageCount = u64(this.#header, HEADER.lastPage) + 1;
    for (const header of [even, odd]) {
      this.#require(u16(header, 18) === TYPE.header && u64(header, HEADER.magic) === MAGIC_AND_VERSION, 0);
      this.#require(
        header.readUIntLE(HEADER.free, 6) === even.readUIntLE(HEADER.free, 6) && u16(header, HEADER.main + 4) === 0,
        0,
      );
    }
    this.#require(Math.abs(step) === 1 || this.transaction === 0, 0);
    this.#require(this.#pageCount >= 2 && this.#pageCount <= this.fileBytes / this.#pageBytes + MAX_UNWRITTEN_PAGES, 0);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const [page] = this.#leaves(this.#root(HEADER.main), key, 1);
    if (page === undefined) return undefined;
    const i = search(page, key);
    return keyOf(page, i).equals(key) ? Buffer.from(this.#value(page, nodeOf(page, i))) : undefined;
  }

  /** Entries with from ≤ key < to, from the lowest up. */
  *upwards(from: Uint8Array, to: Uint8Array): Generator<Entry> {
    for (const entry of this.#entries(from, 1)) {
      if (Buffer.compare(entry.key, to) >= 0) return;
      if (Buffer.compare(entry.key, from) >= 0) yield entry;
    }
  }

  /** Entries with from < key < before, from the highest down. */
  *downwards(before: Uint8Array, from: Uint8Array): Generator<Entry> {
    for (const entry of this.#entries(before, -1)) {
      if (Buffer.compare(entry.key, from) <= 0) return;
      if (Buffer.compare(entry.key, before) < 0) yield entry;
    }
  }

  /** Checks the pages that LMDB uses to read or change a key: those on the way to its leaf, and to the two leaves beside it. */
  checkAround(key: Uint8Array): void {
    for (const step of [1, -1]) this.#leaves(this.#root(HEADER.main), key, step).take(2).toArray();
  }

  /** Checks the list of free pages, which every write uses. Returns a 1 for each page that it has or names. */
  checkFree(): Uint8Array {
    const taken = new Uint8Array(this.#pageCount);
    const runs: [first: number, count: number][] = [];
    for (const page of this.#leaves(this.#root(HEADER.free), NO_KEY, 1, taken)) {
      for (let i = 0; i < countOf(page); i++) {
        const list = this.#value(page, nodeOf(page, i));
        this.#require(
          keyOf(page, i).length === 8 && list.length >= 8 && 8 * u64(list, 0) + 8 <= list.length,
          u64(page, 0),
        );
        // A negative number is the length of the run that begins with the next one.
        for (let at = 1, count = 1; at <= u64(list, 0); at++) {
          const entry = Number(list.readBigInt64LE(8 * at));
          if (entry > 0) runs.push([entry, count]);
          count = Math.max(1, -entry);
        }
      }
    }
    for (const [first, count] of runs) this.#requireUntaken(taken, first, count);
    // LMDB allows a page to be listed twice.
    for (const [first, count] of runs) taken.fill(1, first, first + count);
    return taken;
  }

  /** Checks all pages in use, and the checksum if there is one. Pauses after each leaf. Returns the checksum. */
  *checkAll(): Generator<void, number> {
    const stored = this.get(CHECKSUM_KEY);
    let [entries, sum] = [0, stored ? -checksumOf(CHECKSUM_KEY, stored) : 0];
    for (const page of this.#leaves(this.#root(HEADER.main), NO_KEY, 1, this.checkFree())) {
      for (let i = 0; i < countOf(page); i++, entries++) {
        const node = nodeOf(page, i);
        sum += isLarge(page, node)
          ? checksumOf(keyOf(page, i), this.#value(page, node))
          : checksumOf(page.subarray(node + NODE_HEAD, keyEnd(page, node) + page.readUInt32LE(node)), NO_KEY);
      }
      sum >>>= 0;
      yield;
    }
    if (entries === u64(this.#header, HEADER.main + 32) && sum === (checksumAt(this.transaction, stored) ?? sum))
      return sum;
    throw this.#damaged('its content has changed');
  }

  close(): void {
    fs.closeSync(this.#file);
  }

  #root(tree: number): Link {
    const [height, number] = [u16(this.#header, tree + 6), u64(this.#header, tree + 40)];
    this.#require(height === 0 ? this.#header.readBigInt64LE(tree + 40) === -1n : height <= MAX_DEPTH, 0);
    return { number, height, low: tree === HEADER.main ? NO_KEY : undefined };
  }

  *#entries(from: Uint8Array, step: number): Generator<Entry> {
    for (const page of this.#leaves(this.#root(HEADER.main), from, step)) {
      for (let i = search(page, from); i >= 0 && i < countOf(page); i += step)
        yield { key: Buffer.from(keyOf(page, i)), value: Buffer.from(this.#value(page, nodeOf(page, i))) };
    }
  }

  /** The leaves from that of a key on, upwards for the step 1. With `taken`, no page may be met twice. */
  *#leaves(link: Link, from: Uint8Array, step: number, taken?: Uint8Array): Generator<Buffer, void> {
    if (link.height === 0) return;
    const page = taken ? this.#page(link, taken) : this.#cached(link);
    if (link.height === 1) return void (yield page);
    for (let i = search(page, from); i >= 0 && i < countOf(page); i += step) {
      const low = i === 0 ? link.low : link.low && keyOf(page, i);
      const high = i + 1 < countOf(page) ? keyOf(page, i + 1) : link.high;
      yield* this.#leaves(
        { number: page.readUIntLE(nodeOf(page, i), 6), height: link.height - 1, low, high },
        from,
        step,
        taken,
      );
    }
  }

  #cached(link: Link): Buffer {
    if (this.#cache.size >= MAX_CACHED_PAGES) this.#cache.clear();
    const name = link.number * MAX_DEPTH + link.height;
    return this.#cache.getOrInsertComputed(name, () => this.#page(link));
  }

  #page({ number, height, low, high }: Link, taken?: Uint8Array): Buffer {
    const isLeaf = height === 1;
    const page = this.#firstOf(number, 1, isLeaf ? TYPE.leaf : TYPE.branch, taken);
    const [count, upper] = [countOf(page), u16(page, 22)];
    // The first key of a branch is not used.
    const first = isLeaf ? 0 : 1;
    this.#require(Number.isInteger(count) && count > (low ? first : 0) && 2 * count <= upper, number);
    let room = page.length - PAGE_HEAD - upper;
    for (let i = 0; i < count; i++) {
      const node = nodeOf(page, i);
      this.#require(node >= PAGE_HEAD + upper && node % 2 === 0 && node + NODE_HEAD <= page.length, number);
      const [at, size] = [keyEnd(page, node), isLeaf ? page.readUInt32LE(node) : 0];
      const end = at + (isLarge(page, node) ? LARGE_BYTES : size);
      room -= end - node;
      this.#require(end <= page.length && room >= 0 && u16(page, node + 4) <= Number(isLeaf), number);
      if (low && i > first) this.#require(isBefore(page, nodeOf(page, i - 1), node), number);
      if (!isLarge(page, node)) continue;
      const pages = u64(page, at + 16);
      this.#require(PAGE_HEAD + size <= pages * page.length && u64(page, at + 8) <= this.transaction, number);
      this.#require(this.#firstOf(u64(page, at), pages, TYPE.overflow, taken).readUInt32LE(20) === pages, number);
    }
    if (low)
      this.#require(low.compare(keyOf(page, first)) <= 0 && (high?.compare(keyOf(page, count - 1)) ?? 1) > 0, number);
    return page;
  }

  /** The first page of a run. */
  #firstOf(number: number, count: number, type: number, taken: Uint8Array | undefined): Buffer {
    this.#requireUntaken(taken, number, count);
    this.#require((number + count) * this.#pageBytes <= this.fileBytes, number);
    taken?.fill(1, number, number + count);
    const page = this.#read(number * this.#pageBytes, this.#pageBytes);
    this.#require(u64(page, 0) === number && u64(page, 8) <= this.transaction && u16(page, 18) === type, number);
    return page;
  }

  #value(page: Buffer, node: number): Buffer {
    const [at, size] = [keyEnd(page, node), page.readUInt32LE(node)];
    return isLarge(page, node)
      ? this.#read(u64(page, at) * page.length + PAGE_HEAD, size)
      : page.subarray(at, at + size);
  }

  #read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (fs.readSync(this.#file, bytes, 0, length, position) < length) throw this.#damaged('it is too short');
    return bytes;
  }

  #requireUntaken(taken: Uint8Array | undefined, first: number, count: number): void {
    this.#require(
      first >= 2 && first + count <= this.#pageCount && !taken?.subarray(first, first + count).includes(1),
      first,
    );
  }

  #require(isWhole: boolean, page: number): void {
    if (!isWhole) throw this.#damaged(page === 0 ? 'in its header' : `page ${page}`);
  }

  #damaged(how: string): PqError {
    return new PqError('STORE_CORRUPT', `${this.#path} is damaged (${how}): ${DAMAGED_STORE_ADVICE}`, {
      path: this.#path,
    });
  }
}

/** The last node whose key is at most `key`, or else the first node. */
function search(page: Buffer, key: Uint8Array): number {
  let [low, high] = [0, countOf(page) - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (keyOf(page, middle).compare(key) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Compares the keys of two nodes. For short keys, a loop is quicker than `Buffer.compare`. */
function isBefore(page: Buffer, a: number, b: number): boolean {
  const shared = Math.min(u16(page, a + 6), u16(page, b + 6));
  for (let i = NODE_HEAD; i < NODE_HEAD + shared; i++)
    if (page[a + i] !== page[b + i]) return page[a + i]! < page[b + i]!;
  return shared < u16(page, b + 6);
}
