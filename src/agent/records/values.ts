/**
 * Finds a value in a record and converts it to the type that a model wants. A value that the record has is never taken as absent:
 * it is converted, or it is {@link Unusable}.
 */
import { isDeepStrictEqual } from 'node:util';
import { namedValue } from '../../protocol/named-value.ts';

/** `number`: a finite number, or true (1) or false (0). `text`: a text, or a whole number as its digits. `value`: any type. */
export type Wanted = 'number' | 'text' | 'value';

/** Stands for a value that a model cannot use. The model abstains. */
export class Unusable {
  /** Follows the name of the field: `is text and must be a number`. It never quotes the value, so equal problems can be counted. */
  readonly problem: string;

  constructor(problem: string) {
    this.problem = problem;
  }
}

/** An empty cell of a table reaches a validator as an absent field, so an empty text is absent too. NaN is the empty cell of pandas. */
export function isAbsent(value: unknown): boolean {
  return value === undefined || value === null || value === '' || Number.isNaN(value);
}

/**
 * The value at a path, or undefined if it is absent. A name in the record may have dots itself: the steps `loan`, `amount` find
 * `{"loan": {"amount": 1}}` and `{"loan.amount": 1}`.
 */
export function valueAt(data: unknown, steps: readonly string[]): unknown {
  if (steps.length === 1) {
    const value = namedValue(data, steps);
    return isAbsent(value) ? undefined : value;
  }
  let found: unknown;
  // The loop also visits the entries that are added while it runs. It visits each object of the record at most once.
  const open = [{ holder: data, from: 0 }];
  for (const { holder, from } of open) {
    let name = '';
    for (let to = from; to < steps.length; to += 1) {
      name = to === from ? steps[to]! : `${name}.${steps[to]}`;
      const value = namedValue(holder, [name]);
      if (isAbsent(value)) continue;
      if (to + 1 < steps.length) open.push({ holder: value, from: to + 1 });
      else if (found === undefined || isDeepStrictEqual(found, value)) found = value;
      else return new Unusable('is there twice, with different values');
    }
  }
  return found;
}

const NO_CATEGORIES: readonly string[] = [];

/** Converts a value that is not absent. `categories`: the texts that the model knows for this field. */
export function converted(value: unknown, wants: Wanted, categories = NO_CATEGORIES): unknown {
  if (wants === 'value' || value instanceof Unusable) return value;
  if (wants === 'text') return textOf(value, categories);
  if (typeof value === 'boolean') return Number(value);
  return Number.isFinite(value) ? value : wrongType(value, 'a number');
}

/**
 * A table does not say that a column of digits is text, so such a column reaches a validator as numbers. A whole number has one
 * usual spelling. The spelling of a fraction or a boolean is lost, unless the model knows just one text that means the same.
 */
function textOf(value: unknown, categories: readonly string[]): string | Unusable {
  if (typeof value === 'string') return value;
  if (!isScalar(value)) return wrongType(value, 'text');
  const [known, other] = categories.filter((text) => spells(text, value));
  if (other !== undefined) return new Unusable('fits several categories of the model and must be text');
  return known ?? (Number.isSafeInteger(value) ? String(value) : wrongType(value, 'text'));
}

export function isScalar(value: unknown): value is number | boolean {
  return typeof value === 'number' || typeof value === 'boolean';
}

const DECIMAL = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i;

/** The number or boolean that a text spells, such as `1.50` or `True`; undefined for any other text. */
export function scalarOf(text: string): number | boolean | undefined {
  if (DECIMAL.test(text)) return Number(text);
  return /^(?:true|false)$/i.test(text) ? text.toLowerCase() === 'true' : undefined;
}

function spells(text: string, value: number | boolean): boolean {
  return scalarOf(text) === value;
}

/** `must`: such as `a number`. */
export function wrongType(value: unknown, must: string): Unusable {
  return new Unusable(`is ${typeText(value)} and must be ${must}`);
}

function typeText(value: unknown): string {
  if (typeof value === 'string') return 'text';
  if (typeof value === 'object') return Array.isArray(value) ? 'a list' : 'an object';
  if (typeof value !== 'number') return `a ${typeof value}`;
  if (!Number.isFinite(value)) return 'infinite';
  if (!Number.isInteger(value)) return 'a fraction';
  return Number.isSafeInteger(value) ? 'a number' : 'a number beyond 2^53';
}
