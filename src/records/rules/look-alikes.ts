/** A loose pseudonym stands for all spellings of an id. This file tries whether a field's schema allows two of them. */
import { looseForm } from '../loose-form.ts';
import type { RecordSchema } from '../schema.ts';
import type { Data } from '../values.ts';
import { partSchemaOf } from '../windows/source-schema.ts';
import type { EntryList } from './entry-list.ts';

/** So many entries of a list are tried, evenly spread. As many more are tried for their unusual shapes. */
const MAX_TRIED = 100;
/** These are looked for among so many entries. */
const MAX_SAMPLED = 10_000;
/** Only so many characters of an entry get a separator or an accent. */
const MAX_PLACES = 40;
/** These are tried too, so that a schema without any constraint is refused before its list has entries. */
const USUAL_IDS = ['12', 'A1'];
/** A window has no entries, so these stand for the ids of its records. */
const OTHER_IDS = [
  ...['ab', 'AB', 'Ab Cd', 'T-12', '12-34', '12-3456789/0100', '+491234567890', 'ab.example', 'ab@cd.example'],
  ...['DE12345678901234567890', `0x${'ab12'.repeat(10)}`, 'ab12ab12-ab12-4b12-ab12-ab12ab12ab12'],
];
const SEPARATORS = [' ', '-', '.', '/', '_', '+'];
const SEPARATOR = /[\p{P}\s+]/gu;
/** The diaeresis, acute, caron, tilde, cedilla and ring. */
const ACCENTS = ['\u0308', '\u0301', '\u030c', '\u0303', '\u0327', '\u030a'];

type Spellings = (id: string) => Record<string, string[]>;

/** Such as `leading zeros`: a plain way in which the schema lets a field spell an entry twice. Undefined if no entry that was tried has two. */
export function secondSpellingOf(plain: RecordSchema, path: string, list: EntryList): Promise<string | undefined> {
  return wayOf(plain, path, [...spread(entriesOf(list), MAX_TRIED), ...USUAL_IDS], plainSpellingsOf);
}

/** As {@link secondSpellingOf}, with more ids and more ways. Without a list, it tries usual ids. */
export function lookAlikeOf(plain: RecordSchema, path: string, list?: EntryList): Promise<string | undefined> {
  return wayOf(plain, path, list === undefined ? [...USUAL_IDS, ...OTHER_IDS] : examplesOf(list), allSpellingsOf);
}

/** An entry that the schema allows only in another spelling, so that no exact pseudonym finds it. Undefined if none was met. */
export async function misspeltEntryOf(plain: RecordSchema, path: string, list: EntryList): Promise<string | undefined> {
  const fits = await fitOf(plain, path);
  const usualSpellingsOf = (id: string): string[] =>
    [id, id.replace(SEPARATOR, '')].flatMap((each) => [each, each.toUpperCase(), each.toLowerCase()]);
  return examplesOf(list).find(
    (id) => !fits(id) && usualSpellingsOf(id).some((other) => fits(other) && list.has(other) !== true),
  );
}

/** Entries from all parts of a list, and one of each shape. */
function examplesOf(list: EntryList): string[] {
  const entries = spread(entriesOf(list), MAX_SAMPLED);
  const shapeOf = (id: string): string =>
    id
      .replace(/[a-z]+/g, 'a')
      .replace(/[A-Z]+/g, 'A')
      .replace(/\d+/g, '1');
  const byShape = new Map(entries.map((id) => [shapeOf(id), id]));
  return [...spread(entries, MAX_TRIED), ...byShape.values().take(MAX_TRIED)];
}

function entriesOf({ lines }: EntryList): string[] {
  return Buffer.from(lines).toString().split('\n').slice(0, -1);
}

function spread(ids: readonly string[], count: number): string[] {
  const step = Math.ceil(ids.length / count);
  return ids.filter((_, i) => i % step === 0);
}

/** Returns a test of whether the schema allows an id in this field. */
async function fitOf(plain: RecordSchema, path: string): Promise<(id: string) => boolean> {
  const { breachOf } = await partSchemaOf(plain, [path], false);
  const takes = (value: unknown): boolean =>
    breachOf(path.split('.').reduceRight((inner, name) => ({ [name]: inner }), value) as Data) === undefined;
  return (id) => takes(id) || (/^-?[1-9]\d*(?:\.\d*[1-9])?$/.test(id) && takes(Number(id)));
}

async function wayOf(
  plain: RecordSchema,
  path: string,
  ids: readonly string[],
  spellingsOf: Spellings,
): Promise<string | undefined> {
  const fits = await fitOf(plain, path);
  for (const id of new Set(ids)) {
    const fitting = new Set([id].filter(fits));
    for (const [way, others] of Object.entries(spellingsOf(id))) {
      for (const other of others.filter(fits)) fitting.add(other);
      if (fitting.size > 1) return way;
    }
  }
  return undefined;
}

const placesIn = (id: string): number[] => Array.from({ length: Math.min(id.length, MAX_PLACES) }, (_, i) => i);

function plainSpellingsOf(id: string): Record<string, string[]> {
  const bare = id.replace(SEPARATOR, '');
  const separated = (text: string): string[] =>
    placesIn(bare).flatMap((i) => SEPARATORS.map((separator) => text.slice(0, i) + separator + text.slice(i)));
  return {
    'leading zeros': [`0${id}`, `00${id}`, id.replace(/^0+(?=.)/, '')],
    'other capitals': [id.toLowerCase(), id.toUpperCase()],
    'a minus sign': [`-${id}`],
    'other separators': [bare, ...separated(bare), ...separated(id)],
  };
}

function allSpellingsOf(id: string): Record<string, string[]> {
  const moved = Array.from(id.matchAll(SEPARATOR), ({ 0: sign, index }) => {
    const before = id.slice(0, index);
    const after = id.slice(index + sign.length);
    return [
      before.slice(0, -1) + sign + before.slice(-1) + after,
      before + after.slice(0, 1) + sign + after.slice(1),
      ...['', ...SEPARATORS].map((other) => before + other + after),
    ];
  });
  const accented = placesIn(id).flatMap((i) =>
    ACCENTS.map((accent) => (id.slice(0, i + 1) + accent + id.slice(i + 1)).normalize('NFC')),
  );
  const unaccented = id.replace(/\P{ASCII}/gu, (letter) =>
    letter === letter.toUpperCase() ? looseForm(letter) : looseForm(letter).toLowerCase(),
  );
  const loose = looseForm(id);
  const ways = {
    ...plainSpellingsOf(id),
    'a moved separator': moved.flat(),
    'other accents': [unaccented, ...accented],
  };
  // An IP address keeps its separators, so some of these are other ids.
  return Object.fromEntries(
    Object.entries(ways).map(([way, others]) => [way, others.filter((other) => looseForm(other) === loose)]),
  );
}
