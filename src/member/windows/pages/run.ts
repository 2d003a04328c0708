/**
 * A run is a file of entries, sorted by their keys. It never changes.
 *
 *   run     block ‖ block ‖ … ‖ filter ‖ index
 *   block   whole entries, about 4 KiB of them
 *   index   for each block: its position u48 ‖ its crc32 u32 ‖ length of its first key u8 ‖ that key
 *
 * The list of runs has the sizes of these parts, and a checksum of filter and index.
 */
import { crc32 } from 'node:zlib';
import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import type { PqError } from '../../../errors.ts';
import type { ArchiveDisk } from '../../../store/archive-disk.ts';
import { windowsDamaged } from '../damage.ts';
import {
  compareKeys,
  EntryBytes,
  type FoundEntry,
  headBytesOf,
  type Key,
  pageBytesOf,
  type StoredPage,
} from './entry.ts';
import { KeyFilter, keyHashOf } from './key-filter.ts';

const BLOCK_BYTES = 4096;
/** Bytes of one write, and of one read in a pass through a run. */
const CHUNK_BYTES = 128 * 1024;
const [POSITION_BYTES, INDEX_HEAD_BYTES] = [6, 10];

/** A run as the list of runs describes it. */
export interface RunFacts {
  readonly number: number;
  readonly entries: number;
  readonly blocks: number;
  readonly blockBytes: number;
  readonly filterBytes: number;
  readonly indexBytes: number;
  readonly crc: number;
  /** The earliest time at which one of its pages may be deleted; null if it has none. */
  readonly earliestMs: number | null;
}

export function runName(number: number): string {
  return `${number}.pages`;
}

export function runDamaged({ number }: RunFacts): PqError {
  return windowsDamaged(HOME_LAYOUT.windows, `${HOME_LAYOUT.windowPages}/${runName(number)}`);
}

/** The block of the last search. One search runs at a time. */
let searched = new EntryBytes(4 * BLOCK_BYTES);

/** All methods throw `WINDOWS_DAMAGED` and the codes of the disk. */
export class Run {
  readonly facts: RunFacts;
  readonly filter: KeyFilter;
  readonly #disk: ArchiveDisk;
  readonly #name: string;
  readonly #index: Buffer;
  /** The place of each block in the index. */
  readonly #places: Uint32Array;

