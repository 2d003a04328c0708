import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths, LABELS_FILE } from '../../disk/home-layout.ts';
import { ArchiveDirectory } from '../../store/archive-disk.ts';
import { openStoreToRead } from '../../store/read-only.ts';
import type { Depth } from '../stored/damage.ts';
import { countDamagedLines, headIn, isIndexedFile } from './label-book.ts';

export async function checkLabels(home: string, depth: Depth): Promise<string[]> {
  if (depth === 'start') return [];
  const { data, labels } = homePaths(home);
  const file = join(labels, LABELS_FILE);
  // A backup has no store, and a damaged store has a check of its own.
  const head = await openStoreToRead(data, { isShared: true })
    .then(({ store, close }) => Promise.resolve(store).then(headIn).finally(close))
    .catch(() => undefined);
  const advice =
    'Stop the validator, and copy the file back from a backup, or delete its bad lines. Then report the missing labels again.';
  if (!existsSync(file)) return head?.bytes ? [`${file} is missing. ${advice}`] : [];
  using disk = new ArchiveDirectory(labels);
  if (countDamagedLines(disk) > 0) return [`${file} has lines that cannot be read. ${advice}`];
  return head && !isIndexedFile(disk, head)
    ? [`${file} has changed since the validator wrote it. If you did not change it: ${advice}`]
    : [];
}
