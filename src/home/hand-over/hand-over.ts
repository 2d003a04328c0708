/**
 * This folder is frozen: it serves `pq keys rotate --to`, and the hand-overs that earlier releases have opened. Usually, keys change in place.
 *
 * A hand-over gives a home the data that its previous one got after that command. Each start reads the previous home, if its validator has stopped.
 * The hand-over is complete when that validator has stopped for good: it has made its last backup, or the members have agreed to the new
 * keys and it has not run since it was read. It is then retired, and no longer starts.
 */

import { existsSync, rmSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isPqError } from '../../common/errors.ts';
import { checksumOf } from '../../disk/folders.ts';
import { homePaths } from '../../disk/home-layout.ts';
import {
  type Carrier,
  carriersOf,
  type HomePart,
  type PartSettings,
  type PreviousHome,
} from '../../member/stored/part.ts';
import { storeCheckOf } from '../../member/stored/stored-values.ts';
import { addAddresses, notedMembers } from '../../node/known-network.ts';
import { lineOf, type Problem, problemsOf } from '../../node/problem.ts';
import { backupListOf, isBackup, requireWhole } from '../backup-list.ts';
import { areClientsLinked, tokensOf } from '../carried-clients.ts';
import { unwatchCopies, watchFiles } from '../deleted-files.ts';
import { allLossesOf, type Loss, LossList, lossWarnings } from '../losses.ts';
import { HANDED_PARTS, usedParts } from '../manifest.ts';
import {
  findPrevious,
  holdStopped,
  isRetired,
  knowsAsMember,
  knowsAsQuorum,
  memberIn,
  needsHistory,
  notePreviousHomes,
  previousHomesOf,
  retire,
  signsIn,
} from './previous-home.ts';
import { type HandOverParts, stopsStart, takePart, warnOfPart } from './take-part.ts';
import { SETTINGS_NOT_MOVED, UnmovedSettings } from './unmoved-settings.ts';

export const HAND_OVER_ADVICE =
  'Stop the previous validator, and restart this one. If its home is elsewhere, run pq keys hand-over --from FOLDER. If it is lost or damaged, run pq keys hand-over --lost.';

/** A previous home that this start has read. */
interface Reading {
  readonly previous: PreviousHome;
  readonly folder: string;
  readonly stamp: string;
  readonly taken: readonly string[];
}

/** The parts in use that have yet to come from a previous home. Throws `HAND_OVER_FILE`. */
export function awaitedParts(home: string, settings: PartSettings): string[] {
  const all = previousHomesOf(home);
  return usedParts(settings).flatMap(({ name }) => (all.some((previous) => awaits(previous, name)) ? name : []));
}

function awaits({ isLost, done }: PreviousHome, part: string): boolean {
  return !isLost && !done?.includes(part);
}

/** Changes when the validator of a folder starts, and when its clients change. */
function stampOf(folder: string): string {
  const { entry, members, clients } = homePaths(folder);
  return [entry, members, clients].map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs).join();
}

export class HandOver {
  readonly losses: LossList;
  readonly #parts: HandOverParts;
  readonly #unmoved: UnmovedSettings;
  #previous: PreviousHome[];
  #readings: Reading[] = [];
  /** The parts whose copy in this home could not be taken. */
  readonly #damaged = new Set<string>();
  /** The carriers whose copy this start has taken. */
  readonly #given = new Set<Carrier>();

  /** `previous` is written to the home when {@link takeOver} succeeds. Throws `HAND_OVER_FILE`. */
  constructor(parts: HandOverParts, previous: PreviousHome[] = previousHomesOf(parts.home)) {
    this.#parts = parts;
    this.#previous = previous;
    this.losses = new LossList(parts.home);
    this.#unmoved = new UnmovedSettings(parts.home, parts.log);
  }

  /** True if this home may lack data of a part. */
  lacks(part: string): boolean {
    if (this.losses.all.some((loss) => loss.part === part && loss.isBlind)) return true;
    const isRead = (previous: PreviousHome): boolean =>
      this.#readings.some((each) => each.previous === previous && each.taken.includes(part));
    return this.#damaged.has(part) || this.#previous.some((previous) => awaits(previous, part) && !isRead(previous));
  }

  /** True if a later start may take this part again. */
  isOpen(part: string): boolean {
    return this.#damaged.has(part) || this.#previous.some((previous) => awaits(previous, part));
  }

  get isUnfinished(): boolean {
    return this.#previous.length > 0;
  }

  /** True while a previous home may be the only one with the newest history. The hand-over stays open for so long. */
  get needsHistory(): boolean {
    return this.#previous.some(needsHistory);
  }

