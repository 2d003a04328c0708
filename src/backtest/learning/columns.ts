/** Turns the columns of labelled records into agreed features: quantile bins of numbers, categories, and n-grams of other texts. */
import {
  type JoinedFeatures,
  MAX_ROW,
  MAX_TEXT,
  type PlainFeatures,
  rowLength,
} from '../../app/learning/agreed-features.ts';
import {
  type CategoryFeatures,
  MAX_CATEGORIES,
  type NumberFeatures,
  STEPS,
  stepsBelow,
} from '../../app/learning/column-features.ts';
import { fittingLayers, layeredRate, longestRow, MAX_WEIGHTS } from '../../app/learning/hidden-layers.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { UsageError } from '../../common/errors.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import { quantile } from '../statistics.ts';

/** Length of the rows of all texts together. */
const TEXT_NUMBERS = 3072;
const MAX_TEXT_NUMBERS = 2048;
/** Length of the rows of all categories together. */
const CATEGORY_NUMBERS = 2048;
/** Records that a category needs, and the flag for a missing value. The model's file names its categories, so none may stand for one record. */
const LEAST_RECORDS = 10;
/** Share of a column's texts that must be known categories. Otherwise n-grams say more. */
const LEAST_COVERED = 0.9;
const BINS = 16;
/** Hidden layers leave room for fewer bins. */
export const LAYERED_BINS = 6;
const MIN_TEXT_NUMBERS = 16;
/** Share of the values that lies beyond each outer edge. The model's file should not hold the largest or the smallest value. */
const TAIL = 0.01;
const MAX_COLUMNS = 64;
/** Maximum number of decimals. Further ones are rounded away. */
const MAX_DECIMALS = 6;
/** A step size that suits rows with a norm of 1. */
const RATE_PER_MILLE = 30_000;
/** Length of a learning round on one machine: the shortest that is allowed. */
const INTERVAL_MS = 50;

export interface Column {
  /** Such as `amount`, or `applicant.risk`. */
  readonly path: string;
  readonly isText: boolean;
  /** True if the model must name none of the column's texts. It then reads n-grams, and no categories. */
  readonly isPrivate?: boolean | undefined;
  readonly values: readonly (string | number)[];
}

/** All fields with numbers, truth values or texts. `texts`: the columns of text. Values of another type than their column are left out. */
export function columnsOf(items: readonly TrainingItem[], texts: ReadonlySet<string>): Column[] {
  const columns = new Map<string, (string | number)[]>();
  for (const item of items) {
    const open: [string, unknown][] = Object.entries(item.data);
    // The loop also visits the entries that are added while it runs.
    for (const [path, value] of open) {
      if (typeof value === 'string' && (value === '' || !texts.has(path))) continue;
      if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') {
        const values = columns.get(path) ?? [];
        columns.set(path, values);
        values.push(typeof value === 'boolean' ? Number(value) : value);
      } else if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
        open.push(...Object.entries(value).map(([name, inner]): [string, unknown] => [`${path}.${name}`, inner]));
      }
    }
  }
  return [...columns].map(([path, values]) => ({ path, values, isText: texts.has(path) }));
}

/**
 * A model without weights that reads these `columns`. Its features are measured on the `items`, which must be of one kind. Throws
 * `RECORD_COLUMNS` if too many columns say something, or none, and `MODEL_LAYERS` if the `hidden` layers do not fit.
 */
export function specOf(
  items: readonly TrainingItem[],
  columns: readonly Omit<Column, 'values'>[],
  hidden?: readonly number[],
): SharedModelSpec {
  const features = featuresOf(measuredColumns(items, columns), items.length, hidden ? LAYERED_BINS : BINS, hidden);
  if (hidden !== undefined && rowLength(features) > longestRow(hidden)) throw tooManyWeights(features, hidden);
  const rejected = items.filter(({ reject }) => reject).length;
  return {
    name: 'learned',
    kind: items[0]!.kind,
    features,
    intervalMs: INTERVAL_MS,
    ratePerMille: Math.max(1, Math.round(RATE_PER_MILLE / features.parts.length)),
    rejectPercent: Math.min(99, Math.max(1, Math.round((100 * rejected) / items.length))),
    ...(hidden && { hidden, ratePerMille: layeredRate(features) }),
  };
}

/** These `columns` with the values of the `items`. */
export function measuredColumns(items: readonly TrainingItem[], columns: readonly Omit<Column, 'values'>[]): Column[] {
  const texts = new Set(columns.flatMap(({ path, isText }) => (isText ? [path] : [])));
  const byPath = new Map(columns.map((column) => [column.path, column]));
  return columnsOf(items, texts).flatMap(({ path, values }) =>
    byPath.has(path) ? { ...byPath.get(path)!, values } : [],
  );
}

function tooManyWeights(features: JoinedFeatures, layers: readonly number[]): UsageError {
  const row = rowLength(features);
  const fitting = fittingLayers(row, layers);
  const advice = fitting === undefined ? 'Leave out --layers and --deep' : `Give --layers ${fitting}`;
  const message = `A shared model has at most ${MAX_WEIGHTS} weights, so --layers ${layers} leaves room for ${longestRow(layers)} inputs. The ${features.parts.length} columns make ${row}. ${advice}, or leave out columns with --without.`;
  return new UsageError('MODEL_LAYERS', message, { layers, fitting, limit: MAX_WEIGHTS });
}

