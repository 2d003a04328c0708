/** Loads the lists of the setting `lists`. */

import { resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { PqError } from '../../errors.ts';
import type { PseudonymKey } from '../../records/mask.ts';
import {
  EntryList,
  ListPacker,
  type Lookup,
  type PackedList,
  type SortedTexts,
} from '../../records/rules/entry-list.ts';
import { type PseudonymRequest, pseudonymLookup, pseudonymsOf } from '../../records/rules/pseudonym-list.ts';
import type { Masking } from '../../records/rules/rulebook.ts';
import type { ListSetting } from './rule-settings.ts';

const THREAD = new URL(
  import.meta.url.endsWith('.ts') ? '../../list-thread.ts' : '../../list-thread.js',
  import.meta.url,
);
/** A named pipe or a lost network disk must not hold up all later reloads. Milliseconds. */
const READ_MS = 240_000;
/** The pseudonyms of so few entries take less time than the start of a thread. */
const FEW_ENTRIES = 200;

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
  const answer = await askThread<ListAnswer>({ ...choices, file: resolve(file), names });
  if ('problem' in answer)
    throw new PqError('CONFIG_LIST', `The list ${name} cannot be read from ${file}. ${answer.problem}`, { name, file });
  notes.push(...answer.notes.map((note) => `The list ${name} (${file}): ${note}`));
  return new EntryList(answer.packed);
}

/** The pseudonyms of a list are made once for each name in a mask. The result throws `CONFIG_LIST`. */
export function withPseudonyms(lists: ReadonlyMap<string, EntryList>): Masking['listsFor'] {
  const made = new Map<string, Lookup>();
  return async (mask, listed) => {
    const all = new Map<string, Lookup>(lists);
    for (const { path, list: name } of listed) {
      if (mask.modes.get(path) !== 'shared') continue;
      const list = lists.get(name)!;
      const key = mask.pseudonymKey('shared', path);
      const id = `${mask.kind} ${name} ${key.name}`;
      if (!made.has(id)) made.set(id, await loadPseudonyms(name, list, key));
      const byField = new Map(all.get(name)!.byField).set(path, made.get(id)!);
      all.set(name, { has: (value) => list.has(value), hasName: (field) => list.hasName(field), byField });
    }
    return all;
  };
}

async function loadPseudonyms(name: string, { size, lines }: EntryList, key: PseudonymKey): Promise<Lookup> {
  const answer = size <= FEW_ENTRIES ? pseudonymsOf({ lines, key }) : await askThread<SortedTexts>({ lines, key });
  if ('problem' in answer)
    throw new PqError('CONFIG_LIST', `The pseudonyms of the list ${name} cannot be made. ${answer.problem}`, { name });
  return pseudonymLookup(answer, key);
}

function askThread<Answer>(request: ListRequest | PseudonymRequest): Promise<Answer | { readonly problem: string }> {
  // Some flags of this process, such as --input-type, do not work for a thread's file.
  const thread = new Worker(THREAD, { workerData: request, execArgv: [] });
  const { promise, resolve: answer } = Promise.withResolvers<Answer | { readonly problem: string }>();
  const timer = setTimeout(() => answer({ problem: `It took more than ${READ_MS / 1000} seconds.` }), READ_MS);
  thread.once('message', answer).on('error', ({ message }: Error) => answer({ problem: message }));
  return promise.finally(() => {
    clearTimeout(timer);
    void thread.terminate();
  });
}