  constructor(disk: ArchiveDisk, facts: RunFacts) {
    const tail = Buffer.allocUnsafeSlow(facts.filterBytes + facts.indexBytes);
    this.facts = facts;
    this.#disk = disk;
    this.#name = runName(facts.number);
    if (!disk.read(this.#name, facts.blockBytes, tail) || crc32(tail) !== facts.crc) throw runDamaged(facts);
    this.filter = new KeyFilter(tail.subarray(0, facts.filterBytes));
    this.#index = tail.subarray(facts.filterBytes);
    this.#places = new Uint32Array(facts.blocks);
    for (let block = 0, at = 0; block < facts.blocks; block++) {
      this.#places[block] = at;
      at += INDEX_HEAD_BYTES + 1 + this.#index[at + INDEX_HEAD_BYTES]!;
    }
  }

  /** `key`: its length, and then its bytes. */
  find(key: Uint8Array): FoundEntry | undefined {
    let [low, high] = [0, this.facts.blocks];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareKeys(this.#index, this.#places[middle]! + INDEX_HEAD_BYTES, key, 0) <= 0) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return undefined;
    searched = this.read(low - 1, low, searched);
    for (let at = 0, end = this.bytesOf(low - 1, low); at < end; at = searched.endOf(at)) {
      const order = compareKeys(searched.buffer, at, key, 0);
      if (order >= 0) return order === 0 ? { bytes: searched, at } : undefined;
    }
    return undefined;
  }

  /** The size of the blocks from `first` up to `end`, without that one. */
  bytesOf(first: number, end: number): number {
    return this.#positionOf(end) - this.#positionOf(first);
  }

  /** The end of the blocks that a pass reads at once from `first` on. */
  chunkEnd(first: number): number {
    let end = first + 1;
    while (end < this.facts.blocks && this.bytesOf(first, end + 1) <= CHUNK_BYTES) end++;
    return end;
  }

  /** Reads and checks blocks. Returns `room`, unless that is too small. */
  read(first: number, end: number, room: EntryBytes): EntryBytes {
    const length = this.bytesOf(first, end);
    const into = length <= room.buffer.length ? room : new EntryBytes(length);
    if (!this.#disk.read(this.#name, this.#positionOf(first), into.buffer.subarray(0, length)))
      throw runDamaged(this.facts);
    for (let block = first; block < end; block++) {
      const bytes = into.buffer.subarray(this.bytesOf(first, block), this.bytesOf(first, block + 1));
      if (crc32(bytes) !== this.#index.readUInt32LE(this.#places[block]! + POSITION_BYTES))
        throw runDamaged(this.facts);
    }
    return into;
  }

  #positionOf(block: number): number {
    const { blocks, blockBytes } = this.facts;
    return block === blocks ? blockBytes : this.#index.readUIntLE(this.#places[block]!, POSITION_BYTES);
  }
}

/** A pass through the entries of a run. */
export class RunCursor {
  bytes = new EntryBytes(0);
  /** The place of the present entry in {@link bytes}. */
  at = 0;
  readonly #run: Run;
  #end = 0;
  #nextBlock = 0;

  constructor(run: Run) {
    this.#run = run;
    this.skipChunk();
  }

  get isDone(): boolean {
    return this.at === this.#end;
  }

  next(): void {
    this.at = this.bytes.endOf(this.at);
    if (this.at === this.#end) this.skipChunk();
  }

  /** Goes to the first entry of the blocks that were not read yet. */
  skipChunk(): void {
    const [run, first] = [this.#run, this.#nextBlock];
    this.at = this.#end;
    if (first === run.facts.blocks) return;
    const end = run.chunkEnd(first);
    this.bytes = run.read(first, end, this.bytes);
    [this.at, this.#end, this.#nextBlock] = [0, run.bytesOf(first, end), end];
  }
}

/** Writes a run. The keys must rise. All methods throw the codes of the disk, and the caller then calls {@link discard}. */
export class RunWriter {
  readonly #disk: ArchiveDisk;
  readonly #number: number;
  readonly #filter: KeyFilter;
  /** The index, in one piece for each write. */
  readonly #index: Buffer[] = [];
  #chunk = new EntryBytes(CHUNK_BYTES);
  #end = 0;
  /** The places of the chunk's blocks. */
  #starts: number[] = [];
  #position = 0;
  #entries = 0;
  #blocks = 0;
  #earliestMs = Number.POSITIVE_INFINITY;

  /** `mostEntries` sizes the filter. */
  constructor(disk: ArchiveDisk, number: number, mostEntries: number) {
    this.#disk = disk;
    this.#number = number;
    this.#filter = KeyFilter.forKeys(mostEntries);
  }

  add(key: Key, pages: readonly StoredPage[]): void {
    const bytes = pageBytesOf(pages);
    const at = this.#reserve(headBytesOf(key) + bytes);
    this.#chunk.writePages(this.#chunk.writeHead(at, key, bytes), pages);
    this.#added(at);
  }

  /** As {@link add}, with the bytes of the pages. */
  addBytes(key: Key, pages: Uint8Array): void {
    const at = this.#reserve(headBytesOf(key) + pages.length);
    this.#chunk.buffer.set(pages, this.#chunk.writeHead(at, key, pages.length));
    this.#added(at);
  }

  /** Adds the entry at `from` as it is. */
  copy(bytes: EntryBytes, from: number): void {
    const end = bytes.endOf(from);
    const at = this.#reserve(end - from);
    bytes.buffer.copy(this.#chunk.buffer, at, from, end);
    this.#added(at);
  }

  /** The run is durable after the next sync of the disk. Undefined if it has no entry, and so no file. */
  finish(): Run | undefined {
    if (this.#entries === 0) return undefined;
    this.#writeChunk();
    const [blockBytes, filterBytes] = [this.#position, this.#filter.bytes.length];
    let crc = 0;
    for (const part of [this.#filter.bytes, Buffer.concat(this.#index)]) {
      this.#write(part);
      crc = crc32(part, crc);
    }
    return new Run(this.#disk, {
      number: this.#number,
      entries: this.#entries,
      blocks: this.#blocks,
      blockBytes,
      filterBytes,
      indexBytes: this.#position - blockBytes - filterBytes,
      crc,
      earliestMs: Number.isFinite(this.#earliestMs) ? this.#earliestMs : null,
    });
  }

  discard(): void {
    this.#disk.remove(runName(this.#number));
  }

  #reserve(length: number): number {
    if (this.#end + length > this.#chunk.buffer.length) this.#writeChunk();
    if (length > this.#chunk.buffer.length) this.#chunk = new EntryBytes(length);
    const at = this.#end;
    this.#end += length;
    if (this.#end - (this.#starts.at(-1) ?? Number.NEGATIVE_INFINITY) > BLOCK_BYTES) this.#starts.push(at);
    return at;
  }

  #added(at: number): void {
    this.#filter.add(keyHashOf(this.#chunk.buffer, at));
    this.#earliestMs = Math.min(this.#earliestMs, this.#chunk.earliestMsOf(at));
    this.#entries++;
  }

  #writeChunk(): void {
    const [{ buffer }, starts] = [this.#chunk, this.#starts];
    const index = Buffer.alloc(starts.reduce((sum, start) => sum + INDEX_HEAD_BYTES + 1 + buffer[start]!, 0));
    let at = 0;
    for (const [i, start] of starts.entries()) {
      at = index.writeUIntLE(this.#position + start, at, POSITION_BYTES);
      at = index.writeUInt32LE(crc32(buffer.subarray(start, starts[i + 1] ?? this.#end)), at);
      at += buffer.copy(index, at, start, start + 1 + buffer[start]!);
    }
    this.#index.push(index);
    this.#write(buffer.subarray(0, this.#end));
    this.#blocks += starts.length;
    [this.#starts, this.#end] = [[], 0];
  }

  #write(bytes: Uint8Array): void {
    this.#disk.write(runName(this.#number), this.#position, bytes);
    this.#position += bytes.length;
  }
}
