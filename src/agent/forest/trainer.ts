/** Trains a forest by Newton boosting of the logistic loss, with histograms. */
import { sigmoid } from '../calibration.ts';
import { shuffle } from '../training/random.ts';
import { type Column, type LabelledRow, LEAST_ROWS } from './columns.ts';
import { type Forest, type ForestNode, LEAF_UNIT, MAX_CATEGORIES, MAX_TEXT } from './format.ts';

const TREES = 150;
const DEPTH = 4;
const RATE = 0.1;
const RIDGE = 1;
/** Shares of the rows and of the columns that each tree draws. */
const [ROW_SHARE, COLUMN_SHARE] = [0.7, 0.5];
/** The largest log-odds of a leaf, before the rate. */
const MAX_STEP = 4;
const QUANTILES = 32;
/** Edges are published, so they have only so many digits. */
const EDGE_DIGITS = 3;
/** The edge between missing values and all numbers. */
const BELOW_ALL = -1e300;
const MIN_GAIN = 1e-6;

type Rows = readonly Pick<LabelledRow, 'row' | 'reject'>[];

/** A row of a number is in the bin of the first edge that it does not exceed. The last bin of a text is for all other texts. */
interface Binned {
  readonly path: string;
  readonly isText: boolean;
  readonly edges: readonly (number | string)[];
  readonly bins: Uint8Array;
}

/** The scores leave out the share of bad rows. Undefined if no column tells the labels apart. `random`: numbers in [0, 1). */
export function trainForest(
  kind: string,
  columns: readonly Column[],
  rows: Rows,
  random: () => number,
): Forest | undefined {
  const useful = columns
    .map((column, i) => ({ ...column, ...(column.isText ? categoryBins(rows, i) : numberBins(rows, i)) }))
    .filter(({ bins }) => bins.some((bin) => bin !== bins[0]));
  const booster = new Booster(rows);
  const trees = Array.from({ length: TREES }, () => {
    shuffle(useful, random);
    return booster.addTree(useful.slice(0, Math.ceil(COLUMN_SHARE * useful.length)), random);
  });
  return booster.input.length === 0 ? undefined : { kind, input: booster.input, trees };
}

/** The edges are quantiles of each label, so that rare bad rows get some too. */
function numberBins(rows: Rows, column: number): Pick<Binned, 'edges' | 'bins'> {
  const values = Float64Array.from(rows, ({ row }) => (row[column] as number | undefined) ?? Number.NEGATIVE_INFINITY);
  const quantiles = [false, true].flatMap((label) => {
    const sorted = values.filter((_, i) => rows[i]!.reject === label).sort();
    return Array.from(
      { length: QUANTILES },
      (_, i) => sorted[Math.floor((i * (sorted.length - 1)) / (QUANTILES - 1))]!,
    );
  });
  const rounded = quantiles.map((value) => Math.max(BELOW_ALL, Number(value.toPrecision(EDGE_DIGITS))));
  const edges = [...new Set(rounded)].filter(Number.isFinite).sort((a, b) => a - b);
  const binOf = (value: number): number => {
    let bin = 0;
    while (bin < edges.length && value > edges[bin]!) bin++;
    return bin;
  };
  return { edges, bins: Uint8Array.from(values, binOf) };
}

function categoryBins(rows: Rows, column: number): Pick<Binned, 'edges' | 'bins'> {
  const counts = new Map<unknown, number>();
  for (const { row } of rows) counts.set(row[column], (counts.get(row[column]) ?? 0) + 1);
  const edges = [...counts]
    .filter(([text, count]) => typeof text === 'string' && text.length <= MAX_TEXT && count >= LEAST_ROWS)
    .sort(([, a], [, b]) => b - a)
    .slice(0, MAX_CATEGORIES)
    .map(([text]) => text as string);
  const codes = new Map<unknown, number>(edges.map((text, code) => [text, code]));
  return { edges, bins: Uint8Array.from(rows, ({ row }) => codes.get(row[column]) ?? edges.length) };
}

class Booster {
  /** The fields that splits read, in the order of their first use. */
  readonly input: string[] = [];
  readonly #labels: Uint8Array;
  readonly #logits: Float64Array;
  readonly #gradients: Float64Array;
  readonly #hessians: Float64Array;
  /** Gradient, hessian and count of each bin. */
  readonly #histogram = new Float64Array(3 * (MAX_CATEGORIES + 1));