  /** The parts in use of which this home may lack data. */
  get missing(): string[] {
    return usedParts(this.#parts.settings).flatMap(({ name }) => (this.lacks(name) ? name : []));
  }

  /** Lasting warnings about lost data and settings. */
  get warnings(): string[] {
    return this.problems.map((problem) => (problem.code === SETTINGS_NOT_MOVED ? lineOf(problem) : problem.message));
  }

  get problems(): Problem[] {
    const unmoved = this.#unmoved.warning;
    const losses = lossWarnings(this.losses.all, this.#parts.settings);
    return [
      ...problemsOf({ code: 'PART_LOST', level: 'warn', about: 'home' }, losses),
      ...problemsOf({ code: SETTINGS_NOT_MOVED, level: 'warn', about: 'home' }, unmoved ? [unmoved] : []),
    ];
  }

  /** The hashes of the tokens that the previous home may have removed. */
  get doubtfulTokens(): string[] {
    if (!this.lacks('clients') || areClientsLinked(this.#parts.home)) return [];
    return this.#previous.flatMap(({ tokens = [] }) => tokens);
  }

  /** True while {@link look} has something to do. */
  get isWatching(): boolean {
    return this.#readings.length > 0;
  }

  /** Call it before anything else reads the home's data. Throws `CLIENTS_DIFFER`, `PRIVACY_FILE`, and the errors of the disk. */
  async takeOver(): Promise<void> {
    const { home, store, settings } = this.#parts;
    this.losses.addDeletions();
    const isMember = this.#previous.length > 0 && knowsAsMember(home, memberIn(home)?.key);
    // A home that release 0.2.0 has run as a member has served its clients ever since.
    for (const previous of this.#previous) previous.tokens ??= isMember ? [] : tokensOf(home);
    await this.#takeCopies();
    let obstacle: string | undefined;
    for (const previous of this.#previous) {
      obstacle = await this.#read(previous);
      if (obstacle !== undefined && !previous.isLost) break;
    }
    const isLost = this.#previous.some((previous) => previous.isLost);
    const lost = new Set([...this.#given, ...(isLost ? usedParts(settings).flatMap(carriersOf) : [])]);
    if (lost.size > 0 && (isLost || this.#previous.length === 0)) {
      const copiedMs = this.#previous.findLast((previous) => previous.isLost)?.madeMs ?? 0;
      for (const carrier of lost) carrier.lose?.(this.#parts, copiedMs);
      await store.sync();
    }
    if (this.#previous.some((previous) => previous.isLost || previous.signs === false))
      this.losses.replace([
        ...this.losses.all,
        // The flags of a later start may turn a part on.
        ...HANDED_PARTS.flatMap(({ name, warnsOfLaterLoss }) => (warnsOfLaterLoss ? { part: name } : [])),
      ]);
    // A member that is alone may know of its keys before it has the history. Only the running node can tell.
    this.#settle(isMember && notedMembers(home)!.length > 1);
    this.#warn(obstacle);
    this.#unmoved.warn();
    watchFiles(home);
  }

  /** Call it from time to time while the validator runs. Throws the errors of the disk. */
  look(isMember: boolean): void {
    const hasChanged = ({ previous, folder, stamp }: Reading): boolean => {
      const [now = folder] = findPrevious(this.#parts.home, previous);
      return existsSync(homePaths(now).lock) || stampOf(now) !== stamp;
    };
    if (this.#readings.some(hasChanged)) {
      this.#readings = [];
      this.#warn('The previous home has changed since this start read it.');
    } else if (isMember) this.#settle(true);
  }

  /** Call it when the validator has all history. Throws the errors of the disk. */
  noteHistory(): void {
    for (const previous of this.#previous) previous.owesHistory = false;
    notePreviousHomes(this.#parts.home, this.#previous);
  }

  /** Moves the copies of `pq backup` and `pq keys rotate` into `data/`. */
  async #takeCopies(): Promise<void> {
    const { home } = this.#parts;
    for (const part of HANDED_PARTS) {
      const carriers = carriersOf(part).filter(({ given }) => given !== undefined && existsSync(join(home, given)));
      if (carriers.length === 0) continue;
      for (const carrier of carriers) this.#given.add(carrier);
      if (await takePart(this.#parts, part, carriers, { from: home })) this.#removeCopies(part);
      else this.#damaged.add(part.name);
    }
  }

  #removeCopies(part: HomePart): void {
    this.#damaged.delete(part.name);
    try {
      unwatchCopies(this.#parts.home, part);
      for (const { given } of carriersOf(part))
        if (given) rmSync(join(this.#parts.home, given), { recursive: true, force: true });
    } catch {
      // The home may be read-only. The next start then takes the same data again.
    }
  }

  /** Returns the obstacle, if there is one. */
  async #read(previous: PreviousHome): Promise<string | undefined> {
    const { home } = this.#parts;
    const due = HANDED_PARTS.filter(({ name }) => !previous.done?.includes(name));
    if (due.length === 0) return undefined;
    const [folder, other] = findPrevious(home, previous);
    if (folder === undefined) return 'The previous home was not found.';
    if (other !== undefined) return `Both ${folder} and ${other} have the previous keys.`;
    let release: (() => void) | undefined;
    try {
      if (isBackup(folder)) requireWhole(folder);
      // This needs no lock, and matters most while the previous validator still runs.
      this.#unmoved.compare(previous, folder);
      this.#takeAddresses(folder);
      // Release 0.2.0 did not note this, and the change that brings the new keys may also change stakes.
      if (knowsAsQuorum(folder)) previous.owesHistory ??= true;
      release = holdStopped(folder);
      const [stamp, finalKey, taken] = [
        stampOf(folder),
        !previous.isLost && signsIn(folder) ? previous.key : undefined,
        [] as string[],
      ];
      const checkStore = storeCheckOf(folder);
      for (const part of due) {
        if (!(await takePart(this.#parts, part, carriersOf(part), { from: folder, finalKey, previous }, checkStore)))
          continue;
        taken.push(part.name);
        this.#removeCopies(part);
      }
      const isTaken = ({ part }: Loss): boolean => taken.includes(part);
      // A backup of release 0.2.0 lacks some parts, and does not say so.
      if (!isBackup(folder) || backupListOf(folder))
        this.losses.replace([
          ...this.losses.all.filter((loss) => !isTaken(loss)),
          ...allLossesOf(folder).filter(isTaken),
        ]);
      // That home may have gone on with its own hand-over. Its previous-home.json may be damaged, so it is read after the parts.
      for (const earlier of this.#previous.slice(this.#previous.indexOf(previous) + 1)) {
        const there = previousHomesOf(folder).find(({ key }) => key === earlier.key);
        earlier.done = [
          ...new Set([...(earlier.done ?? []), ...taken.filter((name) => !there || !awaits(there, name))]),
        ];
        if (there?.clients !== undefined && earlier.clients !== checksumOf(homePaths(home).clients))
          earlier.clients = there.clients;
      }
      previous.home = relative(home, folder);
      if (!previous.isLost) this.#readings.push({ previous, folder, stamp, taken });
      return taken.length === due.length ? undefined : `${folder} cannot be read in full.`;
    } catch (error) {
      if (stopsStart(error)) throw error;
      const obstacle = isPqError(error, 'STORE_LOCKED')
        ? `The validator of ${folder} still runs.`
        : (error as Error).message;
      // The hand-over of a lost home ends all the same, so no later warning names the obstacle.
      if (previous.isLost)
        this.#parts.log({
          level: 'warn',
          code: 'PART_NOT_MOVED',
          message: `This home may lack the data of ${folder}. ${obstacle}`,
        });
      return obstacle;
    } finally {
      release?.();
    }
  }

  /** Members may have joined or moved since the rotation. A failure must not keep the other data from coming. */
  #takeAddresses(folder: string): void {
    try {
      addAddresses(folder, this.#parts.home);
    } catch (error) {
      const message = `Cannot take the members' addresses from ${folder}. If this validator finds no peer, add one to the setting peers. ${(error as Error).message}`;
      this.#parts.log({ level: 'warn', code: 'MEMBERS_FILE', message });
    }
  }

  /** Notes the parts that are taken for good. An earlier home waits for the later ones, because they must be read first. */
  #settle(isMember: boolean): void {
    const { home, log } = this.#parts;
    if (this.#previous.length === 0) return;
    for (const { previous, folder, taken } of [...this.#readings]) {
      // A member that is alone can get the network's history only from its previous home, which must still start for that.
      const isAgreed = knowsAsMember(folder, memberIn(home)?.key) && notedMembers(folder)!.length > 1;
      if (needsHistory(previous) || (!isMember && !isRetired(folder) && !isAgreed)) break;
      for (const each of findPrevious(home, previous)) this.#unmoved.compare(previous, each);
      this.#unmoved.warn();
      try {
        for (const each of findPrevious(home, previous)) if (!isRetired(each)) retire(each);
      } catch (error) {
        const message = `Never start ${folder} again: its later data would not reach this home. It could not be marked (${(error as Error).message}).`;
        log({ level: 'warn', code: 'HOME_NOT_RETIRED', message });
      }
      previous.done = [...(previous.done ?? []), ...taken];
      this.#readings.shift();
    }
    if (!HANDED_PARTS.some(({ name }) => this.#previous.some((previous) => awaits(previous, name))))
      this.#previous = [];
    notePreviousHomes(home, this.#previous);
    if (this.#previous.length === 0)
      log({
        level: 'info',
        code: 'HANDED_OVER',
        message: 'The hand-over is complete: this home no longer needs the previous one.',
      });
  }

  #warn(obstacle: string | undefined): void {
    const { settings, log } = this.#parts;
    const parts = this.missing;
    if (obstacle === undefined || this.#previous.length === 0 || parts.length === 0) return;
    const message = `This home may lack the newest data of its previous one: ${parts.join(', ')}. ${obstacle} ${HAND_OVER_ADVICE} If you have changed rules, lists or models in the previous home since pq keys rotate, make the same changes here.`;
    log({ level: 'warn', code: 'HAND_OVER_OPEN', message, data: { parts } });
    for (const part of usedParts(settings))
      if (part.setting && part.warning && this.lacks(part.name)) warnOfPart(log, part, obstacle);
  }
}
