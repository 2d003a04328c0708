/** The file `backup.json` lists the parts of a backup, with the checksum of each file. */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { PqError } from '../common/errors.ts';
import { checksumOf } from '../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../disk/home-layout.ts';
import { isDraft, replaceFile } from '../disk/replace-file.ts';
import { contentOf, jsonFileOf } from '../store/json-file.ts';
import { isReadable } from './file-checks.ts';

/** An operator may edit these in the copy of a backup. */
const EDITABLE: readonly string[] = [HOME_LAYOUT.config, HOME_LAYOUT.approvals, HOME_LAYOUT.clients, HOME_LAYOUT.entry];
const MAX_NAMED_FILES = 10;

const UNLISTED_BACKUP =
  'It has no list of its parts, so nobody can tell whether it is whole. Backups of release 0.2.0 and earlier lack findings, imported history, and the reported records of forests and shared models: import and report them again.';

export interface BackupList {
  readonly madeMs: number;
  /** True if the validator has stopped for good. */
  readonly isLast: boolean;
  /** False if its home only followed, and so may have been an old copy. */
  readonly signs: boolean;
  /** For each part, the SHA-256 of each file. */
  readonly parts: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** The parts that the operator did not want. */
  readonly leftOut: readonly string[];
  /** The parts that could not be read, each with the cause. */
  readonly unread: Readonly<Record<string, string>>;
  /** Messages about damage that the archive had when it was copied. */
  readonly archiveDamage?: readonly string[];
}

export interface CheckedBackup {
  /** Undefined for a backup of release 0.2.0 or earlier, and if the list is damaged. */
  readonly list?: BackupList;
  /** Files that are missing or changed, each with its part. */
  readonly damaged: readonly (readonly [file: string, part: string])[];
  /** Files of the operator that have changed since. */
  readonly edited: readonly string[];
}

/** True for a backup, and for a home that has lost its `data/`. */
export function isBackup(folder: string): boolean {
  const { index, log, neverSigned, record } = homePaths(folder);
  return ![index, log, neverSigned, record].some((path) => existsSync(path));
}

export function writeBackupList(folder: string, list: BackupList): void {
  replaceFile(homePaths(folder).backupList, jsonFileOf(list));
}

/** Undefined if the folder is no backup with a readable list. */
export function backupListOf(folder: string): BackupList | undefined {
  const { backupList } = homePaths(folder);
  return isBackup(folder) && existsSync(backupList) ? contentOf<BackupList>(readFileSync(backupList)) : undefined;
}

/** Reads every file of a backup. */
export function checkBackup(folder: string): CheckedBackup {
  const list = backupListOf(folder);
  if (list === undefined) {
    const isListed = (name: string): boolean => name === HOME_LAYOUT.backupList || name.endsWith('.values');
    const needsList = isDraft(resolve(folder)) || readdirSync(folder).some(isListed);
    return { damaged: needsList ? [[HOME_LAYOUT.backupList, '']] : [], edited: [] };
  }
  const changed = Object.entries(list.parts).flatMap(([part, files]) =>
    Object.entries(files).flatMap(([file, sum]) =>
      // The operator is told to delete that note.
      file === HOME_LAYOUT.unmovedSettings || checksumOf(join(folder, file)) === sum ? [] : [[file, part] as const],
    ),
  );
  const edited = changed.map(([file]) => file).filter((file) => EDITABLE.includes(file) && isReadable(folder, file));
  return { list, damaged: changed.filter(([file]) => !edited.includes(file)), edited };
}

/** Throws `BACKUP_DAMAGED`. */
export function requireWhole(folder: string, { damaged }: CheckedBackup = checkBackup(folder)): void {
  if (damaged.length === 0) return;
  const files = damaged.slice(0, MAX_NAMED_FILES).map(([file]) => file);
  const named = `${files.join(', ')}${damaged.length > files.length ? ' and more' : ''}`;
  const message = `The backup ${folder} is incomplete or damaged, or a later release made it. Missing or changed: ${named}. Use another backup. If there is none, pq keys rotate --skip-damaged takes the other files.`;
  throw new PqError('BACKUP_DAMAGED', message, { folder, files });
}

/** Warnings about a backup that can be used. */
export function doubtsAbout({ list, edited, damaged }: CheckedBackup): string[] {
  if (list === undefined) return damaged.length === 0 ? [UNLISTED_BACKUP] : [];
  return edited.map(
    (file) => `Its ${file} has changed since it was made. Unless you have edited it, use another backup.`,
  );
}
