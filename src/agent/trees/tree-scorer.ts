/** Computes probabilities and contributions from the values of proposals with trees. It runs in the validator's process or in a child process. */
import { type Calibration, calibrate, sigmoid } from '../calibration.ts';
import type { Extractor } from '../features/extractor.ts';
import type { Field, Row, Unread } from '../features/fields.ts';
import { type Feature, numberFeature } from '../features/transformations.ts';
import { Unusable } from '../records/values.ts';
import type { Ensemble } from './ensemble.ts';
import { thresholdsByColumn } from './float32.ts';
import { marginScorer } from './margins.ts';
import { rivalCodes } from './rivals.ts';
import { contributionsOf } from './shap.ts';
import { type Category, looksLikeCode, type Rivals } from './trained.ts';

const FLOAT32_MAX = 3.4028234663852886e38;
/** Readings whose risks are this close give the same score. */
const SAME_RISK = 1e-7;
const LIKE_CODE = new Unusable('is no known category, and may be a code: write "categories" into the card');
const NO_CODE = new Unusable('has no known code: write "categories" into the card');
const UNKNOWN = 'is a category that the model was not trained on';
/** Saving such a model with a later version hides the damage. */
const MAYBE_DAMAGED = `${UNKNOWN}, or XGBoost before 3.4 has damaged its name: write "categories" into the card`;
const OTHER_BLANKS = new Unusable('differs from a category of the model only in outer blanks: write it as in training');
const AMBIGUOUS = new Unusable('fits several categories of the model: train it with distinct texts');

export interface TreeColumn {
  /** The path of a field, or a function of fields if `isFeature`. */
  readonly name: string;
  readonly isFeature: boolean;
  readonly categories?: readonly Category[] | undefined;
  /** True if the categories might belong to another column. A plain code in a record is a sign of that. */
  readonly mayBeCodes?: boolean;
  readonly lacksCodes?: boolean;
  /** True if the card gives its categories. */
  readonly isStated?: boolean;
  /** True if an absent field stands for the category "". */
  readonly isAbsentEmpty?: boolean;
  /** True if Python rounds its values to float32. */
  readonly isRounded?: boolean;
}

/** Plain data, because it is sent to the child process. */
export interface TreePlan {
  readonly ensemble: Ensemble;
  readonly columns: readonly TreeColumn[];
  /** LightGBM and forests take an unknown category as missing. XGBoost refuses it. */
  readonly takesUnknown: boolean;
  /** The numbers that stand for a missing value, as float32. */
  readonly missing?: readonly number[];
  readonly rivals?: Rivals;
  /** −1 if class 0 means "reject". */
  readonly sign: 1 | -1;
  readonly calibration: Calibration;
}

type Entry = keyof Rivals;

/** One way in which Python might score a row. */
interface Reading {
  readonly values: Float64Array;
  readonly roots: Int32Array;
  /** The entries of a card in which it differs from the usual reading. */
  readonly entries: readonly Entry[];
}

export class TreeScorer {
  /** It reads only the columns that some split uses. */
  readonly extractor: Extractor;
  readonly #plan: TreePlan;
  readonly #usual: TreeExtractor;
  readonly #rivalCodes: ReturnType<typeof rivalCodes> | undefined;
  /** For each column that may be rounded, its thresholds as float32. Rounding matters only to a value that becomes one of them. */
  readonly #edges: ReadonlyMap<number, ReadonlySet<number>>;
  readonly #hasRivals: boolean;
  /** One scorer for each list of roots. Each is made on first use, because the validator's own process mostly reads fields. */
  readonly #margins = new Map<Int32Array, (values: Float64Array) => Float64Array>();

