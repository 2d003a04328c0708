/** The functions that a card can apply to fields. They do not depend on the time. */
import { isDeepStrictEqual } from 'node:util';
import { isScalar, numberIn, scalarOf, Unusable, type Wanted, wrongType } from '../../records/values.ts';

interface Transformation {
  /** The type of each argument. There are at most three, and a third one is a constant. */
  readonly takes: readonly (Wanted | 'constant')[];
  /** True if the model need not abstain when a value is missing. */
  readonly isOptional?: boolean;
  /** Description in docs/reference/features.md. A test checks that the page has the same text. */
  readonly gives: string;
  readonly apply: (...values: never[]) => number | Unusable;
}

const NO_LOGARITHM = new Unusable('has a number that is too small for a logarithm');
const NO_POWER = new Unusable('has a number for which the power in the card is not defined');

export const TRANSFORMATIONS: Readonly<Record<string, Transformation>> = {
  log1p: {
    takes: ['number'],
    gives: 'ln(1 + x); for a negative x −ln(1 − x)',
    apply: (x: number) => Math.sign(x) * Math.log1p(Math.abs(x)),
  },
  ratio: {
    takes: ['number', 'number'],
    gives: 'x / y; 0 if y is 0',
    apply: (x: number, y: number) => (y === 0 ? 0 : x / y),
  },
  default: {
    takes: ['number', 'constant'],
    isOptional: true,
    gives: "x, or the constant a if the record has no x: a number, `nan`, or for a text input a text such as ''",
    apply: (x: number | undefined, otherwise: number) => (x === undefined || Number.isNaN(x) ? otherwise : x),
  },
  present: {
    takes: ['value'],
    isOptional: true,
    gives: '1 if the record has x, else 0',
    apply: (x: unknown) => Number(x !== undefined),
  },
  length: {
    takes: ['value'],
    isOptional: true,
    gives: 'characters of a text or a whole number, entries of a list or an object; 0 if the record has no x',
    apply: lengthOf,
  },
  equal: {
    takes: ['value', 'value'],
    isOptional: true,
    gives: "1 if x is the same as y, else 0; y is a field, a number, `true`, `false`, or a text such as 'DE'",
    apply: equality,
  },
  scale: {
    takes: ['number', 'constant', 'constant'],
    gives: '(x − a) / b',
    apply: (x: number, a: number, b: number) => sum(x, -a) / b,
  },
  linear: {
    takes: ['number', 'constant', 'constant'],
    gives: 'x · a + b',
    apply: (x: number, a: number, b: number) => sum(x * a, b),
  },
  log_plus: {
    takes: ['number', 'constant'],
    gives: 'ln(x + a); the model abstains unless x + a is positive',
    apply: (x: number, a: number) => {
      if (x + a <= 0) return NO_LOGARITHM;
      return a === 1 ? Math.log1p(x) : Math.log(x + a);
    },
  },
  power: {
    takes: ['number', 'constant'],
    gives: 'x to the power of a; the model abstains unless that is a finite number',
    apply: (x: number, a: number) => (Number.isFinite(x ** a) || Number.isNaN(x) ? x ** a : NO_POWER),
  },
  yeo_johnson: {
    takes: ['number', 'constant'],
    gives: 'the Yeo-Johnson transformation of x with the exponent a',
    apply: (x: number, a: number) => {
      const power = x < 0 ? 2 - a : a;
      const logarithm = Math.log1p(Math.abs(x));
      return Math.sign(x) * (power === 0 ? logarithm : Math.expm1(power * logarithm) / power);
    },
  },
  clip: {
    takes: ['number', 'constant', 'constant'],
    gives: 'x, but at least a and at most b; `nan` is no bound',
    apply: (x: number, a: number, b: number) => (x < a ? a : x > b ? b : x),
  },
  null_if: {
    takes: ['number', 'constant'],
    gives: 'x, or a missing value if x is a',
    apply: (x: number, a: number) => (x === a ? Number.NaN : x),
  },
  number: { takes: ['value'], gives: 'x, or the number in a text such as `12.5` or `0x1f`', apply: numberIn },
  float32: { takes: ['number'], gives: 'x, rounded to float32', apply: Math.fround },
  constant: { takes: ['constant'], gives: 'a', apply: (a: number) => a },
};

/** Trees split at exactly 0, and the last bit of a logarithm differs between runtimes. So a sum that cancels up to rounding is 0. */
function sum(x: number, y: number): number {
  return Math.abs(x + y) <= 4 * Number.EPSILON * Math.abs(y) ? 0 : x + y;
}

function lengthOf(x: unknown): number | Unusable {
  if (x === undefined) return 0;
  // Characters are code points, as Python counts them.
  if (typeof x === 'string') return Array.from(x).length;
  if (Number.isSafeInteger(x)) return String(x).length;
  return typeof x === 'object' ? Object.keys(x as object).length : wrongType(x, 'text or a list');
}

/** A column of digits arrives as numbers from a table and as texts from a program, so 7995 equals '7995'. */
function equality(x: unknown, y: unknown): number | Unusable {
  // Only a constant can be an empty text. In a record, an empty text is absent.
  if (x === undefined || y === undefined) return Number(y === '');
  if (typeof x === 'object' && typeof y === 'object') return Number(isDeepStrictEqual(x, y));
  if (typeof x === 'object' || typeof y === 'object')
    return y === '' ? 0 : new Unusable('compares a list or an object with a single value');
  if (isScalar(x) && isScalar(y)) return Number(Number(x) === Number(y));
  if (isScalar(x) === isScalar(y)) return Number(x === y);
  const [scalar, text] = isScalar(x) ? [x, String(y)] : [y, String(x)];
  const spelled = scalarOf(text);
  if (spelled === undefined || Number(spelled) !== Number(scalar)) return 0;
  // The number 1067 may have been the code 01067, or another one.
  const isPlain = typeof spelled === 'boolean' || String(spelled) === text;
  return isPlain ? 1 : new Unusable('compares a number with another spelling of it: send both as numbers or as texts');
}

/** Notation and description of each transformation. */
export const TRANSFORMATION_TEXTS: readonly (readonly [string, string])[] = Object.entries(TRANSFORMATIONS).map(
  ([name, { takes, gives }]) => {
    const names = takes.map((wants, i) => (wants === 'constant' ? 'ab'[i - takes.indexOf(wants)] : 'xy'[i]));
    return [`${name}(${names.join(', ')})`, gives];
  },
);
