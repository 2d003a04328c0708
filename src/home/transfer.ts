/** Copies the parts of a home into a backup, or into a home with new keys. `hand-over.ts` later adds what came after the copy. */

import { existsSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { isPqError } from '../common/errors.ts';
import { checksumOf, filesIn, makeFolder, removeDrafts } from '../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../disk/home-layout.ts';
import { carriersOf, type PreviousHome } from '../member/stored/part.ts';
import { storeCheckOf } from '../member/stored/stored-values.ts';
import { type BackupList, backupListOf, isBackup, requireWhole, writeBackupList } from './backup-list.ts';
import { admitNobody, tokensOf } from './carried-clients.ts';
import { watchFiles } from './deleted-files.ts';
import {
  holdStopped,
  memberIn,
  notePreviousHomes,
  previousHomesFor,
  retire,
  signsIn,
} from './hand-over/previous-home.ts';
import { allLossesOf, noteEmptyData, noteLosses, unnotedLossesOf, wholeLoss } from './losses.ts';
import { HANDED_PARTS, HOME_PARTS, partOfFile } from './manifest.ts';

/** A draft without a write for so long belongs to no running backup. Milliseconds. */
const ABANDONED_MS = 60 * 60_000;

/** The parts that could not be read, each with the cause. */
type Unread = BackupList['unread'];

export interface Backing {
  readonly leftOut?: readonly string[];
  /** True: the validator must have stopped, and never starts again. */
  readonly isLast?: boolean;
  readonly nowMs: number;
  readonly archiveDamage?: readonly string[];
  /** Adds the operator's files. */
  readonly complete?: (draft: string) => Promise<void>;
}

/** Makes a backup, also while the validator runs. Throws `STORE_LOCKED`, `BACKUP_DAMAGED`, and the errors of the disk. */
export async function backUp(
  home: string,
  out: string,
  { leftOut = [], isLast = false, nowMs, archiveDamage = [], complete }: Backing,
): Promise<BackupList> {
  if (isBackup(home)) requireWhole(home);
  removeDrafts(dirname(resolve(out)), (draft) => isAbandoned(draft, nowMs));
  const earlier = backupListOf(home);
  const isRetiring = isLast && !isBackup(home);
  const release = isRetiring ? holdStopped(home) : undefined;
  try {
    return await makeFolder(out, async (draft) => {
      const unread = await copyParts(home, draft, 'backup', leftOut);
      notePreviousHomes(draft, previousHomesFor(home, out));
      await complete?.(draft);
      const parts: Record<string, Record<string, string>> = {};
      for (const file of filesIn(draft)) {
        const name = partOfFile(file)?.name ?? 'settings';
        parts[name] ??= {};
        parts[name][file] = checksumOf(join(draft, file));
      }
      const list = {
        madeMs: earlier?.madeMs ?? nowMs,
        isLast: isRetiring,
        signs: signsIn(home),
        parts,
        leftOut,
        unread,
        archiveDamage: leftOut.includes('archive') ? [] : (earlier?.archiveDamage ?? archiveDamage),
      };
      writeBackupList(draft, list);
      if (isRetiring) retire(home);
      return list;
    });
  } finally {
    release?.();
  }
}

/** True for the leftover of an interrupted backup. Copies keep the `mtime` of their originals, so `ctime` tells the last write. */
function isAbandoned(draft: string, nowMs: number): boolean {
  if (!existsSync(homePaths(draft).keystore)) return false;
  const names = readdirSync(draft, { recursive: true, encoding: 'utf8' });
  return names.every((name) => lstatSync(join(draft, name)).ctimeMs < nowMs - ABANDONED_MS);
}

/** Call it before a start makes `data/`, because the folder may be the copy of a backup. Throws `BACKUP_DAMAGED`. */
export function checkRestored(home: string): void {
  if (isBackup(home) && existsSync(homePaths(home).backupList)) requireWhole(home);
  noteEmptyData(home);
}

export interface Preparing {
  /** The folder that the draft will become. */
  readonly to: string;
  /** The damaged files of a backup. */
  readonly skipped?: readonly string[];
  /** The files in the old home that its settings name, and the places of their cards. */
  readonly named?: readonly string[];
  /** True if the member has had another home since, whose data is lost then. */
  readonly isOutdated?: boolean;
  /** True if the member's stake is a quorum. */
  readonly isQuorum?: boolean;
  readonly nowMs: number;
}

/** Gives the draft of a home with new keys all that a home or a backup has now, and opens its hand-over. Throws the errors of the disk. */
export async function prepareNewHome(
  from: string,
  draft: string,
  { to, skipped = [], named = [], isOutdated = false, isQuorum = false, nowMs }: Preparing,
): Promise<Unread> {
  const list = backupListOf(from);
  // These come first: the hand-over of `from` may end during the copy.
  const earlier = previousHomesFor(from, to);
  const failed = await copyParts(from, draft, 'home', [], skipped);
  const handed = HANDED_PARTS.map(({ name }) => name);
  const unread = Object.entries(failed).filter(([name]) => handed.includes(name));
  const files = Object.fromEntries([HOME_LAYOUT.config, ...named].map((file) => [file, checksumOf(join(from, file))]));
  const [clients, copiedConfig] = [checksumOf(homePaths(draft).clients), checksumOf(homePaths(draft).config)];
  const copied = { key: memberIn(from)!.key, clients, tokens: tokensOf(draft), files, copiedConfig };
  const done = unread.length === 0 ? [] : handed.filter((name) => !(name in failed));
  const previous: PreviousHome = isBackup(from)
    ? { home: '.', ...copied, madeMs: list?.madeMs ?? 0, isLost: unread.length === 0, done }
    : {
        home: relative(to, from),
        ...copied,
        madeMs: nowMs,
        signs: signsIn(from),
        isLost: isOutdated,
        ...(isQuorum && { owesHistory: true }),
      };
  notePreviousHomes(draft, [previous, ...earlier]);
  watchFiles(draft);
  return Object.fromEntries(unread);
}

/** The other parts of a damaged home are worth copying. A failure of the disk ends the copy. */
async function copyParts(
  from: string,
  to: string,
  into: 'backup' | 'home',
  leftOut: readonly string[],
  damaged: readonly string[] = [],
): Promise<Unread> {
  const unread: Record<string, string> = { ...backupListOf(from)?.unread };
  const checkStore = storeCheckOf(from);
  for (const part of HOME_PARTS.filter(({ name }) => !leftOut.includes(name))) {
    for (const carrier of carriersOf(part).filter(({ isBackupOnly }) => into === 'backup' || !isBackupOnly)) {
      if (damaged.includes(carrier.given ?? '')) continue;
      try {
        await checkStore(carrier);
        await carrier.copy(from, to);
      } catch (error) {
        if (!isPqError(error) || String(error.data.path).startsWith(join(to, '/'))) throw error;
        if (carrier.given !== undefined) rmSync(join(to, carrier.given), { recursive: true, force: true });
        unread[part.name] = error.message;
      }
    }
  }
  for (const file of damaged) {
    const part = partOfFile(file);
    if (part === undefined || !HANDED_PARTS.includes(part)) continue;
    rmSync(join(to, file), { force: true });
    if (!carriersOf(part).some(({ given, isRebuilt }) => isRebuilt && given === file.split('/')[0]))
      unread[part.name] = `${join(from, file)} is damaged.`;
  }
  if ('clients' in unread) admitNobody(to);
  const losses = HANDED_PARTS.filter(({ name }) => name in unread).map((part) =>
    wholeLoss(part, to, memberIn(from)?.key),
  );
  noteLosses(to, [...allLossesOf(from), ...unnotedLossesOf(from), ...losses]);
  return unread;
}
