/** Loads the lists of the setting `lists`. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { PqError } from '../../common/errors.ts';
import type { PseudonymKey } from '../../records/mask.ts';
import {
  EntryList,
  type ListMatch,
  type ListType,
  type Lookup,
  type PackedList,
} from '../../records/rules/entry-list.ts';
import { jointLookup } from '../../records/rules/held-list.ts';
import { ListPacker } from '../../records/rules/list-packer.ts';
import { orPlain, type PseudonymRequest, pseudonymLookup, pseudonymsOf } from '../../records/rules/pseudonym-list.ts';
import type { Masking } from '../../records/rules/rulebook.ts';
import type { SortedTexts } from '../../records/rules/sorted-texts.ts';
import { IN_HOME, isTableName } from '../setting-files.ts';
import { type ListSetting, type ListSource, sourcesOfList } from './rule-settings.ts';

const THREAD = new URL(
  import.meta.url.endsWith('.ts') ? '../../list-thread.ts' : '../../list-thread.js',
  import.meta.url,
);
/** A named pipe or a lost network disk must not hold up all later reloads. Milliseconds. */
const READ_MS = 240_000;
/** The pseudonyms of so few entries take less time than the start of a thread. */
const FEW_ENTRIES = 200;
const AS_ENTRY = 'If that name is meant as an entry, write {entries: [NAME], holds: ids}.';
/** So many entries in brackets are compared with the files of the disk. */
const MAX_CHECKED_ENTRIES = 100;

export interface ListRequest {
  /** `names`: those that the column with the entries may have. */
  readonly files: readonly (ListSource & { readonly names: readonly string[] })[];
  readonly match: ListMatch | undefined;
  readonly holds: ListType | undefined;
  readonly remark: string | undefined;
}

export interface ListAnswer {
  readonly packed: PackedList;
  /** For each file. */
  readonly notes: readonly (readonly string[])[];
}

export interface ThreadProblem {
  readonly problem: string;
  readonly filesRead?: number;
}

/** `names`: see {@link ListRequest}. Adds the reader's choices to `notes`. Throws `CONFIG_LIST`. */
export async function loadList(
  name: string,
  setting: ListSetting,
  names: readonly string[],
  notes: string[],
): Promise<EntryList> {
  const { files, entries, match, holds, remark } = sourcesOfList(setting);
  if (files.length === 0) {
    if (Array.isArray(setting)) notes.push(...fileNotes(name, entries));
    const packer = new ListPacker(match, holds, remark);
    for (const [i, entry] of entries.entries()) packer.add(entry, `Entry ${i + 1} of the list ${name}`);
    notes.push(...packer.takeNotes());
    return new EntryList(packer.pack());
  }
  const answer = await askThread<ListAnswer>({
    files: files.map((each) => ({ ...each, file: resolve(each.file), names })),
    match,
    holds,
    remark,
  });
  if ('problem' in answer) {
    const { file } = files[answer.filesRead ?? 0] ?? files[0]!;
    const advice = Array.isArray(setting) && !existsSync(file) ? ` ${AS_ENTRY}` : '';
    const message = `The list ${name} cannot be read from ${file}. ${answer.problem}${advice}`;
    throw new PqError('CONFIG_LIST', message, { name, file });
  }
  notes.push(...answer.notes.flatMap((own, i) => own.map((note) => `The list ${name} (${files[i]!.file}): ${note}`)));
  return new EntryList(answer.packed);
}

/** A veto would never fire on the entries of such a file. */
function fileNotes(name: string, entries: readonly string[]): string[] {
  const file = entries.find((entry) => isTableName(entry) || entry.startsWith(IN_HOME)) ?? fileAmong(entries, []);
  return file === undefined ? [] : [unreadFile(name, file)];
}

/** One message for each list in brackets with an entry that names an existing file. `folders`: those of the settings' files. */
export function unreadFilesOf(lists: Readonly<Record<string, ListSetting>>, folders: readonly string[]): string[] {
  return Object.entries(lists).flatMap(([name, setting]) => {
    const file = Array.isArray(setting) ? fileAmong(sourcesOfList(setting).entries, folders) : undefined;
    return file === undefined ? [] : [unreadFile(name, file)];
  });
}

function fileAmong(entries: readonly string[], folders: readonly string[]): string | undefined {
  const isFile = (path: string): boolean =>
    existsSync(path) && statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  return entries
    .slice(0, MAX_CHECKED_ENTRIES)
    .find((entry) => isFile(entry) || folders.some((folder) => isFile(resolve(folder, entry.replace(IN_HOME, '')))));
}

function unreadFile(name: string, file: string): string {
  return `The list ${name} has ${file} as an entry, and reads no such file. To read files, write {file: [FILE, FILE], holds: TYPE}. ${AS_ENTRY}`;
}

/** The pseudonyms of a list are made once for each name in a mask. The result throws `CONFIG_LIST`. */
export function withPseudonyms(lists: ReadonlyMap<string, EntryList>): Masking['listsFor'] {
  const made = new Map<string, Lookup>();
  return async (mask, listed, isVeto) => {
    const all = new Map<string, Lookup>(lists);
    for (const { path, list: name } of listed) {
      if (mask.modes.get(path) !== 'shared') continue;
      const list = lists.get(name)!;
      const key = mask.pseudonymKey('shared', path);
      const id = `${mask.kind} ${name} ${key.name}`;
      if (!made.has(id)) {
        const versions: Lookup[] = [];
        for (const version of [list, ...list.earlier]) {
          const entries = await loadPseudonyms(name, version, key);
          const beginnings = await loadPseudonyms(name, version.beginnings, key);
          versions.push(pseudonymLookup({ entries, beginnings }, key));
        }
        made.set(id, jointLookup(versions));
      }
      const stops = isVeto && listed.every((each) => each.path !== path || each.list !== name || each.favours);
      const byField = new Map(all.get(name)!.byField).set(path, stops ? orPlain(made.get(id)!, list) : made.get(id)!);
      all.set(name, { has: (value) => list.has(value), hasName: (field) => list.hasName(field), byField });
    }
    return all;
  };
}

async function loadPseudonyms(
  name: string,
  { size, lines }: Pick<EntryList, 'size' | 'lines'>,
  key: PseudonymKey,
): Promise<SortedTexts> {
  const answer = size <= FEW_ENTRIES ? pseudonymsOf({ lines, key }) : await askThread<SortedTexts>({ lines, key });
  if ('problem' in answer)
    throw new PqError('CONFIG_LIST', `The pseudonyms of the list ${name} cannot be made. ${answer.problem}`, { name });
  return answer;
}

function askThread<Answer>(request: ListRequest | PseudonymRequest): Promise<Answer | ThreadProblem> {
  // Some flags of this process, such as --input-type, do not work for a thread's file.
  const thread = new Worker(THREAD, { workerData: request, execArgv: [] });
  const { promise, resolve: answer } = Promise.withResolvers<Answer | ThreadProblem>();
  const timer = setTimeout(() => answer({ problem: `It took more than ${READ_MS / 1000} seconds.` }), READ_MS);
  thread.once('message', answer).on('error', ({ message }: Error) => answer({ problem: message }));
  return promise.finally(() => {
    clearTimeout(timer);
    void thread.terminate();
  });
}
