import { writeSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { isPqError } from '../common/errors.ts';
import { hasLeaves, indexDecisions } from './decision-index.ts';
import { checkPages, GuardedReads, noteNoDamage } from './lmdb-check.ts';
import { CHECKSUM_KEY, checksumAt, checksumOf, encodeChecksum } from './lmdb-checksum.ts';
import { openLmdb } from './lmdb-open.ts';
import { decodeOperations, type WrittenOperation } from './operation.ts';
import { isKeptInLog, withHead } from './place.ts';
import { SegmentCounts } from './segment-counts.ts';

/**
 * The thread that writes to LMDB, in one synchronous transaction per message. A batch is durable when it is answered. This is a thread
 * because a sync takes milliseconds. It does not use the asynchronous writes of lmdb-js: on a full disk these split batches, abort the
 * process or never answer, while a synchronous transaction throws.
 */

/** A batch as bytes of operations, or `null` to close and end. */
export type WorkerRequest = Uint8Array | null;
/** The batch is durable, and changed the number of blocks in these segments. Or nothing of the batch was written. */
export type WorkerAnswer =
  | { readonly blocks: ReadonlyMap<number, number> }
  | { readonly message: string; readonly code: number | string | undefined };

/** The end of the check of a large file, with the message of its error. */
export type WorkerVerdict = { readonly damage: string | undefined };

const port = parentPort!;
const { path, checksum } = workerData as { readonly path: string; readonly checksum: number | undefined };
const root = openLmdb(path);
let guard = checksum === undefined ? new GuardedReads(root, path) : undefined;
/** The checksum at the start. A large file of release 0.2.0 has none before the end of its check. */
let firstSum = checksum;
/** The change of the checksum since then. */
let change = 0;

const entries = {
  get: (key: Uint8Array) => (guard ?? root).get(key),
  getRange: (range: Parameters<GuardedReads['getRange']>[0]) => (guard ?? root).getRange(range),
  remove: (key: Uint8Array) => entries.put(key, undefined),
  put(key: Uint8Array, value: Uint8Array | undefined): void {
    if (key[0] === CHECKSUM_KEY[0] && CHECKSUM_KEY.equals(key)) return;
    guard?.pages.checkAround(key);
    // This is a shared buffer, whose `length` is that of the value.
    const before = root.getBinaryFast(key);
    change = (change + checksumOf(key, value) - checksumOf(key, before?.subarray(0, before.length))) >>> 0;
    if (value) root.put(key, value);
    else root.remove(key);
  },
};

if (guard !== undefined) check(guard).catch(report);

async function check({ pages }: GuardedReads): Promise<void> {
  firstSum = checksumAt(pages.transaction, pages.get(CHECKSUM_KEY));
  firstSum = await checkPages(pages, () => guard === undefined);
  if (guard === undefined) return;
  endGuard();
  noteNoDamage(path);
  report();
}

function report(error?: Error): void {
  port.postMessage({ damage: error?.message } satisfies WorkerVerdict);
}

function endGuard(): void {
  guard?.end();
  guard = undefined;
}

port.on('message', async (request: WorkerRequest) => {
  if (request === null) {
    endGuard();
    await root.close();
    port.close();
    return;
  }
  port.postMessage(write(request));
});

function write(batch: Uint8Array): WorkerAnswer {
  const before = change;
  try {
    return { blocks: root.transactionSync(() => apply(batch)) };
  } catch (error) {
    change = before;
    if (isPqError(error, 'STORE_CORRUPT')) report(error);
    const { message, code } = error as { message: string; code?: number | string };
    // LMDB has also printed this error, without a line end. The next line of a log must not continue it.
    if (message.includes('Attempting to write page')) endStderrLine();
    return { message, code };
  }
}

function endStderrLine(): void {
  try {
    writeSync(2, '\n');
  } catch {
    // The file of stderr is on the full disk too, so it has not got LMDB's text either.
  }
}

/** The value of a block is its place in the log. Returns the new number of blocks in each segment where that changes. */
function apply(batch: Uint8Array): ReadonlyMap<number, number> {
  const counts = new SegmentCounts(entries);
  const leaves: WrittenOperation[] = [];
  for (const operation of decodeOperations(batch)) {
    const { key, value, isHead } = operation;
    if (hasLeaves(operation)) leaves.push(operation);
    let put = value;
    if (isKeptInLog(key)) {
      const before = entries.get(key);
      if (value && isHead) put = withHead(value, before!);
      counts.replace(before, put);
    }
    entries.put(key, put);
  }
  indexDecisions(entries, leaves);
  const blocks = counts.write();
  if (firstSum !== undefined) root.put(CHECKSUM_KEY, encodeChecksum(root.getWriteTxnId(), firstSum + change));
  return blocks;
}
