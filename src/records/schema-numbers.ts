/** The keywords of a JSON Schema that restrict amounts. They also hold for a number that is written as text. */

import type { FuncKeywordDefinition } from 'ajv';
import { fitsPattern } from './declared-fields.ts';
import { type Data, plainText, scalarOf } from './values.ts';

/** The relative error of a quotient of two decimals. Without it, 19.99 is no multiple of 0.01. */
const LAST_BITS = 4 * Number.EPSILON;

/** The error of a difference follows from its operands: 1234.56 − 1200 is 34.559999999999945. */
const ROUNDING = 1e-9;
/** A very small unit tolerates only this share of itself. */
const MAX_UNIT_SHARE = 1e-4;

function isMultiple(value: number, unit: number): boolean {
  const tolerance = Math.min(ROUNDING, MAX_UNIT_SHARE * unit);
  const rest = Math.abs(value % unit);
  if (Math.min(rest, unit - rest) <= tolerance) return true;
  const quotient = value / unit;
  return !Number.isInteger(unit) && Math.abs(quotient - Math.round(quotient)) <= LAST_BITS * Math.abs(quotient);
}

const LIMITS: Readonly<Record<string, readonly [words: string, holds: typeof isMultiple]>> = {
  minimum: ['>=', (value, limit) => value >= limit],
  maximum: ['<=', (value, limit) => value <= limit],
  exclusiveMinimum: ['>', (value, limit) => value > limit],
  exclusiveMaximum: ['<', (value, limit) => value < limit],
  multipleOf: ['multiple of', isMultiple],
};

/** They replace those of the library. A field that is a whole number or a text is an id, so its texts have no limits. */
export const NUMBER_KEYWORDS = Object.entries(LIMITS).map(
  ([keyword, [words, holds]]) =>
    ({
      keyword,
      type: ['number', 'string'],
      schemaType: 'number',
      errors: false,
      error: { message: ({ schema }) => `must be ${words} ${schema}` },
      compile(limit: number, { type }: Data) {
        const isId = [type].flat().includes('integer') && ![type].flat().includes('number');
        return (value: unknown) => {
          const number = typeof value === 'string' && !isId ? scalarOf(plainText(value)) : value;
          return typeof number !== 'number' || holds(number, limit);
        };
      },
    }) satisfies FuncKeywordDefinition,
);

/** Changes the limits of a part in place, to the form that {@link NUMBER_KEYWORDS} check. */
export function normalizeLimits(part: Record<string, unknown>): void {
  // OpenAPI 3.0 writes "exclusiveMinimum": true beside "minimum".
  for (const [flag, bound] of Object.entries({ exclusiveMinimum: 'minimum', exclusiveMaximum: 'maximum' })) {
    if (part[flag] === true) part[flag] = part[bound] ?? true;
    else if (part[flag] === false) delete part[flag];
  }
  // Pydantic writes the limits of a decimal only for the number, and sends the text.
  const choices = [part.anyOf ?? part.oneOf].flat() as (Record<string, unknown> | undefined)[];
  const [number, other] = choices.filter((choice) => choice?.type === 'number');
  if (number === undefined || other !== undefined) return;
  for (const text of choices.filter((choice) => choice?.type === 'string' && !(choice.enum ?? choice.const))) {
    const limits = Object.keys(LIMITS).filter((keyword) => keyword in number);
    for (const keyword of limits) text![keyword] ??= number[keyword];
    // A text such as "90,000" would pass every limit. Without a pattern, words are meant too, unless the policy reads a number.
    if (limits.length > 0 && text!.pattern !== undefined && fitsPattern(text!, '1')) text!.format ??= 'decimal';
  }
}
