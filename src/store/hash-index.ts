/**
 * An index of records that begin with a hash. It is a log-structured merge tree: new records wait in memory, and are then written as one
 * sorted file, a run. Runs of similar length are merged, so their number grows with the logarithm of the number of records.
 *
 *   run     block ‖ block ‖ …, sorted by the first four bytes of the records (big-endian)
 *   block   128 records, or fewer in the last one ‖ crc32 u32
 */

import { crc32 } from 'node:zlib';
import { sortedOrder } from '../common/sorted-order.ts';
import { type ArchiveDisk, archiveDamaged } from './archive-disk.ts';
import { correctBit } from './changed-bit.ts';

const BLOCK_RECORDS = 128;
const CRC_BYTES = 4;
/** Blocks that a merge writes in one step: about two milliseconds of work. */
const STEP_BLOCKS = 256;
/** Hashes are spread evenly, so a search guesses the block. After this many guesses it halves the range, because hashes can be chosen. */
const GUESSES = 5;
/** The records in memory are chained by this many first bits of their hashes. */
const CHAIN_BITS = 15;
/** The most records that may wait in memory. */
const MAX_WAITING = 2 ** 21;
const PREFIXES = 2 ** 32;
/** A filter has this many bits for each record, so about one in 200 searches without a result reads its run. Longer runs get no filter. */
const FILTER_BITS = 16;
const MAX_FILTERED_RECORDS = 2 ** 22;

export interface Run {
  readonly number: number;
  readonly records: number;
}

interface Prefixes {
  readonly from: number;
  readonly to: number;
}

/** The first four bytes of a hash, by which the records are sorted. */
export function prefixOf(bytes: Uint8Array, at = 0): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}

/** True if the prefix at one place is lower than that at another. */
function isBefore(bytes: Uint8Array, at: number, other: Uint8Array, otherAt: number): boolean {
  for (let i = 0; i < 4; i++) if (bytes[at + i] !== other[otherAt + i]) return bytes[at + i]! < other[otherAt + i]!;
  return false;
}

/** The runs of an index as its files show them. Use it only if the list of runs is lost, because a crash may have left half a run. */
export function runsOnDisk(disk: ArchiveDisk, name: string, recordBytes: number): Run[] {
  const blockBytes = BLOCK_RECORDS * recordBytes + CRC_BYTES;
  return disk.names().flatMap((file) => {
    const number = Number(new RegExp(`^${name}-(\\d+)\\.index$`).exec(file)?.[1]);
    const size = Number.isNaN(number) ? 0 : disk.size(file);
    const records = Math.floor((size - Math.ceil(size / blockBytes) * CRC_BYTES) / recordBytes);
    return records > 0 ? { number, records } : [];
  });
}

export class HashIndex {
  readonly #disk: ArchiveDisk;
  readonly #name: string;
  readonly #recordBytes: number;
  readonly #block: Buffer;
  readonly #hasFilters: boolean;
  readonly #filters = new WeakMap<Run, PrefixFilter>();
  #runs: readonly Run[];
  #nextNumber: number;
  #waiting = new Uint8Array(0);
  #count = 0;
  /** The newest record of each chain, and the one before each record. Records are counted from 1 here. */
  #heads = new Int32Array(0);
  #links = new Int32Array(0);
  #merge: Generator<void> | undefined;
  #replaced: string[] = [];
  /** The last search in the runs. One call of a client often repeats it. */
  #searched: (Prefixes & { readonly runs: readonly Run[]; readonly found: readonly Uint8Array[] }) | undefined;

  /**
   * `recordBytes`: a multiple of 4. `runs`: those that were durable last. `hasFilters`: keeps a filter in memory for each run that this
   * process writes. That pays where most searches have no result.
   */
  constructor(disk: ArchiveDisk, name: string, recordBytes: number, runs: readonly Run[], hasFilters = false) {
    this.#hasFilters = hasFilters;
    this.#disk = disk;
    this.#name = name;
    this.#recordBytes = recordBytes;
    this.#block = Buffer.alloc(BLOCK_RECORDS * recordBytes + CRC_BYTES);
    this.#runs = [...runs];
    this.#nextNumber = Math.max(0, ...runs.map(({ number }) => number)) + 1;
  }

  get runs(): readonly Run[] {
    return this.#runs;
  }

  get files(): string[] {
    return this.#runs.map((run) => this.#fileOf(run));
  }

  /** The number of records that are only in memory. */
  get waiting(): number {
    return this.#count;
  }

