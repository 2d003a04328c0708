/**
 * This folder has the means with which a feature declares, checks and carries its stored data. `src/home` uses these declarations.
 * This file describes a part of a home: its files, its names in the store, and how it reaches a backup or a home with new keys.
 */

import type { Log } from '../../node/log.ts';
import type { Store } from '../../store/store.ts';
import type { Depth } from './damage.ts';

/** A part with one of these settings is in use only if the setting has an entry. */
export type PartSettings = { readonly [Name in 'review' | 'windows' | 'forests' | 'privacy']?: object | undefined };

export interface HomePart {
  /** One word, for messages and file names. */
  readonly name: string;
  /** Its content, for the manual. */
  readonly what: string;
  /** Files and folders, relative to the home. A `*` at the end stands for any text. */
  readonly paths: readonly string[];
  /** Matches the files whose deletion is a loss. Each start notes them. Their writers tell the `Inventory` of new and expired ones. */
  readonly watched?: RegExp;
  /** Its names in the store. Each also stands for the names that go on with a slash. */
  readonly storeNames?: readonly string[];
  /** `never`: the reason, for the manual. For names in the store: `[storedValues('FILE', ['NAME'])]`. */
  readonly travel: readonly Carrier[] | { readonly never: string };
  readonly setting?: keyof PartSettings;
  /** Logged if a start cannot take the part over. */
  readonly warning?: { readonly code: string; readonly message: string };
  /** Tells the operator of a home that has lost data of the part what to do. */
  readonly loss?: string;
  /** True if the loss of the data that came after a copy needs a lasting warning too. */
  readonly warnsOfLaterLoss?: true;
  /** True if the copies of release 0.2.0 lack the part, and that needs a lasting warning. */
  readonly needsListedBackup?: true;
  /** True if a copy that lacks data of the part cannot tell which. The part is then not used until the operator acts. */
  isBlindIn?(copy: string): boolean;
  /** The same for a home that has lost watched files. */
  isBlindAfterDeletion?(home: string): boolean;
  /** Called when the operator accepts a loss. */
  giveUp?(home: string): Promise<void>;
  /** Reads only, also while the validator runs. Returns warnings, and throws if the part cannot be used. */
  check?(home: string, depth: Depth): Promise<string[]>;
}

export interface Carrier {
  /** Copies from a home or a backup into a new folder, outside its `data/`. The validator of `from` may run. */
  copy(from: string, to: string): Promise<unknown> | unknown;
  readonly isBackupOnly?: true;
  readonly readsStore?: true;
  /** True if a validator makes these files again, so that their damage is no loss. */
  readonly isRebuilt?: true;
  /** The copy, relative to the home, if a start must move it into `data/`. It is deleted then. */
  readonly given?: string;
  /** Adds the data of `from` to a home that is about to start. Doing it twice, or again after a kill, changes nothing. */
  takeOver?(context: TakeOverContext): Promise<unknown> | unknown;
  /** Called if the data that came after the copy is lost. `copiedMs`: the system time of the copy, or 0 if it is unknown. */
  lose?(context: Pick<TakeOverContext, 'store' | 'log' | 'nowMs'>, copiedMs: number): void;
}

export interface TakeOverContext {
  /** The previous home or a backup of it. If it is `home` itself, only {@link Carrier.given} is to be taken. */
  readonly from: string;
  readonly home: string;
  readonly store: Store;
  /** The previous key, if `from` has all that the validator with this key ever got. */
  readonly finalKey?: string | undefined;
  /** The notes on `from`, which are stored afterwards. */
  readonly previous?: PreviousHome;
  /** True if `from` is a backup that stands in for unread data. It may be older than the rest of the home. */
  readonly isFilling?: boolean;
  /** The system time. */
  readonly nowMs: number;
  readonly log: Log;
}

export function carriersOf({ travel }: HomePart): readonly Carrier[] {
  return 'never' in travel ? [] : travel;
}

/** A home whose data a home with new keys waits for. Release 0.2.0 wrote only the first three fields. */
export interface PreviousHome {
  /** The folder where it was seen last, relative to the new home. */
  home: string;
  /** See `keyName`. */
  readonly key: string;
  /** The checksum of its clients when they were last copied. */
  clients?: string;
  /** The hashes of the tokens that came from it. */
  tokens?: readonly string[];
  /** The checksums of its settings, and of the files in it that they name. Empty for a card that a model may get later. */
  files?: Readonly<Record<string, string>>;
  /** The checksum of the settings after their paths were rewritten for the copy. A backup rewrites them in the same way. */
  readonly copiedConfig?: string;
  /** The system time of the copy. */
  readonly madeMs?: number;
  /** True if it had a last-signed record. A restored backup has the same key, but no such record. */
  readonly signs?: boolean;
  /** True if its stake was a quorum, so that it may be the only member with the newest history. False once the new home has that history. */
  owesHistory?: boolean;
  /** The parts that were taken after its validator had stopped for good. */
  done?: readonly string[];
  /** True if the new home is to go on with the data that it can get. */
  isLost?: boolean;
}
