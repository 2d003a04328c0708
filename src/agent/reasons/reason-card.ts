/** The parts of a card that shape a model's reasons: `reasons` and `reference`. */

import { PqError } from '../../errors.ts';
import { isRecord } from '../onnx/card.ts';
import type { Data } from './leaves.ts';

export const MAX_CODE_LENGTH = 32;
export const MAX_SENTENCE_LENGTH = 200;

/** How a customer is told that a field spoke for rejection. */
export interface Wording {
  readonly code?: string;
  readonly text?: string;
}

export interface ReasonCard {
  /** By the name of the field. */
  readonly wordings: ReadonlyMap<string, Wording>;
  /** The record that reasons are measured against, in place of one made from approved records. */
  readonly reference: Data | undefined;
}

/** Older cards may use both names for notes. So only an object counts, and for `reasons` only one of objects. Throws `MODEL_CARD`. */
export function reasonCardOf({ reasons, reference }: Readonly<Record<string, unknown>>): ReasonCard {
  const entries = Object.entries(isRecord(reasons) ? reasons : {});
  const isMeant = entries.some(([, entry]) => isRecord(entry) && ('code' in entry || 'text' in entry));
  return {
    wordings: new Map(isMeant ? entries.map(([field, entry]) => [field, wordingOf(field, entry)]) : []),
    reference: isRecord(reference) ? reference : undefined,
  };
}

function wordingOf(field: string, entry: unknown): Wording {
  const { code, text, ...others } = isRecord(entry) ? entry : { entry };
  const fits = (value: unknown, most: number): value is string | undefined =>
    value === undefined || (typeof value === 'string' && value !== '' && value.length <= most);
  const written = Number.isSafeInteger(code) ? String(code) : code;
  if (fits(written, MAX_CODE_LENGTH) && fits(text, MAX_SENTENCE_LENGTH) && Object.keys(others).length === 0)
    return { ...(written && { code: written }), ...(text && { text }) };
  const message = `The card's "reasons" must give ${JSON.stringify(field)} an object such as {"code": "R01", "text": "Your income is too low."}. A code has at most ${MAX_CODE_LENGTH} characters, and a text ${MAX_SENTENCE_LENGTH}.`;
  throw new PqError('MODEL_CARD', message, { field: 'reasons' });
}
