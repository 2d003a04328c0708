/** The file `lost-parts.json` names the parts of which a home has lost data. It travels with each copy, until the operator accepts the loss. */
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths } from '../disk/home-layout.ts';
import { Inventory } from '../disk/inventory.ts';
import { replaceFile } from '../disk/replace-file.ts';
import { carriersOf, type HomePart, type PartSettings } from '../member/stored/part.ts';
import { contentOf, jsonFileOf } from '../store/json-file.ts';
import { isBackup } from './backup-list.ts';
import { deletionsIn } from './deleted-files.ts';
import { memberIn } from './hand-over/previous-home.ts';
import { HANDED_PARTS, usedParts } from './manifest.ts';

const MAX_NAMED_DELETIONS = 3;

export interface Loss {
  readonly part: string;
  /** The key of the home whose part could not be read, or was never copied. Absent if only the data after a copy is lost. */
  readonly unreadKey?: string | undefined;
  /** See `HomePart.isBlindIn`. */
  readonly isBlind?: boolean;
  /** Names the files, if somebody has deleted them. */
  readonly deleted?: string;
  /** True once a backup has supplied those of the deleted files that it has. */
  readonly isFilled?: boolean;
}

/** If the file is damaged, every part may have a loss. */
export function lossesOf(home: string): Loss[] {
  const path = [homePaths(home).lossesInData, homePaths(home).losses].find((each) => existsSync(each));
  if (path === undefined) return [];
  return (
    // Release 0.3.0 noted rotated files of the audit log too.
    contentOf<Loss[]>(readFileSync(path))?.filter(({ part, deleted }) => part !== 'audit' || deleted === undefined) ??
    HANDED_PARTS.map(({ name, isBlindIn }) => ({ part: name, unreadKey: '', isBlind: isBlindIn !== undefined }))
  );
}

/** Also has the files that were deleted since the last start. */
export function allLossesOf(home: string): Loss[] {
  return [...lossesOf(home), ...deletionsIn(home)];
}

export function noteLosses(home: string, losses: readonly Loss[]): void {
  const { losses: path, lossesInData } = homePaths(home);
  const distinct = [...new Map(losses.map((loss) => [JSON.stringify(loss), loss])).values()];
  if (existsSync(lossesInData)) replaceFile(lossesInData, jsonFileOf(distinct));
  else if (distinct.length > 0) replaceFile(path, jsonFileOf(distinct));
  else if (existsSync(path)) rmSync(path);
}

/** Notes the losses of an empty `data/` inside it. If its volume was only not mounted, the note goes when the data comes back. */
export function noteEmptyData(home: string): void {
  const losses = unnotedLossesOf(home);
  if (losses.length === 0) return;
  mkdirSync(homePaths(home).data, { recursive: true, mode: 0o700 });
  replaceFile(homePaths(home).lossesInData, jsonFileOf([...lossesOf(home), ...losses]));
}

/** The losses of a home whose store this process has opened. */
export class LossList {
  readonly #home: string;
  #all: readonly Loss[];

  constructor(home: string) {
    this.#home = home;
    this.#all = lossesOf(home);
  }

  get all(): readonly Loss[] {
    return this.#all;
  }

  /** Throws the errors of the disk. */
  replace(losses: readonly Loss[]): void {
    noteLosses(this.#home, losses);
    this.#all = losses;
  }

  /** Call it before files are made again, which would hide that they were deleted. Throws the errors of the disk. */
  addDeletions(): void {
    const inventory = new Inventory(this.#home);
    const files = inventory.deleted();
    if (files.length > 0) this.replace([...this.#all, ...deletionsIn(this.#home, files)]);
    for (const file of files) inventory.remove(join(this.#home, file));
  }
}

/** The loss of all data of a part. `copy` has what is left of the home with this key. */
export function wholeLoss({ name, isBlindIn }: HomePart, copy: string, unreadKey = ''): Loss {
  return { part: name, unreadKey, isBlind: isBlindIn?.(copy) === true };
}

/** The losses of a copy that release 0.2.0 has made of the home with this key. */
export function lossesOfOldCopy(copy: string, key: string | undefined): Loss[] {
  const isGiven = (part: HomePart): boolean =>
    carriersOf(part).some(({ given }) => given && existsSync(join(copy, given)));
  return HANDED_PARTS.filter((part) => part.needsListedBackup && !isGiven(part)).map((part) =>
    wholeLoss(part, copy, key),
  );
}

/** A backup of release 0.2.0 lacks some parts, and does not say so. So does a home that has lost its `data/`. */
export function unnotedLossesOf(folder: string): Loss[] {
  const { backupList, entry } = homePaths(folder);
  const isUnlisted = isBackup(folder) && existsSync(entry) && !existsSync(backupList);
  return isUnlisted ? lossesOfOldCopy(folder, memberIn(folder)?.key) : [];
}

/** Undefined if no files of the part were deleted. */
export function deletionWarning({ name, what, loss }: HomePart, losses: readonly Loss[]): string | undefined {
  const own = losses.filter(({ part, deleted }) => part === name && deleted !== undefined);
  if (own.length === 0) return undefined;
  const files = own.slice(-MAX_NAMED_DELETIONS).map(({ deleted }) => deleted);
  return [
    `Files of the part ${name} (${what}) were deleted: ${files.join('; ')}.`,
    own.every(({ isFilled }) => isFilled)
      ? 'A backup has supplied what it had. Data that came after it may still be missing.'
      : 'If you have a backup of the home that lost them, stop the validator, and run pq keys hand-over --from BACKUP.',
    ...(loss !== undefined && own.some(({ isBlind }) => isBlind) ? [loss] : []),
    acceptanceOf(name),
  ].join(' ');
}

function acceptanceOf(part: string): string {
  return `When nothing more can be restored, stop the validator, and run pq keys hand-over --accept-loss ${part}.`;
}

/** The warnings for the parts in use. */
export function lossWarnings(losses: readonly Loss[], settings: PartSettings): string[] {
  return usedParts(settings).flatMap((used) => {
    const { name, loss } = used;
    const deletion = deletionWarning(used, losses) ?? [];
    const own = losses.filter(({ part, deleted }) => part === name && deleted === undefined);
    if (own.length === 0) return deletion;
    const lack = own.some(({ unreadKey }) => unreadKey !== undefined)
      ? `The part ${name} was not copied, so data of any age may be missing. A backup that has it can fill it in: pq keys hand-over --lost --from BACKUP.`
      : `The part ${name} lacks the data that came after its copy was made.`;
    return [[lack, loss ?? [], acceptanceOf(name)].flat().join(' '), deletion].flat();
  });
}
