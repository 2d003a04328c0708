/** The file `masks.json` remembers how this member has masked each kind, and the kinds named `masked.…` that stay plain. */
import { existsSync } from 'node:fs';
import { MASK_FIELD } from '../app/masked-format.ts';
import { PqError } from '../common/errors.ts';
import { isJsonObject } from '../common/json.ts';
import { copyFile } from '../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../disk/home-layout.ts';
import { replaceJsonFile } from '../disk/replace-file.ts';
import { changedText, type MaskDoubt, type MaskDoubts } from '../member/masks/feature.ts';
import type { HomePart } from '../member/stored/part.ts';
import { type KindUse, kindUsesIn } from '../node/archive/plain-kinds.ts';
import { orUndefined } from '../node/or-undefined.ts';
import type { Mask, Mode } from '../records/mask.ts';
import type { Schemas } from '../records/schema.ts';
import { findPrevious, jsonIn, previousHomesOf } from './hand-over/previous-home.ts';

const FORMAT = 1;
/** The format of a file with `doubts`. Release 0.4.0 would overlook them, so it must refuse such a file. */
const FORMAT_WITH_DOUBTS = 2;

/** For `box`, `key` and each `data.PATH`: the mode, the id of the secret, and the name of the pseudonyms. */
type Pins = Readonly<Record<string, string>>;

interface MaskNotes {
  readonly format: number;
  readonly plainKinds: readonly string[];
  /** Kinds whose records are all deleted. The next start takes them for plain, unless their schema describes masked records. */
  readonly unreadKinds?: readonly string[];
  readonly masks: Readonly<Record<string, Pins>>;
  /** The kinds whose masks are not known to fit this member's earlier records. */
  readonly doubts?: Readonly<Record<string, MaskDoubt>>;
}

export const MASKS_PART: HomePart = {
  name: 'masks',
  what: 'the modes of masked fields, and the ids of their secrets',
  paths: [HOME_LAYOUT.masks],
  travel: [{ copy: copyNotes }],
  check: async (home) => (existsSync(homePaths(home).masks) && !notesOf(home) ? [damageText(home)] : []),
};

/** The notes that a start would keep; undefined if the file is damaged and no mask needs it. Throws `MASK_CHANGED`, `MASK_FILE`. */
export function checkMasks(home: string, schemas: Schemas): MaskNotes | undefined {
  const used = [...schemas.values()].flatMap(({ mask }) => mask ?? []);
  const notes = notesOf(home);
  if (notes === undefined && used.length > 0) throw new PqError('MASK_FILE', damageText(home));
  if (notes === undefined) return undefined;
  const unread = notes.unreadKinds?.filter((kind) => !schemas.get(kind)?.fields.has(MASK_FIELD)) ?? [];
  const masks = { ...notes.masks };
  const doubts = { ...notes.doubts };
  for (const mask of used) {
    const { kind } = mask;
    const pins = pinsOf(mask);
    // A refused mask has made no record, so the right one may replace it.
    const isRefused = (doubts[kind] ?? 'unchecked') !== 'unchecked';
    if (isRefused && changeOf(masks[kind] ?? {}, pins) !== undefined) delete masks[kind];
    if (masks[kind] === undefined) doubts[kind] = 'unchecked';
    const change = notes.plainKinds.includes(kind) ? 'the records were plain' : changeOf(masks[kind] ?? {}, pins);
    if (change !== undefined) {
      const message = `In ${kind}, ${change}. Windows would begin at 0, and a payment could be approved twice. Restore the secret or the setting, or agree on a new kind. If none of your records of this kind was approved or imported yet, remove the kind from ${homePaths(home).masks}.`;
      throw new PqError('MASK_CHANGED', message, { kind });
    }
    masks[kind] = { ...masks[kind], ...pins };
  }
  return withDoubts({ plainKinds: [...notes.plainKinds, ...unread], masks }, doubts);
}

/** Throws as {@link checkMasks}, and `MASK_CHANGED` for a mask that the validator has refused. A start goes on with the other kinds. */
export function requireNoRefusedMask(home: string, schemas: Schemas): void {
  for (const [kind, doubt] of Object.entries(checkMasks(home, schemas)?.doubts ?? {})) {
    if (doubt !== 'unchecked' && schemas.get(kind)?.mask !== undefined)
      throw new PqError('MASK_CHANGED', changedText(kind, doubt), { kind });
  }
}

/** The request for a backup, if {@link keepMasks} would note a new secret. */
export function newSecretsText(home: string, schemas: Schemas): string | undefined {
  const before = jsonIn(homePaths(home).masks)?.masks as MaskNotes['masks'] | undefined;
  const kinds = [...schemas].flatMap(([kind, { mask }]) =>
    mask && before?.[kind]?.box !== pinsOf(mask).box ? kind : [],
  );
  if (kinds.length === 0) return undefined;
  return `This home has a new secret for ${kinds.join(', ')}. Make a new backup, and keep a copy of each secret that lies outside the home. Keep the earlier backups until a record of each kind is approved.`;
}