  /** Adds a copy of a record. */
  add(record: Uint8Array): void {
    if (this.#count === MAX_WAITING) this.flush();
    if (this.#count === this.#links.length) this.#grow();
    this.#waiting.set(record, this.#count * this.#recordBytes);
    const chain = prefixOf(record) >>> (32 - CHAIN_BITS);
    this.#links[this.#count] = this.#heads[chain]!;
    this.#heads[chain] = ++this.#count;
  }

  /** The records whose prefixes are `from` … `to`, in any order. Do not change their bytes. Throws `ARCHIVE_DAMAGED`. */
  find(from: number, to = from): Uint8Array[] {
    const runs = this.#runs;
    if (this.#searched?.runs !== runs || this.#searched.from !== from || this.#searched.to !== to) {
      const found: Uint8Array[] = [];
      for (const run of runs) if (from < to || this.#mayHold(run, from)) this.#findIn(run, from, to, found);
      this.#searched = { runs, from, to, found };
    }
    return this.findWaiting(from, to).concat(this.#searched.found);
  }

  /** False if no record has this prefix. It reads no file, and allocates nothing. */
  mayHave(prefix: number): boolean {
    for (let i = 0; i < this.#runs.length; i++) if (this.#mayHold(this.#runs[i]!, prefix)) return true;
    if (this.#count === 0) return false;
    for (let next = this.#heads[prefix >>> (32 - CHAIN_BITS)]!; next > 0; next = this.#links[next - 1]!) {
      if (prefixOf(this.#waiting, (next - 1) * this.#recordBytes) === prefix) return true;
    }
    return false;
  }

  /** Reads the blocks of a run, until it is replaced. Yields after each few milliseconds of work. Throws `ARCHIVE_DAMAGED`. */
  *check(run: Run): Generator<void> {
    this.#disk.release(this.#fileOf(run));
    for (let number = 0; number * BLOCK_RECORDS < run.records && this.#runs.includes(run); number++) {
      this.#read(run, number, this.#block);
      if ((number + 1) % STEP_BLOCKS === 0) yield;
    }
  }

  /** Replaces the runs in these files with runs of their intact blocks. Yields after each few milliseconds of work. */
  *dropDamage(files: ReadonlySet<string>): Generator<void> {
    for (const run of this.#runs.filter((each) => files.has(this.#fileOf(each)))) {
      const writer = this.#newRun(run.records);
      const block = Buffer.alloc(this.#block.length);
      const words = new Uint32Array(block.buffer);
      for (let number = 0; number * BLOCK_RECORDS < run.records; number++) {
        const end = this.#readIntact(run, number, block);
        for (let at = 0; at < end; at += this.#recordBytes) writer.add(words, at / 4);
        if ((number + 1) % STEP_BLOCKS === 0) yield;
      }
      this.#merge = undefined;
      this.#replace([run], this.#finish(writer));
    }
  }

  /** As {@link find}, but only among the records in memory. */
  findWaiting(from: number, to = from): Uint8Array[] {
    const found: Uint8Array[] = [];
    const size = this.#recordBytes;
    for (let chain = from >>> (32 - CHAIN_BITS); this.#count > 0 && chain <= to >>> (32 - CHAIN_BITS); chain++) {
      for (let next = this.#heads[chain]!; next > 0; next = this.#links[next - 1]!) {
        const prefix = prefixOf(this.#waiting, (next - 1) * size);
        if (prefix >= from && prefix <= to) found.push(this.#waiting.slice((next - 1) * size, next * size));
      }
    }
    return found;
  }

  /** Writes the records in memory as a run. */
  flush(): void {
    if (this.#count === 0) return;
    const prefixes = new Uint32Array(this.#count);
    for (let i = 0; i < prefixes.length; i++) prefixes[i] = prefixOf(this.#waiting, i * this.#recordBytes);
    const order = sortedOrder(prefixes);
    const writer = this.#newRun(this.#count);
    const words = new Uint32Array(this.#waiting.buffer);
    for (let i = 0; i < order.length; i++) writer.add(words, (order[i]! * this.#recordBytes) / 4);
    this.#runs = [...this.#runs, this.#finish(writer)];
    this.#dropWaiting();
  }

  /**
   * Does one step of a merge. Returns false if there is nothing to merge. `keeps`: tells whether the record at this position is still needed.
   * Throws `ARCHIVE_DAMAGED`.
   */
  mergeStep(keeps: (bytes: Uint8Array, at: number) => boolean): boolean {
    if (this.#merge === undefined) {
      const runs = this.#runs.toSorted((a, b) => a.records - b.records);
      const i = runs.findIndex((run, k) => k > 0 && run.records <= 2 * Math.max(BLOCK_RECORDS, runs[k - 1]!.records));
      if (i < 0) return false;
      this.#merge = this.#merged(runs[i - 1]!, runs[i]!, keeps);
    }
    if (this.#merge.next().done) this.#merge = undefined;
    return true;
  }

  /** Forgets all records. */
  clear(): void {
    this.#replaced.push(...this.files);
    this.#runs = [];
    this.#merge = undefined;
    this.#dropWaiting();
  }

  /** The files that {@link runs} no longer names. Delete them once the present list of runs is durable. */
  takeReplaced(): string[] {
    return this.#replaced.splice(0);
  }

  #dropWaiting(): void {
    [this.#waiting, this.#heads, this.#links] = [new Uint8Array(0), new Int32Array(0), new Int32Array(0)];
    this.#count = 0;
  }

  #grow(): void {
    const capacity = Math.max(BLOCK_RECORDS, 4 * this.#count);
    const [waiting, links] = [new Uint8Array(capacity * this.#recordBytes), new Int32Array(capacity)];
    waiting.set(this.#waiting);
    links.set(this.#links);
    [this.#waiting, this.#links] = [waiting, links];
    if (this.#count === 0) this.#heads = new Int32Array(2 ** CHAIN_BITS);
  }

  #mayHold(run: Run, prefix: number): boolean {
    return this.#filters.get(run)?.mayHave(prefix) ?? true;
  }

  #findIn(run: Run, from: number, to: number, found: Uint8Array[]): void {
    const [size, block] = [this.#recordBytes, this.#block];
    const blocks = Math.ceil(run.records / BLOCK_RECORDS);
    // The first record of at least `from` is in one of the blocks low … high + 1.
    let [low, high, lowPrefix, highPrefix] = [0, blocks - 1, 0, PREFIXES];
    let [held, end] = [-1, 0];
    for (let tries = 0; low <= high; tries++) {
      const share = tries < GUESSES ? (from - lowPrefix) / (highPrefix - lowPrefix + 1) : 0.5;
      held = low + Math.floor(share * (high - low + 1));
      end = this.#read(run, held, block);
      const [first, last] = [prefixOf(block), prefixOf(block, end - size)];
      if (last < from) [low, lowPrefix] = [held + 1, last];
      else if (first >= from) [high, highPrefix] = [held - 1, first];
      else [low, high] = [held, held - 1];
    }
    for (let number = low; number < blocks; number++) {
      if (number !== held) end = this.#read(run, number, block);
      held = number;
      for (let at = 0; at < end; at += size) {
        const prefix = prefixOf(block, at);
        if (prefix > to) return;
        if (prefix >= from) found.push(new Uint8Array(block.subarray(at, at + size)));
      }
    }
  }

  /** Reads a block. Returns the length of its records in bytes. One changed bit is corrected in the file, and the error says so. */
  #read(run: Run, number: number, into: Buffer): number {
    const length = this.#readIntact(run, number, into);
    if (length > 0) return length;
    const [file, position] = [this.#fileOf(run), number * into.length];
    const block = into.subarray(0, this.#bytesIn(run, number) + CRC_BYTES);
    const isCorrected = this.#disk.read(file, position, block) && correctBit(block, number);
    if (isCorrected) this.#disk.write(file, position, block);
    throw archiveDamaged(file, undefined, { isCorrected });
  }

  #bytesIn(run: Run, number: number): number {
    return Math.min(BLOCK_RECORDS, run.records - number * BLOCK_RECORDS) * this.#recordBytes;
  }

  /** Returns 0 for a damaged block. */
  #readIntact(run: Run, number: number, into: Buffer): number {
    const length = this.#bytesIn(run, number);
    const isWhole = this.#disk.read(this.#fileOf(run), number * into.length, into.subarray(0, length + CRC_BYTES));
    return isWhole && into.readUInt32LE(length) === crc32(into.subarray(0, length), number) ? length : 0;
  }

  *#merged(first: Run, second: Run, keeps: (bytes: Uint8Array, at: number) => boolean): Generator<void> {
    const writer = this.#newRun(first.records + second.records);
    const [a, b] = [first, second].map((run) => {
      const bytes = Buffer.alloc(this.#block.length);
      return { run, bytes, words: new Uint32Array(bytes.buffer), block: -1, at: 0, end: 0 };
    });
    const advance = (side: NonNullable<typeof a>): void => {
      side.at += this.#recordBytes;
      if (side.at >= side.end) {
        side.block += 1;
        side.at = 0;
        side.end = side.block * BLOCK_RECORDS < side.run.records ? this.#read(side.run, side.block, side.bytes) : 0;
      }
    };
    advance(a!);
    advance(b!);
    const step = (count: number): void => {
      for (let i = 0; i < count; i++) {
        const isA = b!.end === 0 || (a!.end > 0 && !isBefore(b!.bytes, b!.at, a!.bytes, a!.at));
        const side = isA ? a! : b!;
        if (keeps(side.bytes, side.at)) writer.add(side.words, side.at / 4);
        advance(side);
      }
    };
    for (let left = first.records + second.records; left > 0; left -= STEP_BLOCKS * BLOCK_RECORDS) {
      step(Math.min(left, STEP_BLOCKS * BLOCK_RECORDS));
      if (left > STEP_BLOCKS * BLOCK_RECORDS) yield;
    }
    this.#replace([first, second], this.#finish(writer));
  }

  #replace(runs: readonly Run[], by: Run): void {
    const others = this.#runs.filter((run) => !runs.includes(run));
    this.#runs = by.records > 0 ? [...others, by] : others;
    this.#replaced.push(...runs.map((run) => this.#fileOf(run)));
  }

  /** `records`: the most that the run will have. */
  #newRun(records: number): RunWriter {
    const number = this.#nextNumber++;
    const filter = this.#hasFilters && records <= MAX_FILTERED_RECORDS ? new PrefixFilter(records) : undefined;
    return new RunWriter(this.#disk, this.#fileOf({ number }), number, this.#recordBytes, filter);
  }

  #finish(writer: RunWriter): Run {
    const run = writer.finish();
    if (writer.filter !== undefined) this.#filters.set(run, writer.filter);
    return run;
  }

  #fileOf({ number }: Pick<Run, 'number'>): string {
    return `${this.#name}-${number}.index`;
  }
}

/** A Bloom filter in which a prefix has all its bits in one word. Each word stands for an equal range of prefixes. */
class PrefixFilter {
  readonly #words: Int32Array;
  readonly #wordsPerPrefix: number;

  constructor(records: number) {
    this.#words = new Int32Array(Math.ceil((records * FILTER_BITS) / 32));
    this.#wordsPerPrefix = this.#words.length / PREFIXES;
  }

  add(prefix: number): void {
    this.#words[Math.floor(prefix * this.#wordsPerPrefix)]! |= filterBitsOf(prefix);
  }

  mayHave(prefix: number): boolean {
    const bits = filterBitsOf(prefix);
    return (this.#words[Math.floor(prefix * this.#wordsPerPrefix)]! & bits) === bits;
  }
}

/** Up to four bits of a word. A shift uses only the lowest five bits of its count. */
function filterBitsOf(prefix: number): number {
  const mixed = Math.imul(prefix, 0x9e3779b1);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12));
}

/** Blocks that are written to a file at once. */
const WRITE_BLOCKS = 32;

class RunWriter {
  readonly filter: PrefixFilter | undefined;
  readonly #disk: ArchiveDisk;
  readonly #file: string;
  readonly #number: number;
  readonly #recordWords: number;
  readonly #bytes: Buffer;
  readonly #words: Uint32Array;
  #records = 0;
  /** In words of the buffer: the end of its content, and the start of its last block. */
  #end = 0;
  #blockStart = 0;
  #written = 0;

  constructor(disk: ArchiveDisk, file: string, number: number, recordBytes: number, filter: PrefixFilter | undefined) {
    this.filter = filter;
    this.#disk = disk;
    this.#file = file;
    this.#number = number;
    this.#recordWords = recordBytes / 4;
    this.#bytes = Buffer.alloc(WRITE_BLOCKS * (BLOCK_RECORDS * recordBytes + CRC_BYTES));
    this.#words = new Uint32Array(this.#bytes.buffer);
  }

  add(words: Uint32Array, at: number): void {
    const start = this.#end;
    for (let i = 0; i < this.#recordWords; i++) this.#words[this.#end++] = words[at + i]!;
    this.filter?.add(prefixOf(this.#bytes, 4 * start));
    if (++this.#records % BLOCK_RECORDS > 0) return;
    this.#endBlock();
    if (this.#end === this.#words.length) this.#write();
  }

  finish(): Run {
    if (this.#end > this.#blockStart) this.#endBlock();
    if (this.#end > 0) this.#write();
    return { number: this.#number, records: this.#records };
  }

  /** The checksum starts from the block's number, so a block at a wrong place fails it too. */
  #endBlock(): void {
    const number = Math.floor((this.#records - 1) / BLOCK_RECORDS);
    this.#bytes.writeUInt32LE(crc32(this.#bytes.subarray(4 * this.#blockStart, 4 * this.#end), number), 4 * this.#end);
    this.#blockStart = ++this.#end;
  }

  #write(): void {
    this.#disk.write(this.#file, this.#written, this.#bytes.subarray(0, 4 * this.#end));
    this.#written += 4 * this.#end;
    this.#end = 0;
    this.#blockStart = 0;
  }
}
