import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { type DecisionPlace, indexedPlaces, PendingDecisions } from './decision-index.ts';
import { DirectoryLock } from './directory-lock.ts';
import { storageError } from './durable-file.ts';
import { FORMAT_KEY, requireFormat } from './format.ts';
import { LmdbMap } from './lmdb-map.ts';
import { type Appended, type LogPlace, type LogStats, SEGMENT_BYTES, WriteAheadLog } from './log.ts';
import { type Key, MergedView, nameOf } from './merged-view.ts';
import {
  decodeOperations,
  encodeOperations,
  type Operation,
  valueOffset,
  type WrittenOperation,
  writtenOf,
} from './operation.ts';
import { encodePlace, isKeptInLog } from './place.ts';
import { readSegmentCounts } from './segment-counts.ts';
import { IndexedBytes, SegmentReads } from './segment-reads.ts';

/** How long an operation waits for others before it goes to LMDB. Every batch costs LMDB two syncs, which delay those of the log. */
const FLUSH_DELAY_MS = 3000;
/** A batch is written at once when it has this many operations. */
const FLUSH_OPERATIONS = 5000;
/** A batch takes no further log frame once it has this many bytes: packing them blocks the event loop. It is written at once too. */
const BATCH_BYTES_FULL = 2 * 1024 * 1024;
/** Above these, `sync()` waits until LMDB has caught up; above twice as much, `write()` throws. */
const MAX_OVERLAY_OPERATIONS = 100_000;
const MAX_OVERLAY_BYTES = 128 * 1024 * 1024;
/** Milliseconds until a failed flush is tried again. */
const FLUSH_RETRY_MS = 1000;
/** The last log frame that LMDB holds completely, and its segment: u64 ‖ u32, big-endian. Sorts before every other key. */
const FLUSHED_KEY = Buffer.from([0, 0]);

/** The database under a store: a {@link Database}, or that of the simulator, whose disk loses everything that was not synced. */
export type OrderedBytes = Pick<
  Database,
  'get' | 'decisionPlaces' | 'range' | 'keys' | 'lastKey' | 'write' | 'sync' | 'stats' | 'close'
>;

/** An operation that LMDB does not have yet. */
interface Queued {
  readonly operation: Operation;
  readonly name: string;
  /** Where its value is in the log. */
  readonly value: Appended;
}

/** The last log frame that LMDB holds completely. */
interface Flushed {
  readonly sequence: number;
  readonly segment: number;
}

/** Reads the last log frame that LMDB holds completely. */
export function readFlushed(lmdb: { get(key: Uint8Array): Uint8Array | undefined }): Flushed {
  const value = lmdb.get(FLUSHED_KEY);
  if (value === undefined) return { sequence: 0, segment: 0 };
  const bytes = Buffer.from(value);
  return { sequence: Number(bytes.readBigUInt64BE(0)), segment: bytes.readUInt32BE(8) };
}

export interface DatabaseOptions {
  /** Size of a log segment in bytes. */
  readonly segmentBytes?: number;
  /** An index up to this size is checked before it opens, and a larger one while it is in use. */
  readonly checkFirstBytes?: number;
}

export interface DatabaseStats {
  readonly log: LogStats;
  /** Disk space in use, without free pages of LMDB. Removed data counts until the flush after it. */
  readonly usedBytes: number;
  /** Operations and bytes that LMDB does not have yet. */
  readonly overlayOperations: number;
  readonly overlayBytes: number;
  readonly flushedSequence: number;
  readonly flushes: number;
  /** Code of the failure of the latest flush, if it failed. */
  readonly flushFailure: string | undefined;
}

/**
 * An ordered map of bytes to bytes that survives crashes. Every write goes to the log first, and later to LMDB in batches. Blocks stay in the
 * log, and LMDB gets only their places. Reads see every write at once, because an overlay in memory holds the writes that LMDB does not have
 * yet.
 */
