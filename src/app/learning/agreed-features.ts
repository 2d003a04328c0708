/**
 * Computes the numbers that a shared model reads of a proposal. Every validator must compute the same bits, so all arithmetic is
 * on integers. The results are multiples of a power of two, which single precision holds exactly.
 */

import { PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import { namedValue } from '../../protocol/named-value.ts';
import { hashEnd, hashStart, hashStep } from '../../protocol/text-hash.ts';
import {
  type CategoryFeatures,
  MAX_CATEGORIES,
  type NumberFeatures,
  STEPS,
  stepsBelow,
  writeColumn,
} from './column-features.ts';

/** Hashed character n-grams of one text field. Each one that occurs gets the value 1 / √(number of different n-grams). */
export interface NgramFeatures {
  readonly type: 'ngrams';
  readonly field: string;
  /** Numbers in a row, 16 … 4096. */
  readonly size: number;
  /** Shortest and longest n-gram, 1 … 8. */
  readonly lengths: readonly [number, number];
}

/** One numeric field, divided into bins at agreed values such as its quantiles. */
export interface BinnedField {
  readonly name: string;
  /**
   * 2 … 33 ascending integers. The row has one number for each pair of neighbours that differ. If many values of the field are
   * equal, several quantiles are equal too. Keep these duplicates, because their place shows how common the other values are.
   */
  readonly edges: readonly number[];
  /** The value is multiplied by 10 to this power, 0 … 9, and rounded. Default 0: only integers are accepted. */
  readonly decimals?: number;
}

/** For each bin of each field, how much of the bin lies below the value: 0 … 1. */
export interface BinFeatures {
  readonly type: 'bins';
  readonly fields: readonly BinnedField[];
}

/** Several features side by side. An item may lack some of them; their numbers are then 0, except a flag for this. */
export interface JoinedFeatures {
  readonly type: 'joined';
  /** 1 … 64. */
  readonly parts: readonly PlainFeatures[];
}

export type PlainFeatures = NgramFeatures | BinFeatures | NumberFeatures | CategoryFeatures;
export type FeatureSpec = PlainFeatures | JoinedFeatures;

/**
 * The values that a model reads of one item, in the order of its features: one text, or one integer for each field. Null stands
 * for a value of joined features that the item lacks.
 */
export type Source = readonly (string | number | null)[];

export const MAX_ROW = 4096;
/** Longest text that n-grams are taken from, in UTF-16 code units. Longer texts are cut off. */
export const MAX_TEXT = 253;
const MAX_NGRAM = 8;
const MAX_EDGES = 33;
const MAX_FIELDS = 64;
const MAX_DECIMALS = 9;
const ONE = 2 ** 16;
/** Factor for bins in joined features. The row of a text has the norm 1, and the row of a field about four times that. */
export const JOINED_BINS = 0.25;

/** Length of a row. */
export function rowLength(spec: FeatureSpec): number {
  if (spec.type === 'joined') return spec.parts.reduce((sum, part) => sum + rowLength(part), 0);
  if (spec.type === 'ngrams') return spec.size;
  if (spec.type !== 'bins') return spec.centres.length + Number(spec.flagsMissing);
  return spec.fields.reduce((sum, { edges }) => sum + new Set(edges).size - 1, 0);
}

/** Number of values in a source. */
function sourceLength(spec: PlainFeatures): number {
  return spec.type === 'bins' ? spec.fields.length : 1;
}

/** The numeric fields that the features read; none if they read a text. */
export function numericFields(spec: PlainFeatures): readonly BinnedField[] {
  if (spec.type === 'number') return [{ name: spec.field, edges: spec.edges, decimals: spec.decimals }];
  return spec.type === 'bins' ? spec.fields : [];
}

/**
 * The values that the features need, by their names in `data`. Null when one is missing or has another type. For joined features,
 * one complete part is enough.
 *
 * Validators check published labels with this function, so its results must never change. To score a record, use `SourceReader`.
 */
export function sourceOf(spec: FeatureSpec, data: Readonly<Record<string, unknown>>): Source | null {
  if (spec.type === 'joined') {
    const source = spec.parts.flatMap((part) => sourceOf(part, data) ?? Array<null>(sourceLength(part)).fill(null));
    return source.every((value) => value === null) ? null : source;
  }
  if (spec.type === 'ngrams' || spec.type === 'categories') {
    const text = valueAt(data, spec.field);
    return typeof text === 'string' && text !== '' ? [text.slice(0, MAX_TEXT)] : null;
  }
  const values = numericFields(spec).map(({ name, decimals = 0 }) => integerOf(valueAt(data, name), decimals));
  return values.every((value) => Number.isSafeInteger(value)) ? (values as number[]) : null;
}

function integerOf(value: unknown, decimals: number): unknown {
  if (typeof value === 'boolean') return Number(value);
  return typeof value === 'number' && decimals > 0 ? Math.round(value * 10 ** decimals) : value;
}

/** The value at a path such as `behaviour.sent_sum`. */
function valueAt(data: Readonly<Record<string, unknown>>, path: string): unknown {
  return namedValue(data, path.split('.'));
}

/** True when {@link sourceOf} could have returned `source`. */
function isSource(spec: FeatureSpec, source: unknown): source is Source {
  if (!Array.isArray(source)) return false;
  if (spec.type === 'joined') {
    const parts = dividedSource(spec, source as Source);
    const isAbsent = (values: Source): boolean => values.every((value) => value === null);
    const isWhole = source.length === spec.parts.reduce((sum, part) => sum + sourceLength(part), 0);
    return (
      isWhole && !isAbsent(source) && parts.every(({ part, values }) => isAbsent(values) || isSource(part, values))
    );
  }
  if (spec.type === 'bins' || spec.type === 'number')
    return source.length === sourceLength(spec) && source.every(Number.isSafeInteger);
  const [text] = source as readonly unknown[];
  return source.length === 1 && typeof text === 'string' && text !== '' && text.length <= MAX_TEXT;
}

/**
 * Parses the values in a JSON text. Returns null unless the text is the one encoding of a source that {@link sourceOf} could have
 * returned. Never throws.
 */
export function readSource(spec: FeatureSpec, json: string): Source | null {
  try {
    const source: unknown = parseJson(json);
    return isSource(spec, source) && JSON.stringify(source) === json ? source : null;
  } catch {
    return null;
  }
}

function dividedSource(
  spec: JoinedFeatures,
  source: Source,
): { readonly part: PlainFeatures; readonly values: Source }[] {
  let from = 0;
  return spec.parts.map((part) => {
    const values = source.slice(from, from + sourceLength(part));
    from += sourceLength(part);
    return { part, values };
  });
}

/** Writes the row of one source to `out` from `at` on. `out` must be zeros there. */
export function writeRow(spec: FeatureSpec, source: Source, out: Float32Array, at: number): void {
  if (spec.type === 'joined') return writeJoined(spec, source, out, at);
  if (spec.type === 'ngrams') return writeNgrams(spec, source[0] as string, out, at);
  if (spec.type !== 'bins') return writeColumn(spec, source[0] as Source[number], out, at);
  let next = at;
  for (const [i, { edges }] of spec.fields.entries()) {
    for (let bin = 0; bin + 1 < edges.length; bin++) {
      const [from, to] = [edges[bin]!, edges[bin + 1]!];
      if (from < to) out[next++] = binValue(source[i] as number, from, to, bin, edges.length - 1);
    }
  }
}

function writeJoined(spec: JoinedFeatures, source: Source, out: Float32Array, at: number): void {
  let [from, read] = [at, 0];
  for (const part of spec.parts) {
    const end = from + rowLength(part);
    const value = source[read] as Source[number];
    if (part.type === 'number' || part.type === 'categories') writeColumn(part, value, out, from);
    else if (value !== null) writeRow(part, source.slice(read, read + sourceLength(part)), out, from);
    read += sourceLength(part);
    if (part.type === 'bins') for (let i = from; i < end; i++) out[i]! *= JOINED_BINS;
    from = end;
  }
}

/**
 * The position of a value in its bin, centred around 0. If the edges are quantiles, a share of 1 − (bin + ½) / bins of all values
 * lies beyond the middle of a bin, which gives the mean. The distance from the mean is doubled, because gradient descent is
 * faster when features are of the size of 1.
 */
function binValue(value: number, from: number, to: number, bin: number, bins: number): number {
  const mean = STEPS - Math.floor(((2 * bin + 1) * STEPS) / (2 * bins));
  return (2 * (stepsBelow(value, from, to) - mean)) / STEPS;
}

/** The places of a text's n-grams in a row of `size` numbers. */
export function ngramPlaces(text: string, size: number, [shortest, longest]: NgramFeatures['lengths']): Set<number> {
  const marked = `<${text}>`;
  const found = new Set<number>();
  for (let from = 0; from < marked.length; from++) {
    let state = hashStart(0);
    for (let i = from; i < Math.min(marked.length, from + longest); i++) {
      state = hashStep(state, marked.charCodeAt(i));
      if (i - from + 1 >= shortest) found.add(hashEnd(state) % size);
    }
  }
  return found;
}

function writeNgrams({ size, lengths }: NgramFeatures, text: string, out: Float32Array, at: number): void {
  const found = ngramPlaces(text, size, lengths);
  const value = inverseRoot(found.size) / ONE;
  for (const id of found) out[at + id] = value;
}

const inverseRoots: number[] = [];

/** ⌊2¹⁶ / √count⌋, found by comparing integers, because engines may round square roots differently. */
export function inverseRoot(count: number): number {
  let root = inverseRoots[count];
  if (root === undefined) {
    root = ONE;
    while (root * root * count > ONE * ONE) root--;
    inverseRoots[count] = root;
  }
  return root;
}

/** Checks the features of a genesis document. Throws `APP_STATE_INVALID`. */
export function parseFeatures(json: unknown, path: string): FeatureSpec {
  const refuse = (field: string, expected: string): never => {
    throw new PqError('APP_STATE_INVALID', `${path}${field} must be ${expected}`, {
      path: `${path}${field}`,
      expected,
    });
  };
  const spec = (typeof json === 'object' && json !== null ? json : {}) as Partial<Record<string, unknown>>;
  if (spec.type === 'joined') {
    const parts: readonly unknown[] = Array.isArray(spec.parts) ? spec.parts : [];
    if (parts.length < 1 || parts.length > MAX_FIELDS) refuse('.parts', `1 to ${MAX_FIELDS} features`);
    const plain = parts.map((part, i) => {
      const isPlain = (part as Partial<FeatureSpec> | null)?.type !== 'joined';
      return (
        isPlain ? parseFeatures(part, `${path}.parts[${i}]`) : refuse(`.parts[${i}]`, 'plain features')
      ) as PlainFeatures;
    });
    const joined = { type: 'joined', parts: plain } as const;
    return rowLength(joined) <= MAX_ROW
      ? joined
      : refuse('.parts', `features with at most ${MAX_ROW} numbers together`);
  }
  if (spec.type === 'number' || spec.type === 'categories') return parseColumn(spec, refuse);
  if (spec.type === 'ngrams') {
    const lengths: readonly unknown[] = Array.isArray(spec.lengths) ? spec.lengths : [];
    if (!isName(spec.field)) refuse('.field', 'the name of a text field');
    if (!isBetween(spec.size, 16, MAX_ROW)) refuse('.size', `an integer of 16 to ${MAX_ROW}`);
    const isRange = lengths.length === 2 && isBetween(lengths[0], 1, MAX_NGRAM);
    if (!isRange || !isBetween(lengths[1], Number(lengths[0]), MAX_NGRAM))
      refuse('.lengths', '[shortest, longest], 1 to 8');
    return json as NgramFeatures;
  }
  if (spec.type !== 'bins') refuse('.type', "'ngrams', 'bins', 'number', 'categories' or 'joined'");
  const fields: readonly (Partial<Record<keyof BinnedField, unknown>> | null)[] = Array.isArray(spec.fields)
    ? spec.fields
    : [];
  if (!isBetween(fields.length, 1, MAX_FIELDS)) refuse('.fields', `1 to ${MAX_FIELDS} fields`);
  for (const [i, field] of fields.entries()) {
    const { name, edges, decimals = 0 } = field ?? {};
    if (!isBetween(decimals, 0, MAX_DECIMALS)) refuse(`.fields[${i}].decimals`, `an integer of 0 to ${MAX_DECIMALS}`);
    if (!isName(name)) refuse(`.fields[${i}].name`, 'the name of a numeric field');
    const values: readonly unknown[] = Array.isArray(edges) ? edges : [];
    const isAscending = values.every(
      (edge, at) => Number.isSafeInteger(edge) && (at === 0 || Number(edge) >= Number(values[at - 1])),
    );
    if (!isBetween(values.length, 2, MAX_EDGES) || !isAscending || values[0] === values.at(-1))
      refuse(`.fields[${i}].edges`, '2 to 33 ascending integers, not all equal');
  }
  if (rowLength(json as BinFeatures) > MAX_ROW) refuse('.fields', `fields with at most ${MAX_ROW} bins together`);
  return json as BinFeatures;
}

/** Unknown fields are refused: a validator that ignored a field of a later release would compute other rows. */
function parseColumn(
  spec: Partial<Record<string, unknown>>,
  refuse: (field: string, expected: string) => never,
): NumberFeatures | CategoryFeatures {
  const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
  const [edges, values, centres] = [listOf(spec.edges), listOf(spec.values), listOf(spec.centres)];
  const isNumber = spec.type === 'number';
  if (!isName(spec.field)) refuse('.field', 'the name of a field');
  if (typeof spec.flagsMissing !== 'boolean') refuse('.flagsMissing', 'true or false');
  if (isNumber) {
    if (!isBetween(spec.decimals, 0, MAX_DECIMALS)) refuse('.decimals', `an integer of 0 to ${MAX_DECIMALS}`);
    const isAscending = edges.every(
      (edge, at) => Number.isSafeInteger(edge) && (at === 0 || Number(edge) > Number(edges[at - 1])),
    );
    if (!isBetween(edges.length, 2, MAX_EDGES) || !isAscending)
      refuse('.edges', `2 to ${MAX_EDGES} strictly ascending integers`);
  } else if (
    !isBetween(values.length, 1, MAX_CATEGORIES) ||
    !values.every(isName) ||
    new Set(values).size < values.length
  )
    refuse('.values', `1 to ${MAX_CATEGORIES} different texts of 1 to ${MAX_TEXT} characters`);
  const count = isNumber ? edges.length - 1 : values.length;
  if (centres.length !== count || !centres.every((centre) => isBetween(centre, 0, STEPS)))
    refuse('.centres', `${count} integers of 0 to ${STEPS}`);
  const known = ['type', 'field', 'centres', 'flagsMissing', ...(isNumber ? ['edges', 'decimals'] : ['values'])];
  const unknown = Object.keys(spec).find((key) => !known.includes(key));
  if (unknown !== undefined) refuse(`.${unknown}`, 'absent: there is no such field');
  return spec as unknown as NumberFeatures | CategoryFeatures;
}

function isName(name: unknown): boolean {
  return typeof name === 'string' && name !== '' && name.length <= MAX_TEXT;
}

function isBetween(value: unknown, least: number, most: number): boolean {
  return Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
}
