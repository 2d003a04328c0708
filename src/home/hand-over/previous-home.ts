/** The file `previous-home.json` names the homes whose data a home with new keys still waits for. They are known by their keys. */

import { existsSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import { decodeText } from '../../common/text.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { isDraft, replaceFile, syncFolder } from '../../disk/replace-file.ts';
import { keyName } from '../../member/review/finding-log.ts';
import type { PreviousHome } from '../../member/stored/part.ts';
import { notedMembers } from '../../node/known-network.ts';
import { DirectoryLock } from '../../store/directory-lock.ts';
import { isRevoked } from '../../store/signed-record.ts';
import { backupListOf, isBackup } from '../backup-list.ts';

const FORMAT = 1;
/** Folders beside a home among which its previous one is looked for. */
const MAX_SIBLINGS = 1000;

/** Newest first. There are several if a home got new keys during its own hand-over. Throws `HAND_OVER_FILE`. */
export function previousHomesOf(home: string): PreviousHome[] {
  const path = homePaths(home).previousHome;
  if (!existsSync(path)) return [];
  const { format, earlier = [], ...newest } = jsonIn(path) ?? {};
  const all = [newest, earlier].flat() as (PreviousHome | null)[];
  if (format === FORMAT && all.every(isPreviousHome)) return all;
  const message = `${path} is damaged, so this home may lack data of the previous one. Name that with pq keys hand-over --from FOLDER. Only if it is gone, give --lost, which then reads nothing.`;
  throw new PqError('HAND_OVER_FILE', message, { path });
}

function isPreviousHome(value: PreviousHome | null): value is PreviousHome {
  const { home, key, done = [], tokens = [] } = value ?? {};
  return typeof home === 'string' && typeof key === 'string' && Array.isArray(done) && Array.isArray(tokens);
}

/** An empty list deletes the file. */
export function notePreviousHomes(home: string, [newest, ...earlier]: readonly PreviousHome[]): void {
  const path = homePaths(home).previousHome;
  if (newest !== undefined)
    return replaceFile(path, `${JSON.stringify({ format: FORMAT, ...newest, earlier }, null, 2)}\n`);
  if (!existsSync(path)) return;
  rmSync(path);
  syncFolder(home);
}

/** True while a previous home may be the only one with the newest history. */
export function needsHistory({ owesHistory = false, isLost = false }: PreviousHome): boolean {
  return owesHistory && !isLost;
}

/** The previous homes of `from`, as a copy at `to` must name them. */
export function previousHomesFor(from: string, to: string): PreviousHome[] {
  return previousHomesOf(from).map((each) => ({ ...each, home: relative(to, resolve(from, each.home)) }));
}

/** The member and the key of a home or a backup; undefined for any other folder. */
export function memberIn(folder: string): { readonly name: unknown; readonly key: string } | undefined {
  const { name, publicKey } = jsonIn(homePaths(folder).entry) ?? {};
  return typeof publicKey === 'string' ? { name, key: keyName(publicKey) } : undefined;
}

/** True if the newest committee that the validator of a folder knew has this key. */
export function knowsAsMember(folder: string, key: string | undefined): boolean {
  return notedMembers(folder)?.some(({ publicKey }) => keyName(publicKey) === key) === true;
}

/** True if the member of a folder is a quorum by itself in the newest committee that its validator knew. */
export function knowsAsQuorum(folder: string): boolean {
  const own = memberIn(folder)?.name;
  return notedMembers(folder)?.some(({ name, isQuorum }) => name === own && isQuorum === true) === true;
}

/** False for a home that only follows, and for its backups. */
export function signsIn(folder: string): boolean {
  const { record, neverSigned, log } = homePaths(folder);
  return (
    backupListOf(folder)?.signs ??
    (existsSync(neverSigned) || (existsSync(record) && existsSync(log) && !isRevoked(record)))
  );
}

/** Says why a folder cannot hand over the data of a previous home. Undefined if it can. */
export function unfitnessOf(folder: string, { key, signs, isLost, madeMs = 0 }: PreviousHome): string | undefined {
  if (memberIn(folder)?.key !== key) return 'does not have the previous keys';
  if (isBackup(folder) && (backupListOf(folder)?.madeMs ?? 0) < madeMs && !isRetired(folder))
    return 'has nothing newer than the new home';
  if (isBackup(folder) && !isRetired(folder)) return isLost ? undefined : 'was not made with pq backup --last';
  return signs && !signsIn(folder) && !isRevoked(homePaths(folder).record) ? 'is only a restored copy' : undefined;
}

/** The noted folder if it fits, or else those beside the home. A home counts before its last backup. */
export function findPrevious(home: string, previous: PreviousHome): string[] {
  const fits = (folder: string): boolean =>
    unfitnessOf(folder, previous) === undefined && realpathSync(folder) !== realpathSync(home);
  const noted = resolve(home, previous.home);
  if (fits(noted)) return [noted];
  if (previous.isLost) return [];
  const found = [
    ...new Set(
      siblingsOf(home)
        .filter(fits)
        .map((folder) => realpathSync(folder)),
    ),
  ];
  const homes = found.filter((folder) => !isBackup(folder));
  return homes.length > 0 ? homes : found;
}

/** The homes and last backups beside a home that have the previous keys, and that a hand-over does not read. */
export function unreadSiblings(home: string, previous: PreviousHome): string[] {
  const read = findPrevious(home, previous).map((folder) => realpathSync(folder));
  const same = siblingsOf(home).filter((each) => memberIn(each)?.key === previous.key);
  const others = same.filter((each) => !read.includes(realpathSync(each)));
  return others.filter((each) => !isOrdinaryBackup(each));
}

/** False in doubt: a home that has lost its data/ looks like a backup without a list. */
function isOrdinaryBackup(folder: string): boolean {
  try {
    return backupListOf(folder)?.isLast === false;
  } catch {
    return false;
  }
}

function siblingsOf(home: string): string[] {
  return [...new Set([resolve(home), realpathSync(home)].map(dirname))].flatMap(foldersIn);
}

function foldersIn(parent: string): string[] {
  try {
    const entries = readdirSync(parent, { withFileTypes: true }).filter(
      (each) => !each.isFile() && !isDraft(each.name),
    );
    return entries.slice(0, MAX_SIBLINGS).map(({ name }) => join(parent, name));
  } catch {
    // A service may not be allowed to list it. The operator is then asked to name the folder.
    return [];
  }
}

/** Keeps the validator of a folder from starting, until the result is called. Throws `STORE_LOCKED` if it runs. */
export function holdStopped(folder: string): () => void {
  if (isBackup(folder)) return () => undefined;
  try {
    const lock = DirectoryLock.acquire(homePaths(folder).data);
    return () => lock.release();
  } catch (error) {
    // Under systemd, every other home is read-only.
    if ((error as NodeJS.ErrnoException).code !== 'EROFS' || existsSync(homePaths(folder).lock)) throw error;
    return () => undefined;
  }
}

/** Makes sure that the validator of a home gets no further data. */
export function retire(home: string): void {
  replaceFile(homePaths(home).retired, 'A home with new keys has the data of this one: see docs/members.md.\n');
}

/** True for a home that no longer starts, and for its last backup. */
export function isRetired(folder: string): boolean {
  return backupListOf(folder)?.isLast ?? existsSync(homePaths(folder).retired);
}

/** Throws `HOME_RETIRED`. */
export function refuseRetired(home: string): void {
  const path = homePaths(home).retired;
  if (!existsSync(path)) return;
  const ifNeeded =
    notedMembers(home)?.length === 1
      ? ` If the new home lacks the history, which only this one has, delete ${path}. Then run both homes without clients until the new one has caught up. Give this one --peers NEW_ADDRESS, and change nothing in it: such changes would be lost.`
      : ` If the new home cannot catch up because only this one has the newest history, stop the new validator, and delete only ${path}. Run this home until another member has caught up. Keep clients away from it, and change nothing in it: such changes would be lost. Then stop it for good, and start the new one.`;
  const message = `${home} has handed its data to a home with new keys: use that one. If the members never agreed to those keys, delete that home, the last backup and ${path}.${ifNeeded}`;
  throw new PqError('HOME_RETIRED', message, { path });
}

/** Undefined if the file cannot be read. */
export function jsonIn(path: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return parseJson(decodeText(readFileSync(path), path)) as Readonly<Record<string, unknown>>;
  } catch {
    return undefined;
  }
}
