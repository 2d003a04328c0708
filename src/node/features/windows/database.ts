/** The database of a home's windows. It is apart from the store, so that its writes never delay a block. */

import { homePaths } from '../../../disk/home-layout.ts';
import { Database } from '../../../store/database.ts';
import { refuseWindows } from './check.ts';
import { ImportsNote } from './imports-note.ts';

/** Throws `WINDOWS_DAMAGED`, and the codes of the disk. */
export async function openWindows(home: string): Promise<Database & { readonly note: ImportsNote }> {
  const { windows, windowImports } = homePaths(home);
  // Only the whole checksum shows a changed count, so no vote may come before it.
  const database = await Database.open(windows, { checkFirstBytes: Number.POSITIVE_INFINITY }).catch((error: unknown) =>
    refuseWindows(windows, error),
  );
  return Object.assign(database, { note: new ImportsNote(windowImports) });
}
