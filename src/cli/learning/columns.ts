/** Turns the columns of labelled records into agreed features: n-grams of texts, quantile bins of numbers. */
import type { BinFeatures, FeatureSpec, NgramFeatures } from '../../app/learning/agreed-features.ts';
import { UsageError } from '../exit.ts';
import type { ModelRecord } from '../model/records.ts';
import { quantile } from '../statistics.ts';

/** Length of the rows of all texts together. */
const TEXT_NUMBERS = 3072;
const MAX_TEXT_NUMBERS = 2048;
const BINS = 16;
const MAX_COLUMNS = 64;
/** Maximum number of decimals. Further ones are rounded away. */
const MAX_DECIMALS = 6;

export interface Column {
  /** Such as `amount`, or `applicant.risk`. */
  readonly path: string;
  readonly isText: boolean;
  readonly values: readonly (string | number)[];
}

/** All fields with numbers, truth values or texts. `texts`: the columns of text. Values of another type than their column are left out. */
export function columnsOf(records: readonly ModelRecord[], texts: ReadonlySet<string>): Column[] {
  const columns = new Map<string, (string | number)[]>();
  for (const { item } of records) {
    const open: [string, unknown][] = Object.entries(item.data);
    // The loop also visits the entries that are added while it runs.
    for (const [path, value] of open) {
      if (typeof value === 'string' && !texts.has(path)) continue;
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

/** Leaves out columns with a single value, which say nothing. Throws `RECORD_COLUMNS` if too many columns are left, or none. */
export function featuresOf(columns: readonly Column[]): FeatureSpec {
  const telling = columns.filter(({ values }) => new Set(values).size > 1);
  if (telling.length === 0 || telling.length > MAX_COLUMNS) {
    const message = `There must be 1 to ${MAX_COLUMNS} columns with different values beside the label, not ${telling.length}: leave some out with --without.`;
    throw new UsageError('RECORD_COLUMNS', message, { columns: telling.length });
  }
  const texts = telling.filter(({ isText }) => isText).length;
  const size = Math.min(MAX_TEXT_NUMBERS, 2 ** Math.floor(Math.log2(TEXT_NUMBERS / Math.max(1, texts))));
  const parts = telling.map((column) => (column.isText ? ngrams(column, size) : bins(column)));
  return { type: 'joined', parts };
}

function ngrams({ path }: Column, size: number): NgramFeatures {
  return { type: 'ngrams', field: path, size, lengths: [2, 5] };
}

function bins({ path, values }: Column): BinFeatures {
  const numbers = values as readonly number[];
  const largest = numbers.reduce((most, value) => Math.max(most, Math.abs(value)), 1);
  const room = Math.floor(Math.log10(Number.MAX_SAFE_INTEGER / largest));
  const digits = new Set(numbers.map((value) => (Number.isInteger(value) ? 0 : decimalsOf(value))));
  const decimals = Math.max(0, Math.min(room, MAX_DECIMALS, Math.max(...digits)));
  const ascending = numbers.map((value) => Math.round(value * 10 ** decimals)).sort((a, b) => a - b);
  const cuts = Array.from({ length: BINS - 1 }, (_, i) => quantile(ascending, (i + 1) / BINS));
  const edges = [...new Set([ascending[0]!, ...cuts, ascending.at(-1)!])];
  return { type: 'bins', fields: [{ name: path, edges, decimals }] };
}

/** Number of decimals. */
function decimalsOf(value: number): number {
  const [digits = '', exponent = '0'] = String(value).split('e');
  return Math.max(0, (digits.split('.')[1]?.length ?? 0) - Number(exponent));
}
