/** Carries a node's policies and the log of its opinions to a backup, or to another home of the same member. */

import { existsSync } from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../../../agent/budget.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { previousHomeOf } from '../../home/previous-home.ts';
import type { Log } from '../../log.ts';

/** The folder of a backup. It is outside `data/`, which a backup does not have. */
export const BACKUP_POLICIES = 'policies';

/** Returns false if there is nothing to copy. The node of `from` may run. */
async function copyPolicies(from: string, to: string): Promise<boolean> {
  if (!existsSync(from)) return false;
  await cp(from, to, { recursive: true, filter: (path) => !path.endsWith('unfinished') && existsSync(path) });
  return true;
}

/** Copies the policies of a home, or of a backup that has never run, as a backup has them. Returns false if there are none. */
export async function carryPolicies(home: string, to: string): Promise<boolean> {
  const target = join(to, BACKUP_POLICIES);
  return (await copyPolicies(homePaths(home).policies, target)) || copyPolicies(join(home, BACKUP_POLICIES), target);
}

/** Before a start: takes over the policies of the backup that the home was made from, and those of the home with the previous keys. */
export async function adoptPolicies(home: string, log: Log): Promise<void> {
  const { policies } = homePaths(home);
  try {
    if (!existsSync(policies)) {
      const unfinished = `${policies}.new`;
      await rm(unfinished, { recursive: true, force: true });
      if (await copyPolicies(join(home, BACKUP_POLICIES), unfinished)) await rename(unfinished, policies);
    }
    const previous = await previousHomeOf(home);
    if (previous !== undefined) await copyPolicies(homePaths(previous).policies, policies);
  } catch (error) {
    const message = `The reasons of earlier votes could not be copied to ${policies}. ${errorText(error)}`;
    log({ level: 'warn', code: 'REASONS_NOT_KEPT', message });
  }
}