/** The features of columns that were taken from so many `records`. Leaves out columns in which all records have the same value. */
export function featuresOf(
  columns: readonly Column[],
  records: number,
  mostBins: number,
  hidden?: readonly number[],
): JoinedFeatures {
  const flagsMissing = ({ values }: Column): boolean => records - values.length >= LEAST_RECORDS;
  const mostCategories = Math.min(MAX_CATEGORIES, CATEGORY_NUMBERS / columns.filter(({ isText }) => isText).length);
  // Null stands for n-grams, whose size depends on the room that the other features leave.
  const telling = columns.flatMap((column): { field: string; part: PlainFeatures | null }[] => {
    if (new Set(column.values).size === 1 && !flagsMissing(column)) return [];
    const part = column.isText ? categories(column, mostCategories) : bins(column, mostBins);
    return [{ field: column.path, part: part && { ...part, flagsMissing: flagsMissing(column) } }];
  });
  if (telling.length === 0 || telling.length > MAX_COLUMNS) {
    const message = `There must be 1 to ${MAX_COLUMNS} columns with different values beside the label, not ${telling.length}: leave some out with --without.`;
    throw new UsageError('RECORD_COLUMNS', message, { columns: telling.length });
  }
  const longest = hidden ? longestRow(hidden) : MAX_ROW;
  const room = telling.reduce((left, { part }) => left - (part === null ? 0 : rowLength(part)), longest);
  const texts = Math.max(1, telling.filter(({ part }) => part === null).length);
  const each = Math.max(MIN_TEXT_NUMBERS, Math.floor(Math.min(TEXT_NUMBERS, room) / texts));
  const size = Math.min(MAX_TEXT_NUMBERS, hidden ? each : 2 ** Math.floor(Math.log2(each)));
  return {
    type: 'joined',
    parts: telling.map(({ field, part }) => part ?? { type: 'ngrams', field, size, lengths: [2, 5] }),
  };
}

/** Null if the texts are not a few that come again and again. */
function categories({ path, values, isPrivate }: Column, most: number): Omit<CategoryFeatures, 'flagsMissing'> | null {
  if (isPrivate) return null;
  const all = counted(values.map((value) => String(value).slice(0, MAX_TEXT)));
  if (all.length > most) return null;
  const common = all.filter(([, count]) => count >= LEAST_RECORDS);
  if (common.reduce((sum, [, count]) => sum + count, 0) < LEAST_COVERED * values.length) return null;
  const centres = common.map(([, count]) => Math.round((STEPS * count) / values.length));
  return { type: 'categories', field: path, values: common.map(([value]) => value), centres };
}

function bins({ path, values }: Column, count: number): Omit<NumberFeatures, 'flagsMissing'> {
  const numbers = values as readonly number[];
  const largest = numbers.reduce((most, value) => Math.max(most, Math.abs(value)), 1);
  const room = Math.floor(Math.log10(Number.MAX_SAFE_INTEGER / largest));
  const digits = new Set(numbers.map((value) => (Number.isInteger(value) ? 0 : decimalsOf(value))));
  const decimals = Math.max(0, Math.min(room, MAX_DECIMALS, Math.max(...digits)));
  const integers = numbers.map((value) => Math.round(value * 10 ** decimals));
  const edges = edgesOf(integers, count);
  const centres = edges.slice(1).map((to, bin) => {
    const steps = integers.reduce((sum, value) => sum + stepsBelow(value, edges[bin]!, to), 0);
    return Math.round(steps / integers.length);
  });
  return { type: 'number', field: path, decimals, edges, centres };
}

/** Rounded quantiles. The commonest value is one edge and no more. Otherwise a column that is mostly zero would get a single bin. */
function edgesOf(integers: readonly number[], count: number): number[] {
  const [commonest] = counted(integers)[0]!;
  const others = integers.filter((value) => value !== commonest).sort((a, b) => a - b);
  const shares = Array.from({ length: count + 1 }, (_, i) => Math.min(1 - TAIL, Math.max(TAIL, i / count)));
  const cuts = [commonest, ...(others.length === 0 ? [] : shares.map((share) => quantile(others, share)))];
  const span = Math.max(...cuts) - Math.min(...cuts);
  const edges = [...new Set(cuts.map((cut) => rounded(cut, span)))].sort((a, b) => a - b);
  return edges.length > 1 ? edges : [edges[0]!, edges[0]! + 1];
}

/** Rounds to two digits. A value that is larger than the `span` of its column, such as a year, keeps two digits of that span. */
function rounded(value: number, span: number): number {
  const digits = Math.floor(Math.log10(Math.min(Math.abs(value), span))) + 1;
  const unit = 10 ** Math.max(0, digits - 2);
  const limit = Number.MAX_SAFE_INTEGER - 1;
  return Math.min(limit, Math.max(-limit, Math.round(value / unit) * unit));
}

/** The different values with their counts, the commonest first. */
function counted<Value>(values: readonly Value[]): [Value, number][] {
  const counts = new Map<Value, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a);
}

/** Number of decimals. */
function decimalsOf(value: number): number {
  const [digits = '', exponent = '0'] = String(value).split('e');
  return Math.max(0, (digits.split('.')[1]?.length ?? 0) - Number(exponent));
}
