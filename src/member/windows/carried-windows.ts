/**
 * Carries a home's windows, because the archive does not have imported history. Counted rows cannot be told apart, so the database travels
 * whole, and then reads the archive from where it was. A home takes no imports of its own until its hand-over is complete.
 */

import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import { copyFile, filesIn } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { Inventory } from '../../disk/inventory.ts';
import { syncFolder } from '../../disk/replace-file.ts';
import { Database } from '../../store/database.ts';
import { contentOf } from '../../store/json-file.ts';
import type { Operation } from '../../store/operation.ts';
import { type Entry, readEntries, writeEntries } from '../stored/entries-file.ts';
import type { Carrier, TakeOverContext } from '../stored/part.ts';
import { requireWholeWindows } from './check.ts';
import { draftOf, openWindows, replaceByDraft } from './database.ts';
import { singlePagesOf } from './pages/single-pages.ts';
import { type StoredWindows, withStoredWindows } from './stored-windows.ts';
import { HEAD_KEY, headIn, headOfFormat1, WindowBook, type WindowDatabase } from './window-book.ts';

/** Each entry is a key and its value in a database of format 1, in base64. A later entry replaces an earlier one. */
const [GIVEN, HEADER] = ['windows.values', '{"windows":1}'];
/** Has the imported periods as they were when the database came from another home. */
const TAKEN_KEY = utf8('Taken');
const ENTRIES_PER_WRITE = 20_000;

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const bookOf = (database: WindowDatabase): WindowBook => new WindowBook(database, () => new Uint8Array(0));

const GIVEN_NOTE = HOME_LAYOUT.givenImports;

/** The path of the note of the imports in a home or a copy, if it can be read. */
export function noteIn(folder: string): string | undefined {
  const { givenImports, windowImports } = homePaths(folder);
  return [givenImports, windowImports].find((path) => existsSync(path) && contentOf(readFileSync(path)));
}

function copyNote(from: string, to: string): void {
  const note = noteIn(from);
  if (note !== undefined) copyFile(note, to);
}

/** The note of the imports travels first. If the database is damaged, the new home's windows then know what they lack. */
export const IMPORTS_NOTE_CARRIER: Carrier = {
  given: GIVEN_NOTE,
  copy: (from, to) => copyNote(from, join(to, GIVEN_NOTE)),
  isRebuilt: true,
  takeOver({ from, home, isFilling }: TakeOverContext): void {
    if (!isFilling || noteIn(home) === undefined) copyNote(from, homePaths(home).windowImports);
  },
};

export const WINDOWS_CARRIER: Carrier = {
  given: GIVEN,

  async copy(from: string, to: string): Promise<void> {
    if (!existsSync(join(from, GIVEN)))
      return withEntriesOf(from, (entries) => writeEntries(join(to, GIVEN), HEADER, entries));
    // The whole file is checked before its first entry.
    for await (const _ of givenEntriesOf(from)) break;
    copyFile(join(from, GIVEN), join(to, GIVEN));
  },

  async takeOver(context: TakeOverContext): Promise<void> {
    const { from } = context;
    if (existsSync(join(from, GIVEN))) await install(context, givenEntriesOf(from));
    else await withEntriesOf(from, (entries) => install(context, entries));
  },
};

/** The imported rows travel last, so they include all that the database has counted. */
export const ROWS_CARRIER: Carrier = {
  given: HOME_LAYOUT.givenRows,
  copy: (from, to) => copyRows(from, homePaths(to).givenRows),
  // The database has the counts, and a new window notices a lost file.
  isRebuilt: true,
  takeOver: ({ from, home }) => copyRows(from, homePaths(home).windowRows),
};

function copyRows(from: string, to: string): void {
  for (const folder of [homePaths(from).givenRows, homePaths(from).windowRows])
    for (const name of filesIn(folder)) if (!existsSync(join(to, name))) copyFile(join(folder, name), join(to, name));
}

function givenEntriesOf(folder: string): AsyncIterable<Entry> {
  const path = join(folder, GIVEN);
  const message = `${path} is damaged, or a later release wrote it. Copy it from a backup again, or delete it and import your history again.`;
  return readEntries(path, HEADER, () => new PqError('BACKUP_DAMAGED', message, { path }));
}

