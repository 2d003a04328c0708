/** The checks of `pq doctor` on a backup, and on the hand-over to a home with new keys. */

import { existsSync } from 'node:fs';
import { isPqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { checkBackup, doubtsAbout, isBackup, requireWhole } from '../../home/backup-list.ts';
import { checkHome } from '../../home/check-home.ts';
import { awaitedParts, HAND_OVER_ADVICE } from '../../home/hand-over/hand-over.ts';
import { LONE_MOVE_STEPS, QUORUM_MOVE_ADVICE } from '../../home/hand-over/lone-move.ts';
import { findPrevious, needsHistory, previousHomesOf, refuseRetired } from '../../home/hand-over/previous-home.ts';
import { unmovedFiles, unmovedText, unmovedWarning } from '../../home/hand-over/unmoved-settings.ts';
import { lossesOf, lossWarnings } from '../../home/losses.ts';
import { notedMembers } from '../../node/known-network.ts';
import type { Settings } from '../../validator/settings.ts';
import type { CheckResult } from '../commands/operator/doctor.ts';

/** True for a backup that can be checked by its list alone. */
export function isListedBackup(folder: string): boolean {
  return isBackup(folder) && existsSync(homePaths(folder).backupList);
}

export async function examineTransfer(home: string, settings: Settings): Promise<CheckResult[]> {
  const about = isBackup(home) ? 'backup' : 'hand-over';
  try {
    if (isBackup(home)) return await examineBackup(home);
    // The check of the files names the deleted ones.
    const uncopied = lossesOf(home).filter(({ deleted }) => deleted === undefined);
    const losses = lossWarnings(uncopied, settings).map(
      (mend): CheckResult => ({ about: 'lost data', mend, isWarning: true }),
    );
    return [...examineHandOver(home, settings), ...examineSettings(home), ...losses];
  } catch (error) {
    if (!isPqError(error)) throw error;
    return [{ about, mend: error.message }];
  }
}

async function examineBackup(folder: string): Promise<CheckResult[]> {
  const checked = checkBackup(folder);
  requireWhole(folder, checked);
  const { parts = {}, unread = {}, leftOut = [], archiveDamage = [] } = checked.list ?? {};
  const doubts = [...doubtsAbout(checked), ...leftOut.map((part) => `It was made without the ${part}.`)];
  if (awaitedParts(folder, {}).length > 0)
    doubts.push('It was made during a hand-over, so it needs the previous home too.');
  const lost = new Set(
    lossesOf(folder).flatMap(({ part, unreadKey }) => (part in unread || unreadKey === undefined ? [] : part)),
  );
  for (const part of lost) doubts.push(`Its home had lost data of the part ${part}.`);
  // A file that was damaged before the copy has a valid checksum.
  const problems = [
    ...(checked.list === undefined ? [] : await checkHome(folder)),
    ...archiveDamage.map((message) => ({ part: 'archive', message })),
  ];
  const isDoubted = (part: string): boolean =>
    lost.has(part) ||
    problems.some((problem) => problem.part === part) ||
    checked.edited.some((file) => file in parts[part]!);
  return [
    ...problems.map(({ part, message }) => ({
      about: `backup of ${part}`,
      mend: `keep an earlier backup, and repair the home. ${message}`,
    })),
    ...Object.keys(parts)
      .filter((part) => !(part in unread) && !isDoubted(part))
      .map((part) => ({ about: `backup of ${part}`, mend: null })),
    ...Object.entries(unread).map(([part, cause]) => ({ about: `backup of ${part}`, mend: `it is missing. ${cause}` })),
    ...doubts.map((mend): CheckResult => ({ about: 'backup', mend, isWarning: true })),
  ];
}

/** Names the changes of the previous home's settings: those that a start has noted, and those that the next start will note. */
function examineSettings(home: string): CheckResult[] {
  const unnoted = previousHomesOf(home).flatMap((previous) =>
    findPrevious(home, previous).flatMap((folder) => {
      const files = unmovedFiles(home, previous, folder);
      return files.length > 0 ? unmovedText(home, folder, files) : [];
    }),
  );
  return [unmovedWarning(home) ?? [], unnoted].flat().map((mend) => ({ about: 'settings', mend, isWarning: true }));
}

function examineHandOver(home: string, settings: Settings): CheckResult[] {
  refuseRetired(home);
  const parts = awaitedParts(home, settings);
  if (parts.length === 0) return [];
  const lack = `this home may lack the newest data of its previous one: ${parts.join(', ')}.`;
  const { isLost, owesHistory } = previousHomesOf(home)[0]!;
  const isAlone = notedMembers(home)?.length === 1 && !isLost && owesHistory !== false;
  if (isAlone) return [{ about: 'hand-over', mend: `${lack} ${LONE_MOVE_STEPS} Then: ${HAND_OVER_ADVICE}` }];
  if (previousHomesOf(home).some(needsHistory) && !existsSync(homePaths(home).neverSigned))
    return [{ about: 'hand-over', mend: `${lack} ${QUORUM_MOVE_ADVICE}` }];
  const isFound = previousHomesOf(home).every((each) => each.isLost || findPrevious(home, each).length === 1);
  if (isFound && existsSync(homePaths(home).neverSigned))
    return [
      { about: 'hand-over', mend: `${lack} Stop the previous validator before the first start.`, isWarning: true },
    ];
  return [{ about: 'hand-over', mend: `${lack} ${HAND_OVER_ADVICE}` }];
}