  /** Throws `MODEL_FEATURE`. */
  constructor(plan: TreePlan) {
    this.#plan = plan;
    this.#usual = treeExtractor(plan);
    this.#rivalCodes = plan.rivals?.categories && rivalCodes(plan.rivals.categories);
    const rounded = plan.rivals?.singlePrecision ?? [];
    const thresholds = rounded.length > 0 ? thresholdsByColumn(plan.ensemble) : [];
    this.#edges = new Map(rounded.map((column) => [column, new Set(thresholds[column]!.map(Math.fround))]));
    this.#hasRivals = Object.values(plan.rivals ?? {})
      .flat()
      .some((rival) => rival !== undefined);
    this.extractor = { ...this.#usual, refusal: (row) => this.#usual.refusal?.(row) ?? this.#disagreement(row) };
  }

  /** Calibrated P(should be rejected) of each row, or NaN. */
  score(rows: readonly Row[]): Float64Array {
    return this.logOdds(rows).map((margin) => this.#probability(margin));
  }

  /** The log-odds of a rejection before the calibration, or NaN. */
  logOdds(rows: readonly Row[]): Float64Array {
    const { values, isRead } = this.#read(rows);
    return this.#marginsOf(values).map((margin, row) =>
      isRead[row] && this.#openEntries(rows[row]!).length === 0 ? margin : Number.NaN,
    );
  }

  #probability(margin: number): number {
    return calibrate(this.#plan.calibration, 'probability', sigmoid(margin));
  }

  #marginsOf(values: Float64Array, roots = this.#plan.ensemble.roots): Float64Array {
    if (!this.#margins.has(roots)) this.#margins.set(roots, marginScorer({ ...this.#plan.ensemble, roots }));
    return this.#margins.get(roots)!(values).map((margin) => this.#plan.sign * margin);
  }

  /** The entries of a card without which the row gets no score. */
  #openEntries(row: Row): readonly Entry[] {
    if (!this.#hasRivals) return [];
    const readings = this.#readingsOf(row);
    if (readings === null) return ['categories'];
    if (readings.length === 1) return [];
    const risks = readings.map(({ values, roots }) => this.#probability(this.#marginsOf(values, roots)[0]!));
    const differing = readings.filter((_, i) => !(Math.abs(risks[i]! - risks[0]!) <= SAME_RISK));
    const fewest = Math.min(...differing.map(({ entries }) => entries.length));
    return [...new Set(differing.flatMap(({ entries }) => (entries.length === fewest ? entries : [])))];
  }

  /** The usual reading, and then all combinations of its rivals. Null if there are too many. */
  #readingsOf(row: Row): Reading[] | null {
    const { useTrees, missingValue = [] } = this.#plan.rivals ?? {};
    const { values } = this.#read([row]);
    const recoded = this.#rivalCodes ? this.#rivalCodes(this.#usual.openCells(row), values) : [];
    if (recoded === null) return null;
    const readings: Reading[] = [{ values, roots: this.#plan.ensemble.roots, entries: [] }];
    const vary = (entry: Entry, rivalsOf: (reading: Reading) => Partial<Reading>[]): void => {
      for (const base of [...readings])
        for (const rival of rivalsOf(base)) readings.push({ ...base, ...rival, entries: [...base.entries, entry] });
    };
    vary('categories', () =>
      recoded.map((changes) => ({ values: changes.reduce((all, change) => all.with(...change), values) })),
    );
    vary('missingValue', (base) =>
      missingValue
        .filter(({ value, columns }) => columns.some((column) => base.values[column] === value))
        .map(({ value }) => ({ values: base.values.map((each) => (each === value ? Number.NaN : each)) })),
    );
    const round = (value: number, column: number): number =>
      this.#edges.get(column)?.has(Math.fround(value)) ? Math.fround(value) : value;
    vary('singlePrecision', (base) =>
      base.values.some((value, column) => !Object.is(round(value, column), value))
        ? [{ values: base.values.map(round) }]
        : [],
    );
    vary('useTrees', () => (useTrees ? [{ roots: useTrees }] : []));
    return readings;
  }

  #disagreement(row: Row): Unread | null {
    const entries = this.#openEntries(row).map((entry) => `"${entry}"`);
    if (entries.length === 0) return null;
    const problem = `depends on how the model was trained: write ${entries.join(' and ')} into the card`;
    return { path: 'the score', wants: 'value', isOptional: false, problem };
  }

  /** One number for each column of each row, or NaN. `roots`: the trees that count. */
  contributions(rows: readonly Row[], roots = this.#plan.ensemble.roots): Float64Array {
    const { sign } = this.#plan;
    const ensemble = { ...this.#plan.ensemble, roots };
    const { values, isRead } = this.#read(rows);
    const all = new Float64Array(values.length).fill(Number.NaN);
    for (const row of rows.keys())
      if (isRead[row]) all.set(contributionsOf(ensemble, values, row), row * ensemble.columns);
    return all.map((value) => sign * value + 0);
  }

  /** The fields that a column reads. */
  pathsOf(column: number): string[] {
    const { fields } = featureOf(this.#plan.columns[column]!, this.#plan.takesUnknown);
    return [...new Set(fields.map(({ path }) => path))];
  }

  #read(rows: readonly Row[]): { readonly values: Float64Array; readonly isRead: readonly boolean[] } {
    const out = [new Float64Array(rows.length * this.#plan.ensemble.columns)] as const;
    return { values: out[0], isRead: rows.map((values, row) => this.extractor.extract(values, row, out)) };
  }
}

interface TreeExtractor extends Extractor {
  /** The values before they become codes, by column. Undefined if a value is absent, or if the card settles its column. */
  readonly openCells: (values: Row) => unknown[];
}

function treeExtractor(plan: TreePlan): TreeExtractor {
  const { columns, inputColumns, isFloat32 } = plan.ensemble;
  const { missing = [] } = plan;
  const fields: Field[] = [];
  const used = [...new Set(inputColumns)]
    .sort((a, b) => a - b)
    .map((column) => {
      const feature = featureOf(plan.columns[column]!, plan.takesUnknown);
      const from = fields.push(...feature.fields) - feature.fields.length;
      const { name, isFeature, isStated, isRounded } = plan.columns[column]!;
      const plain = isStated ? undefined : featureOf({ name, isFeature }, true);
      const { categories, lacksCodes } = plan.columns[column]!;
      const isNumber = !isFeature && !lacksCodes && categories === undefined;
      return { column, feature, plain, isRounded, isNumber, from, to: fields.length };
    });
  /** Returns the first problem. */
  const write = (values: Row, out: Float64Array, at: number): Unread | null => {
    for (const { column, feature, isRounded, isNumber, from, to } of used) {
      const value = (isNumber ? (values[from] ?? Number.NaN) : feature.valueOf(values.slice(from, to))) as
        | number
        | Unusable;
      const isTooLarge =
        typeof value === 'number' && Math.abs(value) > (isFloat32 || isRounded ? FLOAT32_MAX : Number.MAX_VALUE);
      if (typeof value !== 'number' || isTooLarge) {
        const problem = typeof value === 'number' ? 'is too large for the model' : value.problem;
        return { path: plan.columns[column]!.name, wants: 'number', isOptional: false, problem };
      }
      const single = Math.fround(value);
      if (missing.length > 0 && missing.includes(single)) out[at + column] = Number.NaN;
      else out[at + column] = isRounded ? single : value;
    }
    // Every field may be missing, but a record without any is not what the model was trained on.
    if (fields.length === 0 || values.some((value) => value !== undefined)) return null;
    return { ...fields[0]!, isOptional: false, problem: 'is missing, and so is every other field of the model' };
  };
  const scratch = new Float64Array(columns);
  return {
    fields,
    tensors: [{ type: 'float64', width: columns }],
    extract: (values, row, [out]) => write(values, out as Float64Array, row * columns) === null,
    refusal: (values) => write(values, scratch, 0),
    openCells: (values) => {
      const cells: unknown[] = [];
      for (const { column, plain, from, to } of used) {
        const cell = plain?.valueOf(values.slice(from, to));
        if (!Number.isNaN(cell)) cells[column] = cell;
      }
      return cells;
    },
  };
}

function featureOf(
  { name, isFeature, categories, mayBeCodes, lacksCodes, isAbsentEmpty }: TreeColumn,
  takesUnknown: boolean,
): Feature {
  const plain: Feature = {
    fields: [{ path: name, wants: 'number', isOptional: true }],
    valueOf: ([value]) => value ?? Number.NaN,
  };
  const feature = isFeature ? numberFeature(name) : plain;
  if (lacksCodes)
    return { ...feature, valueOf: (values) => (Number.isNaN(feature.valueOf(values)) ? Number.NaN : NO_CODE) };
  if (categories === undefined) return feature;
  const areTexts = !isFeature && categories.some((category) => typeof category === 'string');
  const known = areTexts ? categories.map(String) : categories;
  const codes = new Map<unknown, number | Unusable>();
  // 1 and "1" look the same here, and so do neighbours beyond 2^53.
  for (const [code, category] of known.entries()) codes.set(category, codes.has(category) ? AMBIGUOUS : code);
  const byTrimmed = Map.groupBy(areTexts ? (known as string[]) : [], (text) => text.trim());
  // The blanks that fill a column of fixed width tell nothing, and clients leave them out.
  for (const [trimmed, alike] of areTexts && isFilled(known as string[]) ? byTrimmed : [])
    if (alike.length === 1) codes.set(trimmed, codes.get(alike[0])!);
  const unknown = takesUnknown ? Number.NaN : new Unusable(/\P{ASCII}/u.test(known.join()) ? MAYBE_DAMAGED : UNKNOWN);
  const absent = isAbsentEmpty ? (codes.get('') ?? AMBIGUOUS) : Number.NaN;
  // The reader then takes an empty text as absent, and a table may have empty cells.
  if (isAbsentEmpty) codes.delete('');
  return {
    fields: areTexts
      ? [
          {
            path: name,
            wants: 'text',
            isOptional: true,
            categories: [...codes.keys()] as string[],
            ...(isAbsentEmpty && { isAbsentEmpty }),
          },
        ]
      : feature.fields,
    valueOf: (values) => {
      const value = feature.valueOf(values);
      if (value instanceof Unusable) return value;
      if (Number.isNaN(value)) return absent;
      const code = codes.get(value);
      if (code !== undefined) return code;
      // Python takes it as unknown, unless the training has trimmed its texts.
      if (typeof value === 'string' && byTrimmed.has(value.trim())) return OTHER_BLANKS;
      return mayBeCodes && looksLikeCode(value, categories) ? LIKE_CODE : unknown;
    },
  };
}

/** True if all texts have one length, or if all have outer blanks. */
export function isFilled(texts: readonly string[]): boolean {
  return texts.every(({ length }) => length === texts[0]!.length) || texts.every((text) => text !== text.trim());
}
