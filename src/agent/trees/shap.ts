/**
 * TreeSHAP (Lundberg, Erion and Lee 2018, arXiv:1802.03888, algorithm 2): the exact Shapley value of each column. A column that is left out
 * sends a row down both sides of its splits, in the shares of the training rows.
 *
 * `pq model score --contributions` uses TreeSHAP, before any calibration. Unlike LightGBM's figures, its shares include `sigmoid` and a
 * random forest's mean.
 */

import { childOf } from '../../kernels/twin/leaf-sums.ts';
import type { Ensemble } from './ensemble.ts';
import { readInputs } from './margins.ts';

/** Each column's contribution to the log-odds of row `row`. They add up to its difference from the mean of the training rows. */
export function contributionsOf(ensemble: Ensemble, values: Float64Array, row: number): Float64Array {
  const { columns, roots, depth, inputs, inputColumns, lefts, covers, leafValues } = ensemble;
  const read = new Float64Array(ensemble.width);
  readInputs(ensemble, values, row, read, 0);
  const contributions = new Float64Array(columns);
  const paths = new Paths(depth);

  /** The recursion is as deep as a tree, which the builder bounds. */
  function visit(node: number, level: number, length: number): void {
    const left = lefts[node]!;
    if (left === node) return paths.credit(level, length, leafValues[node]!, contributions);
    const column = inputColumns[inputs[node]! < 0 ? ~inputs[node]! : inputs[node]!]!;
    const taken = childOf(ensemble, node, read, 0);
    const place = paths.placeOf(level, length, column);
    const [absent, present] = place < 0 ? [1, 1] : paths.sharesAt(level, place);
    if (place >= 0) paths.remove(level, length, place);
    const kept = place < 0 ? length : length - 1;
    for (let child = left; child <= left + 1; child++) {
      const ifAbsent = absent * (covers[node]! > 0 ? covers[child]! / covers[node]! : 0.5);
      const ifPresent = child === taken ? present : 0;
      if (ifAbsent === 0 && ifPresent === 0) continue;
      paths.extend(level, kept, column, ifAbsent, ifPresent);
      visit(child, level + 1, kept + 1);
    }
  }

  for (const root of roots) {
    paths.begin();
    visit(root, 0, 0);
  }
  return contributions;
}

/**
 * For each level of a tree, the distinct columns on the path from the root. Each has the share of rows that follow the path without it, and
 * with it. Weight k is that of all subsets of k columns.
 */
class Paths {
  readonly #stride: number;
  readonly #columns: Int32Array;
  readonly #ifAbsent: Float64Array;
  readonly #ifPresent: Float64Array;
  readonly #weights: Float64Array;
  readonly #without: Float64Array;

  constructor(depth: number) {
    this.#stride = depth + 1;
    const size = this.#stride ** 2;
    this.#columns = new Int32Array(size);
    this.#ifAbsent = new Float64Array(size);
    this.#ifPresent = new Float64Array(size);
    this.#weights = new Float64Array(size);
    this.#without = new Float64Array(this.#stride);
  }

  begin(): void {
    this.#weights[0] = 1;
  }

  /** −1 if the column is not on the path. */
  placeOf(level: number, length: number, column: number): number {
    for (let i = 0; i < length; i++) if (this.#columns[level * this.#stride + i] === column) return i;
    return -1;
  }

  sharesAt(level: number, place: number): [ifAbsent: number, ifPresent: number] {
    const at = level * this.#stride + place;
    return [this.#ifAbsent[at]!, this.#ifPresent[at]!];
  }

  /** Makes the path of the next level: that of `level` with one more column. */
  extend(level: number, length: number, column: number, ifAbsent: number, ifPresent: number): void {
    const [from, to, weights] = [level * this.#stride, (level + 1) * this.#stride, this.#weights];
    for (let i = 0; i < length; i++) {
      this.#columns[to + i] = this.#columns[from + i]!;
      this.#ifAbsent[to + i] = this.#ifAbsent[from + i]!;
      this.#ifPresent[to + i] = this.#ifPresent[from + i]!;
    }
    this.#columns[to + length] = column;
    this.#ifAbsent[to + length] = ifAbsent;
    this.#ifPresent[to + length] = ifPresent;
    for (let k = 0; k <= length + 1; k++) {
      const absent = k <= length ? ifAbsent * weights[from + k]! * (length + 1 - k) : 0;
      const present = k > 0 ? ifPresent * weights[from + k - 1]! * k : 0;
      weights[to + k] = (absent + present) / (length + 2);
    }
  }

  remove(level: number, length: number, place: number): void {
    const at = level * this.#stride;
    this.#unwind(at, length, place);
    this.#weights.set(this.#without.subarray(0, length), at);
    for (const list of [this.#columns, this.#ifAbsent, this.#ifPresent])
      list.copyWithin(at + place, at + place + 1, at + length);
  }

  /** Adds the share of each column on the path in the value of its leaf. */
  credit(level: number, length: number, value: number, contributions: Float64Array): void {
    const at = level * this.#stride;
    for (let i = 0; i < length; i++) {
      const change = this.#ifPresent[at + i]! - this.#ifAbsent[at + i]!;
      contributions[this.#columns[at + i]!]! += this.#unwind(at, length, i) * change * value;
    }
  }

  /** Computes the weights of the path without one column into `#without`, and returns their sum. */
  #unwind(at: number, length: number, place: number): number {
    const ifAbsent = this.#ifAbsent[at + place]!;
    const isPresent = this.#ifPresent[at + place] !== 0;
    let sum = 0;
    let above = 0;
    for (let k = length - 1; k >= 0; k--) {
      const weight = isPresent
        ? (this.#weights[at + k + 1]! * (length + 1) - ifAbsent * above * (length - k - 1)) / (k + 1)
        : (this.#weights[at + k]! * (length + 1)) / (ifAbsent * (length - k));
      this.#without[k] = weight;
      sum += weight;
      above = weight;
    }
    return sum;
  }
}
