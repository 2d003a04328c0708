/** The database of a home's windows. It is apart from the store, so that its writes never delay a block. */

import { existsSync } from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../../../agent/budget.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { isPqError, PqError } from '../../../errors.ts';
import { Database } from '../../../store/database.ts';
import { previousHomeOf } from '../../home/previous-home.ts';
import type { Log } from '../../log.ts';

/** Throws `WINDOWS_DAMAGED`, and the codes of the disk. */
export function openWindows(home: string): Promise<Database> {
  const { windows } = homePaths(home);
  return Database.open(windows).catch((error: unknown) => {
    if (!isPqError(error, 'STORE_CORRUPT')) throw error;
    const message = `${windows} is damaged. Stop the validator, delete only that folder, start it, and import your history again.`;
    throw new PqError('WINDOWS_DAMAGED', message, { path: windows }, error);
  });
}

/** A home with new keys takes over the windows of the previous one, because the archive does not have imported history. */
export async function adoptWindows(home: string, log: Log): Promise<void> {
  const previous = await previousHomeOf(home);
  const [from, to] = [previous && homePaths(previous).windows, homePaths(home).windows];
  if (from === undefined || !existsSync(from) || existsSync(to)) return;
  try {
    // The previous validator must have stopped, and its log is in LMDB after this.
    await (await Database.open(from)).close();
    await rm(`${to}.new`, { recursive: true, force: true });
    for (const part of ['lmdb', 'log']) await cp(join(from, part), join(`${to}.new`, part), { recursive: true });
    await rename(`${to}.new`, to);
  } catch (error) {
    const message = `The windows of the previous home cannot be copied. They are filled from the archive, so import your history again. ${errorText(error)}`;
    log({ level: 'warn', code: 'WINDOWS_NOT_MOVED', message });
  }
}