  constructor(rows: Rows) {
    this.#labels = Uint8Array.from(rows, ({ reject }) => Number(reject));
    const bad = rows.filter(({ reject }) => reject).length;
    this.#logits = new Float64Array(rows.length).fill(Math.log((bad + 1) / (rows.length - bad + 1)));
    this.#gradients = new Float64Array(rows.length);
    this.#hessians = new Float64Array(rows.length);
  }

  addTree(columns: readonly Binned[], random: () => number): ForestNode {
    const { length } = this.#labels;
    const order = new Int32Array(length);
    let [drawn, others] = [0, length];
    for (let row = 0; row < length; row++) {
      const p = sigmoid(this.#logits[row]!);
      this.#gradients[row] = p - this.#labels[row]!;
      this.#hessians[row] = p * (1 - p);
      order[random() < ROW_SHARE ? drawn++ : --others] = row;
    }
    return this.#grow(columns, order.subarray(0, drawn), order.subarray(drawn), 0);
  }

  /** The `drawn` rows choose the splits and the leaves. The `others` only follow them. */
  #grow(columns: readonly Binned[], drawn: Int32Array, others: Int32Array, depth: number): ForestNode {
    let [gradient, hessian] = [0, 0];
    for (let i = 0; i < drawn.length; i++) {
      gradient += this.#gradients[drawn[i]!]!;
      hessian += this.#hessians[drawn[i]!]!;
    }
    const maySplit = depth < DEPTH && drawn.length >= 2 * LEAST_ROWS;
    const split = maySplit ? this.#bestSplit(columns, drawn, gradient, hessian) : undefined;
    if (split === undefined) {
      const step = RATE * Math.max(-MAX_STEP, Math.min(MAX_STEP, -gradient / (hessian + RIDGE)));
      for (const rows of [drawn, others]) for (let i = 0; i < rows.length; i++) this.#logits[rows[i]!]! += step;
      return Math.round(LEAF_UNIT * step) + 0;
    }
    const { column, bin } = split;
    if (!this.input.includes(column.path)) this.input.push(column.path);
    const [a, b] = [partition(drawn, column, bin), partition(others, column, bin)];
    return [
      this.input.indexOf(column.path),
      column.edges[bin]!,
      this.#grow(columns, drawn.subarray(0, a), others.subarray(0, b), depth + 1),
      this.#grow(columns, drawn.subarray(a), others.subarray(b), depth + 1),
    ];
  }

  #bestSplit(columns: readonly Binned[], rows: Int32Array, gradient: number, hessian: number) {
    let best: { readonly column: Binned; readonly bin: number } | undefined;
    let bestGain = gradient ** 2 / (hessian + RIDGE) + MIN_GAIN;
    for (const column of columns) {
      const sums = this.#count(column, rows);
      let [g, h, count] = [0, 0, 0];
      for (let bin = 0; bin < column.edges.length; bin++) {
        if (column.isText) g = h = count = 0;
        g += sums[3 * bin]!;
        h += sums[3 * bin + 1]!;
        count += sums[3 * bin + 2]!;
        if (Math.min(count, rows.length - count) < LEAST_ROWS) continue;
        const gain = (g * g) / (h + RIDGE) + (gradient - g) ** 2 / (hessian - h + RIDGE);
        if (gain > bestGain) [bestGain, best] = [gain, { column, bin }];
      }
    }
    return best;
  }

  #count({ bins, edges }: Binned, rows: Int32Array): Float64Array {
    const sums = this.#histogram.fill(0, 0, 3 * (edges.length + 1));
    const [gradients, hessians] = [this.#gradients, this.#hessians];
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i]!;
      const at = 3 * bins[row]!;
      sums[at]! += gradients[row]!;
      sums[at + 1]! += hessians[row]!;
      sums[at + 2]! += 1;
    }
    return sums;
  }
}

/** Moves the rows that go left to the front, and returns their number. */
function partition(rows: Int32Array, { bins, isText }: Binned, bin: number): number {
  let left = 0;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i]!;
    if (isText ? bins[row] === bin : bins[row]! > bin) continue;
    rows[i] = rows[left]!;
    rows[left++] = row;
  }
  return left;
}
