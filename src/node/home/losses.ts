/** The file `lost-parts.json` names the parts of which a home has lost data. It travels with each copy, until the operator accepts the loss. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { contentOf, jsonFileOf } from '../features/policies/json-files.ts';
import { isBackup } from './backup-list.ts';
import { HANDED_PARTS, usedParts } from './manifest.ts';
import { carriersOf, type HomePart, type PartSettings } from './part.ts';
import { memberIn } from './previous-home.ts';

export interface Loss {
  readonly part: string;
  /** The key of the home whose part could not be read, or was never copied. Absent if only the data after a copy is lost. */
  readonly unreadKey?: string | undefined;
  /** See `HomePart.isBlindIn`. */
  readonly isBlind?: boolean;
}

/** If the file is damaged, every part may have a loss. */
export function lossesOf(home: string): Loss[] {
  const path = homePaths(home).losses;
  if (!existsSync(path)) return [];
  return (
    contentOf<Loss[]>(readFileSync(path)) ??
    HANDED_PARTS.map(({ name, isBlindIn }) => ({ part: name, unreadKey: '', isBlind: isBlindIn !== undefined }))
  );
}

export function noteLosses(home: string, losses: readonly Loss[]): void {
  const path = homePaths(home).losses;
  const distinct = new Map(losses.map((loss) => [JSON.stringify(loss), loss]));
  if (distinct.size > 0) replaceFile(path, jsonFileOf([...distinct.values()]));
  else if (existsSync(path)) rmSync(path);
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

/** One warning for each part in use. */
export function lossWarnings(losses: readonly Loss[], settings: PartSettings): string[] {
  return usedParts(settings).flatMap(({ name, loss }) => {
    const own = losses.filter(({ part }) => part === name);
    if (own.length === 0) return [];
    const lack = own.some(({ unreadKey }) => unreadKey !== undefined)
      ? `The part ${name} was not copied, so data of any age may be missing. A backup that has it can fill it in: pq keys hand-over --lost --from BACKUP.`
      : `The part ${name} lacks the data that came after its copy was made.`;
    const end = `When nothing more can be restored, stop the validator, and run pq keys hand-over --accept-loss ${name}.`;
    return [lack, loss ?? [], end].flat().join(' ');
  });
}