/** Lets the windows of a stopped validator count without the imported rows that they lack. Throws `WINDOWS_DAMAGED`. */
export async function giveUpImports(home: string): Promise<void> {
  const database = await openWindows(home);
  try {
    new Inventory(home).remove(homePaths(home).windowImports);
    rmSync(homePaths(home).windowImports, { force: true });
    const book = bookOf(database);
    book.giveUpImports();
    // A new database gets its secret at the first start.
    if (book.head.secret !== '') await book.flush();
  } finally {
    database.files.close();
    await database.close();
  }
}

/** One pass through the database sees one state of it, also while the validator writes. Throws `WINDOWS_DAMAGED`. */
async function withEntriesOf(home: string, use: (entries: Iterable<Entry>) => Promise<void> | void): Promise<void> {
  const path = homePaths(home).windows;
  try {
    await requireWholeWindows(home);
    await withStoredWindows(home, (stored) => use(entriesOf(stored)));
  } catch (error) {
    if (isPqError(error, 'STORE_MISSING')) return;
    if (!isPqError(error, 'STORE_CORRUPT')) throw error;
    throw new PqError('WINDOWS_DAMAGED', `${path} is damaged, so its history must be imported again.`, { path }, error);
  }
}

function* entriesOf({ entries, runs }: StoredWindows): Generator<Entry> {
  for (const [key, value] of entries) yield [base64(key), base64(key.equals(HEAD_KEY) ? headOfFormat1(value) : value)];
  for (const [key, value] of singlePagesOf(runs)) yield [base64(key), base64(value)];
}

async function install(
  { home, isFilling = false }: TakeOverContext,
  entries: Iterable<Entry> | AsyncIterable<Entry>,
): Promise<void> {
  const { windows } = homePaths(home);
  const draft = draftOf(windows);
  rmSync(draft, { recursive: true, force: true });
  try {
    const theirs = await fill(draft, entries, isFilling);
    if (!existsSync(windows)) {
      renameSync(draft, windows);
      syncFolder(homePaths(home).data);
    } else if (theirs.imports.length > 0 && (await givesWay(home, theirs, isFilling))) {
      replaceByDraft(windows);
    }
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

async function fill(
  folder: string,
  entries: Iterable<Entry> | AsyncIterable<Entry>,
  isFilling: boolean,
): Promise<WindowBook['head']> {
  const database = await Database.open(folder);
  try {
    const writes: Operation[] = [];
    for await (const [key, value] of entries) {
      writes.push({ key: Buffer.from(key, 'base64'), value: Buffer.from(value as string, 'base64') });
      if (writes.length === ENTRIES_PER_WRITE) await database.writeThrough(writes.splice(0));
    }
    await database.writeThrough(writes);
    const head = headIn(database, () => new Uint8Array(0));
    await database.writeThrough([{ key: TAKEN_KEY, value: utf8(JSON.stringify(head.imports)) }]);
    if (isFilling && head.progress.some(({ importsRead }) => importsRead)) {
      // This home may have logged other calls under the same numbers.
      for (const each of head.progress) delete each.importsRead;
      await database.writeThrough([{ key: HEAD_KEY, value: utf8(JSON.stringify(head)) }]);
    }
    return head;
  } finally {
    await database.close();
  }
}

/** False if this home has imports that the other may lack. Its windows of the other's kinds are then unknown until these are imported here. */
async function givesWay(home: string, theirs: WindowBook['head'], isFilling: boolean): Promise<boolean> {
  const database = await openWindows(home, { hasDraft: true });
  try {
    // The note is already that of the other home.
    const book = bookOf(Object.assign(database as WindowDatabase, { note: undefined }));
    const { imports, secret } = book.head;
    const isCopy =
      secret === theirs.secret && Buffer.from(database.get(TAKEN_KEY) ?? []).toString() === JSON.stringify(imports);
    const hasNoRows = isFilling && book.head.progress.every(({ received }) => received === undefined);
    if (imports.length === 0 || isCopy || hasNoRows) return true;
    for (const periods of theirs.imports) {
      if (!imports.some((own) => JSON.stringify(own) === JSON.stringify(periods))) book.markLacking(periods);
    }
    await book.flush();
    return false;
  } finally {
    database.files.close();
    await database.close();
  }
}
