/** Loads the lists of the setting `lists`. */
import { resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { EntryList, ListPacker, type PackedList } from '../agent/rules/entry-list.ts';
import { PqError } from '../errors.ts';
import type { ListSetting } from './rule-settings.ts';

const THREAD = new URL(import.meta.url.endsWith('.ts') ? '../list-thread.ts' : '../list-thread.js', import.meta.url);
/** A named pipe or a lost network disk must not hold up all later reloads. Milliseconds. */
const READ_MS = 240_000;

export interface ListRequest extends Extract<ListSetting, { file: string }> {
  /** Names that the column with the entries may have. */
  readonly names: readonly string[];
}

export type ListAnswer =
  | { readonly packed: PackedList; readonly notes: readonly string[] }
  | { readonly problem: string };

/** `names`: see {@link ListRequest}. Adds the reader's choices to `notes`. Throws `CONFIG_LIST`. */
export async function loadList(
  name: string,
  setting: ListSetting,
  names: readonly string[],
  notes: string[],
): Promise<EntryList> {
  if (typeof setting !== 'string' && !('file' in setting)) {
    const packer = new ListPacker();
    for (const [i, entry] of setting.entries()) packer.add(entry, `Entry ${i + 1} of the list ${name}`);
    return new EntryList(packer.pack());
  }
  const { file, ...choices } = typeof setting === 'string' ? { file: setting } : setting;
  const answer = await askThread({ ...choices, file: resolve(file), names });
  if ('problem' in answer)
    throw new PqError('CONFIG_LIST', `The list ${name} cannot be read from ${file}. ${answer.problem}`, { name, file });
  notes.push(...answer.notes.map((note) => `The list ${name} (${file}): ${note}`));
  return new EntryList(answer.packed);
}

function askThread(request: ListRequest): Promise<ListAnswer> {
  // Some flags of this process, such as --input-type, do not work for a thread's file.
  const thread = new Worker(THREAD, { workerData: request, execArgv: [] });
  const { promise, resolve: answer } = Promise.withResolvers<ListAnswer>();
  const timer = setTimeout(() => answer({ problem: `It took more than ${READ_MS / 1000} seconds.` }), READ_MS);
  thread.once('message', answer).on('error', ({ message }: Error) => answer({ problem: message }));
  return promise.finally(() => {
    clearTimeout(timer);
    void thread.terminate();
  });
}
