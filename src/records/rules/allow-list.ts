/** A shared pseudonym stands for all spellings of an id. So a list may help to approve only if the schema allows one of them. */
import type { RecordSchema } from '../schema.ts';
import type { Data } from '../values.ts';
import { partSchemaOf } from '../windows/source-schema.ts';
import type { EntryList } from './entry-list.ts';

/** So many entries of a list are tried, evenly spread. */
const MAX_TRIED = 100;
/** Only so many characters of an entry get a separator. */
const MAX_PLACES = 40;
/** These are tried too, so that a schema without any constraint is refused before its list has entries. */
const USUAL_IDS = ['12', 'A1'];
const SEPARATORS = [' ', '-', '.', '/', '_', '+'];

/** Such as `leading zeros`: the way in which the schema lets a field spell an entry twice. Undefined if no entry that was tried has two. */
export async function secondSpellingOf(
  plain: RecordSchema,
  path: string,
  list: EntryList,
): Promise<string | undefined> {
  const { breachOf } = await partSchemaOf(plain, [path], false);
  const takes = (value: unknown): boolean =>
    breachOf(path.split('.').reduceRight((inner, name) => ({ [name]: inner }), value) as Data) === undefined;
  const fits = (id: string): boolean => takes(id) || (/^-?[1-9]\d*(?:\.\d*[1-9])?$/.test(id) && takes(Number(id)));
  const entries = Buffer.from(list.lines).toString().split('\n').slice(0, -1);
  const step = Math.ceil(entries.length / MAX_TRIED);
  for (const entry of [...entries.filter((_, i) => i % step === 0), ...USUAL_IDS]) {
    const fitting = new Set([entry].filter(fits));
    for (const [way, ids] of Object.entries(spellingsOf(entry))) {
      for (const id of ids.filter(fits)) fitting.add(id);
      if (fitting.size > 1) return way;
    }
  }
  return undefined;
}

function spellingsOf(id: string): Record<string, string[]> {
  const bare = id.replace(/[\p{P}\s+]/gu, '');
  const places = Array.from({ length: Math.min(bare.length, MAX_PLACES) }, (_, i) => i);
  const separated = (text: string): string[] =>
    places.flatMap((i) => SEPARATORS.map((separator) => text.slice(0, i) + separator + text.slice(i)));
  return {
    'leading zeros': [`0${id}`, `00${id}`, id.replace(/^0+(?=.)/, '')],
    'other capitals': [id.toLowerCase(), id.toUpperCase()],
    'a minus sign': [`-${id}`],
    'other separators': [bare, ...separated(bare), ...separated(id)],
  };
}