export function maskDoubtsOf(home: string): MaskDoubts {
  return {
    of: (kind) => notesOf(home)?.doubts?.[kind],
    settle(kind, result) {
      const notes = notesOf(home);
      if (notes === undefined) return;
      const { [kind]: _, ...others } = notes.doubts ?? {};
      const doubts = result === 'equal' ? others : { ...others, [kind]: result };
      replaceJsonFile(homePaths(home).masks, withDoubts(notes, doubts));
    },
  };
}

function withDoubts({ plainKinds, masks }: Omit<MaskNotes, 'format'>, doubts: Record<string, MaskDoubt>): MaskNotes {
  if (Object.keys(doubts).length === 0) return { format: FORMAT, plainKinds, masks };
  return { format: FORMAT_WITH_DOUBTS, plainKinds, masks, doubts };
}

/** Call it before these masks are used. Returns the kinds that stay plain. Throws as {@link checkMasks}, and the errors of the disk. */
export function keepMasks(home: string, schemas: Schemas): Set<string> {
  const notes = checkMasks(home, schemas);
  const file = homePaths(home).masks;
  try {
    if (notes && JSON.stringify(notes) !== JSON.stringify(jsonIn(file))) replaceJsonFile(file, notes);
  } catch (error) {
    // Without masks, a validator has always run in a home that takes no new file.
    if (schemas.values().some(({ mask }) => mask)) throw error;
  }
  return new Set(notes?.plainKinds);
}

function pinsOf(mask: Mask): Pins {
  const pinOf = (mode: Mode, name?: string): string =>
    mode === 'open' ? mode : `${mode} ${mask.idOf(mode, name)}${name ? ` as ${name}` : ''}`;
  const fields = Array.from(mask.modes, ([path, mode]) => [`data.${path}`, pinOf(mode, mask.nameOf(path))]);
  return { box: pinOf('own'), key: pinOf(mask.keyCircle), ...Object.fromEntries(fields) };
}

function changeOf(before: Pins, now: Pins): string | undefined {
  const part = Object.keys(now).find((each) => (before[each] ?? now[each]) !== now[each]);
  const subject = part === 'box' ? 'the id of the secret' : part;
  return part && `${subject} was "${before[part]}", and would be "${now[part]}"`;
}

/** Without the file, the archives tell which kinds were used. Undefined if the file is damaged. */
function notesOf(home: string): MaskNotes | undefined {
  if (existsSync(homePaths(home).masks)) {
    const notes = jsonIn(homePaths(home).masks) ?? {};
    const { format, plainKinds, unreadKinds = [], masks, doubts = {} } = notes;
    const hasPins = isJsonObject(masks) && Object.values(masks).every(isJsonObject);
    const isKnown = (format === FORMAT || format === FORMAT_WITH_DOUBTS) && isJsonObject(doubts);
    const isWhole = isKnown && Array.isArray(plainKinds) && Array.isArray(unreadKinds) && hasPins;
    return isWhole ? (notes as unknown as MaskNotes) : undefined;
  }
  const previous = previousFoldersOf(home);
  const noted = previous.find((folder) => existsSync(homePaths(folder).masks));
  const inherited = noted && notesOf(noted);
  if (inherited) return inherited;
  const archives = [...previous, home].map(homePaths).flatMap(({ givenArchive, archive }) => [givenArchive, archive]);
  const uses = new Map(archives.flatMap((archive) => [...kindUsesIn(archive)]));
  const kindsOf = (use: KindUse): string[] => [...uses.keys()].filter((kind) => uses.get(kind) === use);
  return { format: FORMAT, plainKinds: kindsOf('plain'), unreadKinds: kindsOf('deleted'), masks: {} };
}

/** An earlier release may have made this home for new keys. The hand-over reports a damaged list. */
function previousFoldersOf(home: string): string[] {
  return orUndefined(() => previousHomesOf(home).flatMap((previous) => findPrevious(home, previous))) ?? [];
}

/** A copy lacks the records that show a plain kind. So it needs notes even if this release has never started in `from`. */
function copyNotes(from: string, to: string): void {
  if (existsSync(homePaths(from).masks)) copyFile(homePaths(from).masks, homePaths(to).masks);
  else replaceJsonFile(homePaths(to).masks, notesOf(from));
}

function damageText(home: string): string {
  return `${homePaths(home).masks} is damaged, or of a later release. Restore it from a backup. Delete it only if no mask or secret has changed.`;
}
