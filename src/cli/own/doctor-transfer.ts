/** The checks of `pq doctor` on a backup, and on the hand-over to a home with new keys. */
import { existsSync } from 'node:fs';
import { homePaths } from '../../disk/home-layout.ts';
import { isPqError } from '../../errors.ts';
import type { Settings } from '../../library/settings.ts';
import { checkBackup, doubtsAbout, isBackup, requireWhole } from '../../node/home/backup-list.ts';
import { awaitedParts, HAND_OVER_ADVICE } from '../../node/home/hand-over.ts';
import { findPrevious, previousHomesOf, refuseRetired } from '../../node/home/previous-home.ts';
import type { Finding } from './doctor.ts';

/** True for a backup that can be checked by its list alone. */
export function isListedBackup(folder: string): boolean {
  return isBackup(folder) && existsSync(homePaths(folder).backupList);
}

export function examineTransfer(home: string, settings: Settings): Finding[] {
  const about = isBackup(home) ? 'backup' : 'hand-over';
  try {
    return isBackup(home) ? examineBackup(home) : examineHandOver(home, settings);
  } catch (error) {
    if (!isPqError(error)) throw error;
    return [{ about, mend: error.message }];
  }
}

function examineBackup(folder: string): Finding[] {
  const checked = checkBackup(folder);
  requireWhole(folder, checked);
  const { parts = {}, unread = {}, leftOut = [] } = checked.list ?? {};
  const doubts = [...doubtsAbout(checked), ...leftOut.map((part) => `It was made without the ${part}.`)];
  if (awaitedParts(folder, {}).length > 0)
    doubts.push('It was made during a hand-over, so it needs the previous home too.');
  return [
    ...Object.keys(parts)
      .filter((part) => !(part in unread))
      .map((part) => ({ about: `backup of ${part}`, mend: null })),
    ...Object.entries(unread).map(([part, cause]) => ({ about: `backup of ${part}`, mend: `it is missing. ${cause}` })),
    ...doubts.map((mend): Finding => ({ about: 'backup', mend, isWarning: true })),
  ];
}

function examineHandOver(home: string, settings: Settings): Finding[] {
  refuseRetired(home);
  const parts = awaitedParts(home, settings);
  if (parts.length === 0) return [];
  const lack = `this home may lack the newest data of its previous one: ${parts.join(', ')}.`;
  const isFound = previousHomesOf(home).every((each) => each.isLost || findPrevious(home, each).length === 1);
  if (isFound && existsSync(homePaths(home).neverSigned))
    return [
      { about: 'hand-over', mend: `${lack} Stop the previous validator before the first start.`, isWarning: true },
    ];
  return [{ about: 'hand-over', mend: `${lack} ${HAND_OVER_ADVICE}` }];
}
