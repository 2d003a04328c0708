/**
 * The entry point of the thread that reads the files of a list, or makes its pseudonyms. A million rows take seconds, and the validator
 * must go on voting. The library starts this thread, and so never loads the table reader itself.
 */

import { parentPort, workerData } from 'node:worker_threads';
import { errorText } from './records/budget.ts';
import { ListPacker } from './records/rules/list-packer.ts';
import { type PseudonymRequest, pseudonymsOf } from './records/rules/pseudonym-list.ts';
import type { SortedTexts } from './records/rules/sorted-texts.ts';
import { readListFile } from './tables/list-file.ts';
import type { ListAnswer, ListRequest, ThreadProblem } from './validator/policy/lists.ts';

const buffersOf = ({ bytes, starts }: SortedTexts): ArrayBuffer[] => [bytes.buffer, starts.buffer];

const request = workerData as ListRequest | PseudonymRequest;
/** One entry for each file that is read. */
const notes: string[][] = [];
try {
  if ('lines' in request) {
    const texts = pseudonymsOf(request);
    parentPort!.postMessage(texts, buffersOf(texts));
  } else {
    const packer = new ListPacker(request.match, request.holds, request.remark);
    for (const file of request.files) notes.push(await readListFile(file, packer));
    const packed = packer.pack();
    parentPort!.postMessage({ packed, notes } satisfies ListAnswer, Object.values(packed.texts).flatMap(buffersOf));
  }
} catch (error) {
  parentPort!.postMessage({ problem: errorText(error), filesRead: notes.length } satisfies ThreadProblem);
}
