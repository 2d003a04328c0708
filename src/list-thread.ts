/**
 * The entry point of the thread that reads the file of a list, or makes its pseudonyms. A million rows take seconds, and the validator
 * must go on voting. The library starts this thread, and so never loads the table reader itself.
 */

import { parentPort, workerData } from 'node:worker_threads';
import { errorText } from './records/budget.ts';
import { type PseudonymRequest, pseudonymsOf } from './records/rules/pseudonym-list.ts';
import { readListFile } from './tables/list-file.ts';
import type { ListAnswer, ListRequest } from './validator/policy/lists.ts';

const request = workerData as ListRequest | PseudonymRequest;
try {
  if ('lines' in request) {
    const texts = pseudonymsOf(request);
    parentPort!.postMessage(texts, [texts.bytes.buffer, texts.starts.buffer]);
  } else {
    const { packed, notes } = await readListFile(request);
    const buffers = [packed.entries, packed.cleaned, packed.respelt].flatMap(({ bytes, starts }) => [
      bytes.buffer,
      starts.buffer,
    ]);
    parentPort!.postMessage({ packed, notes } satisfies ListAnswer, buffers);
  }
} catch (error) {
  parentPort!.postMessage({ problem: errorText(error) } satisfies ListAnswer);
}
