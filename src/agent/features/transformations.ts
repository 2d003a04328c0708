/**
 * Features of a list: a field by its name, or a field after one of a few fixed transformations. They have no fitted parameters,
 * and do not depend on the time.
 */
import { isDeepStrictEqual } from 'node:util';
import { PqError } from '../../errors.ts';
import { isScalar, scalarOf, Unusable, type Wanted, wrongType } from '../records/values.ts';
import { type Field, WHOLE_RECORD } from './fields.ts';

interface Transformation {
  /** The type of each argument. */
  readonly takes: readonly (Wanted | 'constant')[];
  /** True if the model need not abstain when a value is missing. */
  readonly isOptional?: boolean;
  /** Description in docs/models.md. A test checks that the page has the same text. */
  readonly gives: string;
  readonly apply: (...values: never[]) => number | Unusable;
}

const TRANSFORMATIONS: Readonly<Record<string, Transformation>> = {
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
    gives: "x, or the constant if the record has no x: a number, `nan`, or for a text input a text such as ''",
    apply: (x: number | undefined, otherwise: number) => x ?? otherwise,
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
};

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
    const names = takes.map((wants, i) => (wants === 'constant' ? 'constant' : 'xy'[i]));
    return [`${name}(${names.join(', ')})`, gives];
  },
);

/** One feature of a list. */
export interface Feature {
  readonly fields: readonly Field[];
  /** Computes the feature from the values of its fields. The result may be {@link Unusable}. */
  readonly valueOf: (values: readonly unknown[]) => unknown;
  /** True if the feature is the value of its only field. */
  readonly isField?: boolean;
}

/** `log1p(amount)`: name and arguments. */
export const TRANSFORMATION_CALL = /^([a-z][a-z0-9_]*)\((.*)\)$/s;

/** True if a name has the form of a function of fields. `isKnown`: it must also be one that exists. */
export function isTransformation(text: string, isKnown: boolean): boolean {
  const name = TRANSFORMATION_CALL.exec(text)?.[1];
  return name !== undefined && (!isKnown || Object.hasOwn(TRANSFORMATIONS, name));
}

function refuse(name: string, message: string): never {
  throw new PqError('MODEL_FEATURE', message, { name });
}

function plainFeature(field: Field): Feature {
  return { fields: [field], valueOf: ([value]) => value, isField: true };
}

/** A feature for a numeric input. Throws `MODEL_FEATURE`. */
export function numberFeature(text: string): Feature {
  const [, name, list = ''] = TRANSFORMATION_CALL.exec(text) ?? [];
  if (name === undefined) return plainFeature(fieldAt(text, 'number', text));
  const transformation = Object.hasOwn(TRANSFORMATIONS, name) ? TRANSFORMATIONS[name] : undefined;
  if (transformation === undefined) {
    const known = Object.keys(TRANSFORMATIONS).join(', ');
    refuse(text, `There is no transformation "${name}" for a number, as in "${text}": use a field or one of ${known}.`);
  }
  const { takes, isOptional = false, apply } = transformation;
  const parts = argumentsOf(list);
  if (parts.length !== takes.length)
    refuse(text, `"${text}" must have ${takes.length} argument(s): see docs/models.md for what ${name} takes.`);
  const compared = quotedText(parts[1] ?? '');
  const known = compared ? { categories: [compared] } : {};
  const fields: Field[] = [];
  const sources = parts.map((part, i) => {
    const wants = takes[i]!;
    if (wants === 'constant') return { constant: constantOf(part, text) };
    const literal = wants === 'value' && i > 0 ? (quotedText(part) ?? scalarOf(part)) : undefined;
    if (literal !== undefined) return { constant: literal };
    if (part.startsWith('"')) refuse(text, `Write a text in single quotes, as in equal(country, 'DE'), not ${text}.`);
    return { field: fields.push({ ...fieldAt(part, wants, text), isOptional, ...known }) - 1 };
  });
  const call = apply as (...values: unknown[]) => number | Unusable;
  return {
    fields,
    valueOf: (values) =>
      call(...sources.map(({ constant, field }) => (field === undefined ? constant : values[field]))),
  };
}

/**
 * A feature for an input that takes text: a field, `default(field, 'text')`, or `text()` for the whole record. `categories`: the
 * texts that the model knows. Throws `MODEL_FEATURE`.
 */
export function textFeature(text: string, categories?: readonly string[]): Feature {
  const fieldOf = (path: string): Field => ({ ...fieldAt(path, 'text', text), ...(categories && { categories }) });
  const [, name, list = ''] = TRANSFORMATION_CALL.exec(text) ?? [];
  if (name === undefined || text === WHOLE_RECORD) return plainFeature(fieldOf(text));
  const [path = '', constant = '', ...rest] = argumentsOf(list);
  const otherwise = quotedText(constant);
  if (name !== 'default' || otherwise === undefined || rest.length > 0) {
    const message = `"${text}" goes into an input for text: write a field, default(field, ''), or ${WHOLE_RECORD} for the record.`;
    refuse(text, message);
  }
  return { fields: [{ ...fieldOf(path), isOptional: true }], valueOf: ([value]) => value ?? otherwise };
}

/** True for `default(field, 'text')`, which only an input for text takes. */
export function isTextDefault(text: string): boolean {
  const [, name, list = ''] = TRANSFORMATION_CALL.exec(text) ?? [];
  return name === 'default' && quotedText(argumentsOf(list)[1] ?? '') !== undefined;
}

/** The text between single quotes; undefined for any other argument. */
function quotedText(argument: string): string | undefined {
  return /^'(.*)'$/s.exec(argument)?.[1];
}

function fieldAt(path: string, wants: Wanted, feature: string): Field {
  if (path === '' || path.startsWith("'")) refuse(feature, `"${feature}" names no field: write one, such as amount.`);
  return { path, wants, isOptional: false };
}

function constantOf(text: string, feature: string): number {
  if (text === 'nan') return Number.NaN;
  const value = text === '' ? Number.NaN : Number(text);
  return Number.isFinite(value) ? value : refuse(feature, `The last argument of "${feature}" must be a number or nan.`);
}

/** Splits the arguments at commas outside of quotes. */
function argumentsOf(list: string): string[] {
  return (list.match(/(?:'[^']*'|[^,'])+/g) ?? []).map((part) => part.trim());
}
