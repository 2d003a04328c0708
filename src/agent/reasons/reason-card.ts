/** The parts of a card that shape a model's reasons: `reasons` and `reference`. */

import { PqError } from '../../common/errors.ts';
import { isJsonObject } from '../../common/json.ts';
import { type Field, WHOLE_RECORD } from '../../records/fields.ts';
import { type Data, plainName } from './leaves.ts';

export const MAX_CODE_LENGTH = 32;
export const MAX_SENTENCE_LENGTH = 200;

/** How a customer is told that a field spoke for rejection. */
export interface Wording {
  readonly code?: string;
  readonly text?: string;
}

export interface ReasonCard {
  /** The wording of each field, by its name. `absent` is the wording for a record that lacks the field. */
  readonly wordings: ReadonlyMap<string, Wording & { readonly absent?: Wording }>;
  /** The record that reasons are measured against, in place of one made from approved records. */
  readonly reference: Data | undefined;
}

/** Older cards may use both names for notes. So only an object counts, and for `reasons` only one of objects. Throws `MODEL_CARD`. */
export function reasonCardOf({ reasons, reference }: Readonly<Record<string, unknown>>): ReasonCard {
  const entries = Object.entries(isJsonObject(reasons) ? reasons : {});
  const isMeant = entries.some(
    ([, entry]) => isJsonObject(entry) && ('code' in entry || 'text' in entry || 'absent' in entry),
  );
  return {
    wordings: new Map(isMeant ? entries.map(([field, entry]) => [field, wordingsOf(field, entry)]) : []),
    reference: isJsonObject(reference) ? reference : undefined,
  };
}

/** Throws `MODEL_CARD` if the card gives a wording to a field that the model does not read. `features`: its features by name. */
export function requireWorded(
  { wordings }: ReasonCard,
  fields: readonly Pick<Field, 'path'>[],
  features: unknown,
): void {
  const names = [...fields.map(({ path }) => path), ...(Array.isArray(features) ? features : [])];
  if (fields.some(({ path }) => path === WHOLE_RECORD)) return;
  const unknown = [...wordings.keys()].find((field) => !names.some((name) => plainName(name) === plainName(field)));
  if (unknown === undefined) return;
  const message = `The card's "reasons" name ${JSON.stringify(unknown)}, which the model does not read: check the spelling.`;
  throw new PqError('MODEL_CARD', message, { field: 'reasons' });
}

function wordingsOf(field: string, entry: unknown): Wording & { readonly absent?: Wording } {
  if (!isJsonObject(entry) || entry.absent === undefined) return wordingOf(field, entry);
  const { absent, ...present } = entry;
  return { ...wordingOf(field, present), absent: wordingOf(field, absent) };
}

function wordingOf(field: string, entry: unknown): Wording {
  const { code, text, ...others } = isJsonObject(entry) ? entry : { entry };
  const fits = (value: unknown, most: number): value is string | undefined =>
    value === undefined || (typeof value === 'string' && value !== '' && value.length <= most);
  const written = Number.isSafeInteger(code) ? String(code) : code;
  if (fits(written, MAX_CODE_LENGTH) && fits(text, MAX_SENTENCE_LENGTH) && Object.keys(others).length === 0)
    return { ...(written && { code: written }), ...(text && { text }) };
  const message = `The card's "reasons" must give ${JSON.stringify(field)} an object such as {"code": "R01", "text": "Your income is too low."}. A code has at most ${MAX_CODE_LENGTH} characters, and a text ${MAX_SENTENCE_LENGTH}.`;
  throw new PqError('MODEL_CARD', message, { field: 'reasons' });
}
