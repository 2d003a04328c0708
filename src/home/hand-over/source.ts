/** Chooses the folders that `pq keys hand-over` reads. */
import { relative } from 'node:path';
import { isPqError, UsageError } from '../../common/errors.ts';
import { checksumOf } from '../../disk/folders.ts';
import { homePaths } from '../../disk/home-layout.ts';
import type { PreviousHome } from '../../member/stored/part.ts';
import { isBackup, requireWhole } from '../backup-list.ts';
import { allLossesOf } from '../losses.ts';
import { findPrevious, holdStopped, isRetired, memberIn, previousHomesOf, unfitnessOf } from './previous-home.ts';

export interface HandOverOptions {
  readonly home: string;
  readonly from?: string;
  readonly lost?: boolean;
  readonly acceptLoss?: readonly string[];
}

/** True if `from` is a backup that is good only for the parts that could not be read. */
export function fillsIn(all: readonly PreviousHome[], { home, from, lost }: HandOverOptions): boolean {
  if (from === undefined || !isBackup(from) || (!lost && all.length > 0)) return false;
  const key = memberIn(from)?.key;
  const isNewer = all.some((previous) => unfitnessOf(from, { ...previous, isLost: true }) === undefined);
  return key !== undefined && !isNewer && allLossesOf(home).some(({ unreadKey }) => unreadKey === key);
}

/** If the file that names them is damaged, any other home of the same member counts as the previous one. */
export function awaitedBy({ home, from, lost }: HandOverOptions): PreviousHome[] {
  try {
    return previousHomesOf(home);
  } catch (error) {
    if (!isPqError(error, 'HAND_OVER_FILE') || (from === undefined && !lost)) throw error;
    const own = memberIn(home)!;
    const other = from === undefined ? undefined : memberIn(from);
    const key = other !== undefined && other.name === own.name && other.key !== own.key ? other.key : '';
    // No checksum is this text, so clients that differ stop the hand-over.
    return [{ home: '.', key, clients: checksumOf(homePaths(home).clients) && 'unknown' }];
  }
}

/** Notes the operator's word. Throws `HAND_OVER_SOURCE`, `BACKUP_DAMAGED`, and `STORE_LOCKED` if the old validator runs. */
export function choose(all: readonly PreviousHome[], { home, from, lost = false }: HandOverOptions): void {
  if (from === undefined) {
    const open = lost ? all.filter(({ isLost }) => !isLost) : [];
    const gone = open.filter((previous) => findPrevious(home, previous).length === 0);
    for (const previous of gone.length > 0 ? gone : open) {
      const found = findPrevious(home, previous);
      for (const folder of found) holdStopped(folder)();
      Object.assign(previous, { isLost: true }, found.length === 1 && { home: relative(home, found[0]!) });
    }
    return;
  }
  const previous = all.find(({ key }) => key === memberIn(from)?.key) ?? all[0]!;
  if (memberIn(from) !== undefined && isBackup(from)) requireWhole(from);
  if (lost && isBackup(from) && !isRetired(from)) refuseUnreadHome(home, previous, from);
  Object.assign(previous, { home: relative(home, from), isLost: lost });
  const unfitness = unfitnessOf(from, previous);
  if (unfitness === undefined) return holdStopped(from)();
  const message = `${from} ${unfitness}. Name the old home of ${home}, or a backup of it from pq backup --last. If it is lost, give --lost${lost ? ' without --from' : ''}.`;
  throw new UsageError('HAND_OVER_SOURCE', message, { from });
}

/** A backup ends the hand-over, so the later imports and removals of an old home that is still there would be lost. Throws `HAND_OVER_SOURCE`. */
function refuseUnreadHome(home: string, previous: PreviousHome, backup: string): void {
  const old = findPrevious(home, previous).find((folder) => !isBackup(folder));
  if (old === undefined) return;
  const message = `The old home ${old} is still there, and may have newer data than ${backup}. Give --from ${old}, which names any part that it cannot read. The backup would undo later imports and removals of clients. If you need it all the same, first move the old home out of its parent folder.`;
  throw new UsageError('HAND_OVER_SOURCE', message, { from: backup });
}
