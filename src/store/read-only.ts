/** Opens a store to inspect it. Nothing on disk changes, and no other process can use the store meanwhile. */

import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isPqError, PqError } from '../common/errors.ts';
import { DAMAGED_STORE_ADVICE } from './advice.ts';
import { type DatabaseStats, indexed, type OrderedBytes, readFlushed } from './database.ts';
import { type DecisionPlace, indexedPlaces, PendingDecisions } from './decision-index.ts';
import { DirectoryLock } from './directory-lock.ts';
import { storageError } from './durable-file.ts';
import { FORMAT_KEY, requireFormat } from './format.ts';
import { format1Index, format1Writes } from './format-1.ts';
import { type HeldPages, holdPages } from './lmdb-check.ts';
import type { LogPlace } from './log.ts';
import { type LogContent, readLog } from './log-reader.ts';
import { MergedView, nameOf, type SortedReads } from './merged-view.ts';
import { decodeOperations, type Operation, valueOffset, type WrittenOperation } from './operation.ts';
import { isKeptInLog, withHead } from './place.ts';
import { IndexedBytes, SegmentReads } from './segment-reads.ts';
import { Store } from './store.ts';

/** A key whose value in the index differs from the log. */
export interface Disagreement {
  readonly key: Buffer;
  /** The log frame that wrote the key last. */
  readonly sequence: number;
}

/** Only so many segments are compared with the index. A store can have thousands, and the memory must hold one entry for each key in them. */
const COMPARED_SEGMENTS = 4;

export interface ReadOptions {
  /** True: read and check every frame of the log, and not only the newest ones. */
  readonly isWholeLog?: boolean;
  /** True: take no lock, so that a node may use the store meanwhile. Reads may then see its later writes, or fail. */
  readonly isShared?: boolean;
}

export interface StoreOnDisk extends AsyncDisposable {
  /** Writes to this store stay in memory. Only its own reads see them. */
  readonly store: Store;
  /** The same data, by keys. */
  readonly bytes: Pick<OrderedBytes, 'get' | 'range'>;
  readonly log: LogContent;
  /** The index has every log frame up to this one. */
  readonly flushedSequence: number;
  /** Differences between the index and the frames that the log still has. */
  readonly disagreements: readonly Disagreement[];
  close(): Promise<void>;
}

function unreadable(cause: unknown, directory: string): PqError {
  if (cause instanceof Error && 'code' in cause) return storageError(cause, directory, 'read');
  const reason = cause instanceof Error ? cause.message : String(cause);
  const message = `The store in ${directory} cannot be read (${reason}): ${DAMAGED_STORE_ADVICE}`;
  return new PqError('STORE_CORRUPT', message, { directory }, cause);
}

type Latest = Map<string, { readonly operation: Operation }>;

/**
 * Opens the store in a directory as a starting node would see it, with the log frames that the index lacks. It changes nothing except the
 * lock. Throws `STORE_MISSING` if there is no store, `STORE_LOCKED` while a node uses it, `STORE_CORRUPT`, `STORE_FORMAT`,
 * `STORE_IO_FAILED`.
 */
export async function openStoreToRead(directory: string, options: ReadOptions = {}): Promise<StoreOnDisk> {
  return openWith(directory, (index, segments) => readStore(index, segments, options), options.isShared);
}

type Closing = Pick<StoreOnDisk, 'close' | typeof Symbol.asyncDispose>;

/** As {@link openStoreToRead}, for a store of format 1. Only its commits, blocks, certificates and named values can be read. */
export function openFormat1Store(directory: string): Promise<Pick<StoreOnDisk, 'store'> & Closing> {
  return openWith(directory, (index, segments) => {
    const bytes = new InMemory(format1Index(index), new Map());
    for (const operation of format1Writes(index, segments.directory)) bytes.write([operation]);
    return { store: new Store(bytes) };
  });
}

