import { writeSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { hasLeaves, indexDecisions } from './decision-index.ts';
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

const port = parentPort!;
const root = openLmdb(workerData as string);

port.on('message', async (request: WorkerRequest) => {
  if (request === null) {
    await root.close();
    port.close();
    return;
  }
  port.postMessage(write(request));
});

function write(batch: Uint8Array): WorkerAnswer {
  try {
    return { blocks: root.transactionSync(() => apply(batch)) };
  } catch (error) {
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
  const counts = new SegmentCounts(root);
  const leaves: WrittenOperation[] = [];
  for (const operation of decodeOperations(batch)) {
    const { key, value, isHead } = operation;
    if (hasLeaves(operation)) leaves.push(operation);
    let put = value;
    if (isKeptInLog(key)) {
      const before = root.get(key);
      if (value && isHead) put = withHead(value, before!);
      counts.replace(before, put);
    }
    if (put) root.put(key, put);
    else root.remove(key);
  }
  indexDecisions(root, leaves);
  return counts.write();
}
