/** The files of a home's windows. They are apart from the store, so that their writes never delay a block. */

import { existsSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { syncFolder } from '../../disk/replace-file.ts';
import { Database } from '../../store/database.ts';
import { refuseWindows } from './damage.ts';
import { ImportLog } from './import-log.ts';
import { ImportsNote } from './imports-note.ts';
import { RunDirectory } from './pages/run-directory.ts';
import { BEHIND_PAGES, FIRST_PAGE } from './pages/single-pages.ts';

/** The file of the database never shrinks. Once its pages have moved to the log, a larger one is written anew. */
const MAX_HEAD_FILE_BYTES = 4 * 1024 * 1024;
/** The keys of the head and of the lists beside it begin with a letter. */
const FIRST_KEY = utf8('A');

export type OpenWindows = Database & {
  readonly note: ImportsNote;
  readonly importLog: ImportLog;
  readonly files: RunDirectory;
};

/** `hasDraft`: the caller uses the folder of {@link draftOf}. Throws `WINDOWS_DAMAGED`, and the codes of the disk. */
export async function openWindows(home: string, { hasDraft = false } = {}): Promise<OpenWindows> {
  const { windows, windowPages } = homePaths(home);
  // Only the whole checksum shows a changed count, so no vote may come before it.
  const open = (): Promise<Database> =>
    Database.open(windows, { checkFirstBytes: Number.POSITIVE_INFINITY }).catch((error: unknown) =>
      refuseWindows(windows, error),
    );
  const importLog = new ImportLog(home);
  let database = await open();
  if (
    !hasDraft &&
    statSync(fileIn(windows)).size > MAX_HEAD_FILE_BYTES &&
    database.lastKey(FIRST_PAGE, BEHIND_PAGES) === undefined
  ) {
    await shrink(windows, database);
    database = await open();
  }
  return Object.assign(database, { note: new ImportsNote(home), importLog, files: new RunDirectory(windowPages) });
}

/** Deletes closed windows that are damaged. Returns false, and leaves them, if new ones could not tell which imports they lack. */
export function discardWindows(home: string): boolean {
  const { windows, windowRows } = homePaths(home);
  // This folder is made after the note of the imports. Release 0.2.0 wrote neither.
  if (!existsSync(windowRows)) return false;
  // It throws if the note is damaged too.
  new ImportsNote(home).missingIn(undefined);
  rmSync(windows, { recursive: true, force: true });
  return true;
}

function fileIn(folder: string): string {
  return join(folder, 'lmdb', 'data.mdb');
}

/** A folder in which a new database is written. */
export function draftOf(folder: string): string {
  return `${folder}.new`;
}

/** Puts the database of the draft in place of a closed one. One file has all entries, so a kill leaves either database whole. */
export function replaceByDraft(folder: string): void {
  // The lock file of a running reader describes the old database.
  rmSync(join(folder, 'lmdb', 'lock.mdb'), { force: true });
  renameSync(fileIn(draftOf(folder)), fileIn(folder));
  syncFolder(join(folder, 'lmdb'));
}

/** Closes the database. If the disk has no room for the draft, the large file stays until the next start. */
async function shrink(folder: string, database: Database): Promise<void> {
  const writes = Array.from(database.range(FIRST_KEY, FIRST_PAGE), ([key, value]) => ({
    key,
    value: Buffer.from(value),
  }));
  await database.close();
  rmSync(draftOf(folder), { recursive: true, force: true });
  try {
    const draft = await Database.open(draftOf(folder));
    await draft.writeThrough(writes).finally(() => draft.close());
    replaceByDraft(folder);
  } catch (error) {
    if (!isPqError(error, 'STORE_DISK_FULL')) throw error;
  } finally {
    rmSync(draftOf(folder), { recursive: true, force: true });
  }
}