async function openWith<Content>(
  directory: string,
  read: (index: SortedReads, segments: SegmentReads) => Content,
  isShared = false,
): Promise<Content & Closing> {
  if (!fs.existsSync(join(directory, 'lmdb')) && !fs.existsSync(join(directory, 'log'))) {
    const message = `There is no store in ${directory}: name the home of a validator that has run`;
    throw new PqError('STORE_MISSING', message, { directory });
  }
  let lock: DirectoryLock | undefined;
  let index: HeldPages | undefined;
  const segments = new SegmentReads(join(directory, 'log'));
  const close = async () => {
    segments.close();
    await index?.close();
    lock?.release();
  };
  try {
    if (!isShared) lock = DirectoryLock.acquire(directory);
    index = holdPages(join(directory, 'lmdb'));
    return { ...read(index.pages ?? EMPTY_INDEX, segments), close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw isPqError(error) ? error : unreadable(error, directory);
  }
}

function readStore(
  index: SortedReads,
  segments: SegmentReads,
  { isWholeLog }: ReadOptions,
): Omit<StoreOnDisk, keyof Closing> {
  requireFormat(index.get(FORMAT_KEY));
  const flushed = readFlushed(index);
  const latest: Latest = new Map();
  const bytes = new InMemory(new IndexedBytes(index, segments), latest);
  const written = new LastWrites();
  const log = readLog(
    segments.directory,
    flushed.sequence,
    ({ sequence, segment, records }) => {
      for (const [record, position] of records) {
        let at = position;
        for (const operation of decodeOperations(record)) {
          at += valueOffset(operation);
          if (sequence > flushed.sequence) bytes.write([wholeOf(operation, bytes)]);
          else if (segment > flushed.segment - COMPARED_SEGMENTS) {
            written.add(operation, sequence, { segment, position: at });
          }
          at += operation.value?.length ?? 0;
        }
      }
    },
    isWholeLog ? 0 : flushed.segment,
  );
  const disagreements = written.disagreements(index, flushed.sequence);
  return { store: new Store(bytes), bytes, log, flushedSequence: flushed.sequence, disagreements };
}

/** An operation with its whole value. These are copies, because a view would keep the whole segment in memory. */
function wholeOf({ key, value, isHead }: WrittenOperation, before: Pick<OrderedBytes, 'get'>): Operation {
  if (value === undefined) return { key: Buffer.from(key) };
  const rest = isHead ? before.get(key)!.subarray(value.length) : new Uint8Array(0);
  return { key: Buffer.from(key), value: Buffer.concat([value, rest]) };
}

/** A crash can leave the file of the index empty or missing. */
const EMPTY_INDEX: SortedReads = { get: () => undefined, upwards: () => [], downwards: () => [] };

/** A database whose writes stay in memory, on top of the data on disk. */
class InMemory extends MergedView implements OrderedBytes {
  readonly #stored: SortedReads;
  readonly #latest: Latest;
  readonly #decisions = new PendingDecisions();

  constructor(stored: SortedReads, latest: Latest) {
    super(stored, latest);
    this.#stored = stored;
    this.#latest = latest;
  }

  *decisionPlaces(id: Uint8Array, since: number): Iterable<DecisionPlace> {
    yield* this.#decisions.places(id);
    yield* indexedPlaces(this.#stored, id, since);
  }

  write(operations: readonly Operation[]): void {
    for (const operation of operations) {
      this.#latest.set(nameOf(operation.key), { operation });
      this.#decisions.written(operation);
    }
  }

  async sync(): Promise<void> {}

  stats(): DatabaseStats {
    const log = { segments: 0, segmentBytes: 0, durableSequence: 0, writtenBytes: 0, syncs: 0 };
    const overlay = { overlayOperations: this.#latest.size, overlayBytes: 0 };
    return { log, usedBytes: 0, ...overlay, flushedSequence: 0, flushes: 0, flushFailure: undefined };
  }

  async close(): Promise<void> {}
}

/** The last write to each key, from the newest log frames that the index should have. Values may be large, so only their digests are kept. */
class LastWrites {
  readonly #writes = new Map<string, { readonly sequence: number; readonly digest: string }>();
  /** Places of blocks, to which a signature may be added. */
  readonly #places = new Map<string, Uint8Array>();
  #last = 0;

  add(operation: WrittenOperation, sequence: number, place: LogPlace): void {
    // Frames are missing here, and nobody knows which keys they changed.
    if (sequence > this.#last + 1) this.#writes.clear();
    this.#last = sequence;
    const name = nameOf(operation.key);
    let { value } = indexed(operation, place);
    if (value && operation.isHead) {
      const before = this.#places.get(name);
      // The block was written in an earlier segment.
      if (before === undefined) return void this.#writes.delete(name);
      value = withHead(value, before);
    }
    if (value && isKeptInLog(operation.key)) this.#places.set(name, value);
    this.#writes.set(name, { sequence, digest: digestOf(value) });
  }

  /**
   * Finds the keys whose value in the index differs from these writes. Finds none if the log ends before `flushedSequence`. A power loss
   * can undo the renaming of a recycled segment, so that old frames appear again.
   */
  disagreements(index: SortedReads, flushedSequence: number): Disagreement[] {
    const found: Disagreement[] = [];
    if (this.#last !== flushedSequence) return found;
    for (const [name, { sequence, digest }] of this.#writes) {
      const key = Buffer.from(name, 'latin1');
      if (digestOf(index.get(key)) !== digest) found.push({ key, sequence });
    }
    return found;
  }
}

function digestOf(value: Uint8Array | undefined): string {
  return value ? hash('sha256', value, 'base64') : '';
}
