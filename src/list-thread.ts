/**
 * The entry point of the thread that reads the file of a list. A million rows take seconds, and the validator must go on voting. The
 * library starts this thread, and so never loads the table reader itself.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { errorText } from './agent/budget.ts';
import type { ListAnswer, ListRequest } from './library/lists.ts';
import { readListFile } from './tables/list-file.ts';

try {
  const { packed, notes } = await readListFile(workerData as ListRequest);
  const buffers = [packed.entries, packed.cleaned, packed.respelt].flatMap(({ bytes, starts }) => [
    bytes.buffer,
    starts.buffer,
  ]);
  parentPort!.postMessage({ packed, notes } satisfies ListAnswer, buffers);
} catch (error) {
  parentPort!.postMessage({ problem: errorText(error) } satisfies ListAnswer);
}
