/** Computes probabilities and contributions from the values of proposals with trees. It runs in the child process. */
import { type Calibration, calibrate, sigmoid } from '../calibration.ts';
import type { Extractor } from '../features/extractor.ts';
import type { Field, Row, Unread } from '../features/fields.ts';
import { type Feature, numberFeature } from '../features/transformations.ts';
import { Unusable } from '../records/values.ts';
import type { Ensemble } from './ensemble.ts';
import { marginScorer } from './margins.ts';
import { contributionsOf } from './shap.ts';
import { type Category, looksLikeCode } from './trained.ts';

const FLOAT32_MAX = 3.4028234663852886e38;
const LIKE_CODE = new Unusable('is no known category, and may be a code: write "categories" into the card');
const AMBIGUOUS = new Unusable('fits several categories of the model: train it with distinct texts');

export interface TreeColumn {
  /** The path of a field, or a function of fields if `isFeature`. */
  readonly name: string;
  readonly isFeature: boolean;
  readonly categories?: readonly Category[] | undefined;
  /** True if the categories might belong to another column. A plain code in a record is a sign of that. */
  readonly mayBeCodes?: boolean;
  /** True if an absent field stands for the category "". */
  readonly isAbsentEmpty?: boolean;
}

/** Plain data, because it is sent to the child process. */
export interface TreePlan {
  readonly ensemble: Ensemble;
  readonly columns: readonly TreeColumn[];
  /** LightGBM and forests take an unknown category as missing. XGBoost refuses it. */
  readonly takesUnknown: boolean;
  /** A number that stands for a missing value, as float32. */
  readonly missing?: number | undefined;
  /** −1 if class 0 means "reject". */
  readonly sign: 1 | -1;
  readonly calibration: Calibration;
}

export class TreeScorer {
  /** It reads only the columns that some split uses. */
  readonly extractor: Extractor;
  readonly #plan: TreePlan;
  /** Made on first use, because the validator's own process only reads fields. */
  #margins: ((values: Float64Array) => Float64Array) | undefined;

  /** Throws `MODEL_FEATURE`. */
  constructor(plan: TreePlan) {
    this.#plan = plan;
    this.extractor = treeExtractor(plan);
  }

  /** Calibrated P(should be rejected) of each row, or NaN. */
  score(rows: readonly Row[]): Float64Array {
    return this.logOdds(rows).map((margin) => calibrate(this.#plan.calibration, 'probability', sigmoid(margin)));
  }

  /** The log-odds of a rejection before the calibration, or NaN. */
  logOdds(rows: readonly Row[]): Float64Array {
    const { values, isRead } = this.#read(rows);
    this.#margins ??= marginScorer(this.#plan.ensemble);
    return this.#margins(values).map((margin, row) => (isRead[row] ? this.#plan.sign * margin : Number.NaN));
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

function treeExtractor(plan: TreePlan): Extractor {
  const { columns, inputColumns, isFloat32 } = plan.ensemble;
  const fields: Field[] = [];
  const used = [...new Set(inputColumns)]
    .sort((a, b) => a - b)
    .map((column) => {
      const feature = featureOf(plan.columns[column]!, plan.takesUnknown);
      const from = fields.push(...feature.fields) - feature.fields.length;
      return { column, feature, from, to: fields.length };
    });
  /** Returns the first problem. */
  const write = (values: Row, out: Float64Array, at: number): Unread | null => {
    for (const { column, feature, from, to } of used) {
      const value = feature.valueOf(values.slice(from, to)) as number | Unusable;
      const isTooLarge = typeof value === 'number' && Math.abs(value) > (isFloat32 ? FLOAT32_MAX : Number.MAX_VALUE);
      if (typeof value !== 'number' || isTooLarge) {
        const problem = typeof value === 'number' ? 'is too large for the model' : value.problem;
        return { path: plan.columns[column]!.name, wants: 'number', isOptional: false, problem };
      }
      out[at + column] = Math.fround(value) === plan.missing ? Number.NaN : value;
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
  };
}

function featureOf(
  { name, isFeature, categories, mayBeCodes, isAbsentEmpty }: TreeColumn,
  takesUnknown: boolean,
): Feature {
  const plain: Feature = {
    fields: [{ path: name, wants: 'number', isOptional: true }],
    valueOf: ([value]) => value ?? Number.NaN,
  };
  const feature = isFeature ? numberFeature(name) : plain;
  if (categories === undefined) return feature;
  const areTexts = !isFeature && categories.some((category) => typeof category === 'string');
  const known = areTexts ? categories.map(String) : categories;
  const codes = new Map<unknown, number | Unusable>();
  // 1 and "1" look the same here, and so do neighbours beyond 2^53.
  for (const [code, category] of known.entries()) codes.set(category, codes.has(category) ? AMBIGUOUS : code);
  // The cells of a table lose their outer blanks, which a column of fixed width gives to its categories.
  for (const [trimmed, alike] of areTexts ? Map.groupBy(known as string[], (text) => text.trim()) : [])
    if (alike.length === 1) codes.set(trimmed, codes.get(alike[0])!);
  const unknown = takesUnknown ? Number.NaN : new Unusable('is a category that the model was not trained on');
  const absent = isAbsentEmpty ? (codes.get('') ?? AMBIGUOUS) : Number.NaN;
  // The reader then takes an empty text as absent, and a table may have empty cells.
  if (isAbsentEmpty) codes.delete('');
  return {
    fields: areTexts
      ? [{ path: name, wants: 'text', isOptional: true, categories: [...codes.keys()] as string[] }]
      : feature.fields,
    valueOf: (values) => {
      const value = feature.valueOf(values);
      if (value instanceof Unusable) return value;
      if (Number.isNaN(value)) return absent;
      return codes.get(value) ?? (mayBeCodes && looksLikeCode(value, categories) ? LIKE_CODE : unknown);
    },
  };
}