export class Database {
  readonly #lock: DirectoryLock;
  readonly #lmdb: LmdbMap;
  #log!: WriteAheadLog;
  #queue: Queued[] = [];
  readonly #latest = new Map<string, Queued>();
  readonly #view: MergedView;
  readonly #decisions = new PendingDecisions();
  #overlayBytes = 0;
  /** How many blocks each segment of the log holds, according to LMDB. */
  readonly #blocks: Map<number, number>;
  readonly #segments: SegmentReads;
  #flushed: Flushed;
  #flushes = 0;
  #flushFailure: PqError | undefined;
  #flushing: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  private constructor(lock: DirectoryLock, lmdb: LmdbMap, segments: SegmentReads) {
    this.#lock = lock;
    this.#lmdb = lmdb;
    this.#segments = segments;
    this.#view = new MergedView(new IndexedBytes(lmdb, segments), this.#latest);
    this.#flushed = readFlushed(lmdb);
    this.#blocks = readSegmentCounts(lmdb);
  }

  /**
   * Opens a directory, creates it if it is missing, and brings LMDB up to the log. Throws `STORE_LOCKED`, `STORE_FORMAT`,
   * `STORE_CORRUPT`, `STORE_DISK_FULL`, `STORE_IO_FAILED`.
   */
  static async open(directory: string, options: DatabaseOptions = {}): Promise<Database> {
    let lock: DirectoryLock | undefined;
    let lmdb: LmdbMap | undefined;
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      lock = DirectoryLock.acquire(directory);
      lmdb = await LmdbMap.open(join(directory, 'lmdb'), options.checkFirstBytes);
      // The log of another format must not be read, and not be brought into LMDB.
      requireFormat(lmdb.get(FORMAT_KEY));
      const log = join(directory, 'log');
      const database = new Database(lock, lmdb, new SegmentReads(log));
      await database.#replay(log, options.segmentBytes ?? SEGMENT_BYTES);
      return database;
    } catch (error) {
      await lmdb?.close();
      lock?.release();
      throw error instanceof PqError ? error : storageError(error, directory, 'open');
    }
  }

  /** As {@link MergedView.get}. */
  get(key: Key): Uint8Array | undefined {
    return this.#view.get(key);
  }

  /**
   * Where the decision on a proposal may be, newest first. Commits that were removed may be among these places, and those up to `since` may
   * be missing.
   */
  *decisionPlaces(id: Uint8Array, since: number): Iterable<DecisionPlace> {
    yield* this.#decisions.places(id);
    yield* indexedPlaces(this.#lmdb, id, since);
  }

  /** As {@link MergedView.range}. */
  range(from: Key, to: Key): ReturnType<MergedView['range']> {
    return this.#view.range(from, to);
  }

  /** As {@link MergedView.keys}. */
  keys(from: Key, to: Key): ReturnType<MergedView['keys']> {
    return this.#view.keys(from, to);
  }

  /** As {@link MergedView.lastKey}. */
  lastKey(from: Key, to: Key): Buffer | undefined {
    return this.#view.lastKey(from, to);
  }

  /** Applies operations in order, all or none of them after a crash. Durable after {@link sync}. Throws `STORE_BEHIND`. */
  write(operations: readonly Operation[]): void {
    this.#lmdb.requireWhole();
    if (this.#queue.length > 2 * MAX_OVERLAY_OPERATIONS || this.#overlayBytes > 2 * MAX_OVERLAY_BYTES) {
      const data = {
        operations: this.#queue.length,
        bytes: this.#overlayBytes,
        flushFailure: this.#flushFailure?.code,
      };
      throw new PqError(
        'STORE_BEHIND',
        'The database does not keep up with the log: await sync() before adding more',
        data,
      );
    }
    const parts = encodeOperations(operations.map(writtenOf));
    this.#enqueue(operations, this.#log.append(parts));
    this.#flushSoon();
  }

  /**
   * Applies operations to LMDB alone, all or none of them. They are durable, and reads see them, when it resolves. It is for a database
   * that is never changed with {@link write}, and holds no blocks. Rejects with `STORE_DISK_FULL`, `STORE_IO_FAILED`.
   */
  async writeThrough(operations: readonly Operation[]): Promise<void> {
    await this.#lmdb.write(operations);
  }

  /** Resolves when every write before the call survives a crash; waits for LMDB too when it is far behind. `isPatient`: as for the log. */
  async sync(isPatient = false): Promise<void> {
    await this.#log.sync(isPatient);
    if (this.#queue.length > MAX_OVERLAY_OPERATIONS || this.#overlayBytes > MAX_OVERLAY_BYTES) await this.#flushNow();
  }

  /** Brings LMDB up to everything written so far. */
  async flush(): Promise<void> {
    while (this.#queue.length > 0) await this.#flushNow();
  }

  stats(): DatabaseStats {
    const log = this.#log.stats;
    return {
      log,
      usedBytes: log.segmentBytes + this.#lmdb.usedBytes,
      overlayOperations: this.#queue.length,
      overlayBytes: this.#overlayBytes,
      flushedSequence: this.#flushed.sequence,
      flushes: this.#flushes,
      flushFailure: this.#flushFailure?.code,
    };
  }

  /** Writes everything out and releases the directory, also when writing fails (then it rejects). */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    clearTimeout(this.#timer);
    try {
      await this.flush();
    } finally {
      await this.#log.close();
      this.#segments.close();
      await this.#lmdb.close();
      this.#lock.release();
    }
  }

  async #replay(directory: string, segmentBytes: number): Promise<void> {
    const replayed: WrittenOperation[] = [];
    let last = this.#flushed;
    const replay = (record: Buffer, sequence: number, { segment, position }: LogPlace) => {
      last = { sequence, segment };
      let at = position;
      for (const operation of decodeOperations(record)) {
        at += valueOffset(operation);
        replayed.push(indexed(operation, { segment, position: at }));
        at += operation.value?.length ?? 0;
      }
    };
    this.#log = WriteAheadLog.open(directory, this.#flushed, replay, segmentBytes);
    if (replayed.length > 0) await this.#writeBehind(replayed, last);
    this.#release();
    this.#log.begin();
  }

  #enqueue(operations: readonly Operation[], { sequence, offset }: Appended): void {
    let at = offset;
    for (const operation of operations) {
      at += valueOffset(operation);
      const queued = { operation, name: nameOf(operation.key), value: { sequence, offset: at } };
      this.#queue.push(queued);
      this.#latest.set(queued.name, queued);
      this.#decisions.written(operation);
      this.#overlayBytes += sizeOf(operation);
      at += writtenOf(operation).value?.length ?? 0;
    }
  }

  #flushSoon(): void {
    if (this.#flushFailure) return this.#flushIn(FLUSH_RETRY_MS);
    const isBatchFull = this.#queue.length >= FLUSH_OPERATIONS || this.#overlayBytes >= BATCH_BYTES_FULL;
    this.#flushIn(isBatchFull ? 0 : FLUSH_DELAY_MS);
  }

  #flushIn(delayMs: number): void {
    if (this.#closed || this.#flushing || (this.#timer && delayMs > 0)) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#flushNow().catch(() => undefined); // Kept in #flushFailure, and tried again.
    }, delayMs);
    this.#timer.unref();
  }

  /** Starts a flush, or returns the one that is running. */
  #flushNow(): Promise<void> {
    this.#flushing ??= this.#flushOnce().finally(() => {
      this.#flushing = undefined;
      if (this.#queue.length > 0) this.#flushSoon();
    });
    return this.#flushing;
  }

  /** Writes one batch to LMDB. It takes only operations that are durable in the log, so that the log is never behind LMDB. */
  async #flushOnce(): Promise<void> {
    try {
      await this.#log.sync();
      const { operations, count, flushed } = this.#nextBatch(this.#log.durableSequence);
      await this.#writeBehind(operations, flushed);
      this.#forget(count);
      this.#flushes++;
      this.#flushFailure = undefined;
      this.#release();
    } catch (cause) {
      if (cause instanceof PqError) this.#flushFailure = cause;
      throw cause;
    }
  }

  /**
   * The next batch for LMDB: whole log frames from the head of the queue. Of several operations on one key, it has only the last. Blocks are
   * an exception, because an operation on a block can depend on the one before it.
   */
  #nextBatch(durable: number): { operations: WrittenOperation[]; count: number; flushed: Flushed } {
    const blocks: WrittenOperation[] = [];
    const others = new Map<string, Operation>();
    let [count, bytes, flushed] = [0, 0, this.#flushed];
    for (const { operation, name, value } of this.#queue) {
      const { sequence } = value;
      if (sequence > durable || (sequence > flushed.sequence && bytes > BATCH_BYTES_FULL)) break;
      const place = this.#log.placeOf(value);
      if (isKeptInLog(operation.key)) blocks.push(indexed(writtenOf(operation), place));
      else {
        others.set(name, operation);
        bytes += sizeOf(operation);
      }
      flushed = { sequence, segment: place.segment };
      count++;
    }
    return { operations: [...others.values(), ...blocks], count, flushed };
  }

  #forget(count: number): void {
    for (const queued of this.#queue.splice(0, count)) {
      this.#overlayBytes -= sizeOf(queued.operation);
      this.#decisions.indexed(queued.operation);
      if (this.#latest.get(queued.name) === queued) this.#latest.delete(queued.name);
    }
  }

  /** Brings LMDB up to a frame of the log, in one transaction. */
  async #writeBehind(operations: readonly WrittenOperation[], flushed: Flushed): Promise<void> {
    const value = Buffer.alloc(12);
    value.writeBigUInt64BE(BigInt(flushed.sequence));
    value.writeUInt32BE(flushed.segment, 8);
    const changed = await this.#lmdb.write([...operations, { key: FLUSHED_KEY, value }]);
    for (const [segment, blocks] of changed) {
      if (blocks > 0) this.#blocks.set(segment, blocks);
      else this.#blocks.delete(segment);
    }
    this.#flushed = flushed;
  }

  /** Recycles the segments of the log that nobody needs any more. */
  #release(): void {
    for (const segment of this.#log.release(this.#flushed.sequence, this.#blocks)) this.#segments.forget(segment);
  }
}

/** The operation for LMDB. `place`: where the value is in the log. LMDB gets this place instead of a block. */
export function indexed(operation: WrittenOperation, { segment, position }: LogPlace): WrittenOperation {
  const { key, value } = operation;
  if (value === undefined || !isKeptInLog(key)) return operation;
  return { ...operation, value: encodePlace(segment, position, value.length) };
}

function sizeOf(operation: Operation): number {
  return operation.key.length + (operation.value?.length ?? 0);
}
