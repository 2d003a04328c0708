/** The database of a home's windows. It is apart from the store, so that its writes never delay a block. */

import { homePaths } from '../../../disk/home-layout.ts';
import { isPqError, PqError } from '../../../errors.ts';
import { Database } from '../../../store/database.ts';

/** Throws `WINDOWS_DAMAGED`, and the codes of the disk. */
export function openWindows(home: string): Promise<Database> {
  const { windows } = homePaths(home);
  return Database.open(windows).catch((error: unknown) => {
    if (!isPqError(error, 'STORE_CORRUPT')) throw error;
    const message = `${windows} is damaged. Stop the validator, delete only that folder, start it, and import your history again.`;
    throw new PqError('WINDOWS_DAMAGED', message, { path: windows }, error);
  });
}
