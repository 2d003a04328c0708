import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { PqError } from '../common/errors.ts';
import { storageError } from './durable-file.ts';
import { checkBeforeOpen, GuardedReads, noteNoDamage } from './lmdb-check.ts';
import { type LmdbRoot, openLmdb } from './lmdb-open.ts';
import type { WorkerAnswer, WorkerRequest, WorkerVerdict } from './lmdb-worker.ts';
import type { Entry } from './merged-view.ts';
import { encodeOperations, type WrittenOperation } from './operation.ts';

const WORKER = new URL(import.meta.url.endsWith('.ts') ? './lmdb-worker.ts' : './lmdb-worker.js', import.meta.url);

/** A part of what lmdb-js answers. Its types leave it open. */
interface PageCounts {
  readonly pageSize: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

interface Waiting {
  readonly resolve: (blocks: ReadonlyMap<number, number>) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * LMDB as an ordered map of bytes to bytes: synchronous reads, atomic durable writes that do not block the event loop,
 * coded errors.
 */
export class LmdbMap {
  readonly #root: LmdbRoot;
  readonly #worker: Worker;
  /** Writes sent and not yet answered, oldest first. */
  readonly #waiting: Waiting[] = [];
  #died: PqError | undefined;
  #closed = false;
  readonly #path: string;
  #guard: GuardedReads | undefined;
  #damage: PqError | undefined;

  /** Opens or creates the files in a directory. Throws `STORE_CORRUPT`, `STORE_DISK_FULL` or `STORE_IO_FAILED`. */
  static async open(path: string, checkFirstBytes?: number): Promise<LmdbMap> {
    return new LmdbMap(path, await checkBeforeOpen(path, checkFirstBytes));
  }

  private constructor(path: string, checksum: number | undefined) {
    this.#path = path;
    try {
      this.#root = openLmdb(path);
    } catch (cause) {
      throw databaseError(cause as Error, path);
    }
    if (checksum === undefined) this.#guard = new GuardedReads(this.#root, path);
    // A thread inherits the flags of Node.js, and cannot load a file with --input-type among them.
    const hasInputType = process.execArgv.some((flag) => flag.startsWith('--input-type'));
    this.#worker = new Worker(WORKER, { workerData: { path, checksum }, ...(hasInputType && { execArgv: [] }) });
    this.#worker.unref();
    this.#worker.on('message', (answer: WorkerAnswer | WorkerVerdict) => {
      if ('damage' in answer) return this.#endGuard(answer.damage);
      const { resolve, reject } = this.#waiting.shift()!;
      // Otherwise, reads in this turn would still see an older snapshot.
      this.#root.resetReadTxn();
      if ('blocks' in answer) resolve(answer.blocks);
      else reject(this.#damage ?? databaseError(answer, path));
    });
    this.#worker.on('error', (cause) => this.#die(storageError(cause, path, 'write')));
    this.#worker.on('exit', () => this.#die(closedError()));
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#reads.get(key);
  }

  /** Entries with from ≤ key < to, from the lowest up. */
  upwards(from: Uint8Array, to: Uint8Array): Iterable<Entry> {
    return this.#reads.getRange({ start: from, end: to });
  }

  /** Entries with key < before, from the highest down to `from`. */
  downwards(before: Uint8Array, from: Uint8Array): Iterable<Entry> {
    return this.#reads.getRange({ start: before, end: from, reverse: true, exclusiveStart: true });
  }

  /** Size of the pages in use. The file is larger, because it never shrinks. */
  get usedBytes(): number {
    const { pageSize, treeBranchPageCount, treeLeafPageCount, overflowPages } = this.#root.getStats() as PageCounts;
    return pageSize * (treeBranchPageCount + treeLeafPageCount + overflowPages);
  }

  /**
   * Applies all operations or none; durable and visible when resolved. The value of a block is its place in the log. Returns the new number
   * of blocks in each segment where that has changed. Rejects with `STORE_DISK_FULL` or `STORE_IO_FAILED`.
   */
  write(operations: Iterable<WrittenOperation>): Promise<ReadonlyMap<number, number>> {
    if (this.#damage ?? this.#died) return Promise.reject(this.#damage ?? this.#died);
    const batch = pack(encodeOperations(operations));
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#worker.postMessage(batch satisfies WorkerRequest, [batch.buffer]);
    });
  }

  /** Waits for the writes under way. */
  async close(): Promise<void> {
    if (this.#closed) return;
    if (!this.#died) {
      const ended = once(this.#worker, 'exit');
      this.#worker.ref();
      this.#worker.postMessage(null satisfies WorkerRequest);
      await ended;
    }
    this.#closed = true;
    if (this.#guard && !this.#damage) noteNoDamage(this.#path);
    this.#endGuard(undefined);
    await this.#root.close();
  }

  #die(reason: PqError): void {
    this.#died ??= reason;
    for (const { reject } of this.#waiting.splice(0)) reject(this.#died);
  }

  /** Throws `STORE_CORRUPT` once the check of a large file has found damage. */
  requireWhole(): void {
    if (this.#damage) throw this.#damage;
  }

  #endGuard(damage: string | undefined): void {
    if (damage !== undefined) this.#damage ??= new PqError('STORE_CORRUPT', damage, { path: this.#path });
    // After damage, a range that is being read still needs the guard.
    if (this.#damage && !this.#closed) return;
    this.#guard?.end();
    this.#guard = undefined;
  }

  get #reads(): GuardedReads | LmdbRoot {
    if (this.#closed) throw closedError();
    this.requireWhole();
    return this.#guard ?? this.#root;
  }
}

function closedError(): PqError {
  return new PqError('STORE_CLOSED', 'The store is closed: open it again');
}

/** Copies all parts into one new buffer, which is moved to the thread. If views were sent, the whole buffers behind them would be copied. */
function pack(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const packed = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    packed.set(part, at);
    at += part.length;
  }
  return packed;
}

/** A full disk shows in several ways: LMDB itself turns a write that was cut short into EIO (5). */
function databaseError(cause: { readonly message: string; readonly code?: unknown }, path: string): PqError {
  const full = cause.code === 5 || /no space left|file too large|quota|MDB_MAP_FULL/i.test(cause.message);
  return storageError({ code: full ? 'ENOSPC' : cause.message }, path, 'write');
}
