/**
 * Decision trees whose leaves add up to a log-odds, as flat arrays. This folder reads them from the files of LightGBM and XGBoost, scores
 * rows with them, and computes each column's contribution.
 */
import { PqError } from '../../common/errors.ts';
import type { FlatTrees } from '../../kernels/leaf-sums.ts';
import { MAX_CATEGORY_WORDS, MAX_TREE_DEPTH, MAX_TREE_NODES, MAX_TREES } from '../limits.ts';

/**
 * How a split reads its column. A missing value becomes the lowest or the highest number, so that every numeric split is one comparison.
 * With `ZERO_…`, the value 0 counts as missing too.
 */
export const READING = { MISSING_LEFT: 0, MISSING_RIGHT: 1, ZERO_LEFT: 2, ZERO_RIGHT: 3, CATEGORY: 4 } as const;
export type Reading = (typeof READING)[keyof typeof READING];

/** Plain data, because it is sent to the child process. */
export interface Ensemble extends FlatTrees {
  readonly columns: number;
  /** The sum before the first tree. */
  readonly base: number;
  /** The most splits from a root to a leaf. */
  readonly depth: number;
  /** The column of each input, and how it is read. Several splits may use one input. */
  readonly inputColumns: Int32Array;
  readonly inputReadings: Uint8Array;
  /** The weight of the training rows that reached each node. */
  readonly covers: Float64Array;
}

interface Branch {
  readonly cover: number;
  readonly column: number;
  /** The children, as the file numbers them. */
  readonly left: number;
  readonly right: number;
}

export type TreeNode =
  | { readonly cover: number; readonly value: number }
  | (Branch & { readonly threshold: number; readonly reading: Reading })
  | (Branch & { readonly set: readonly number[]; readonly isListedRight: boolean; readonly isMissingRight: boolean });

/** The error for a file that breaks its own format. */
export function damaged(what: string): PqError {
  return new PqError('MODEL_TREES_DAMAGED', `The file is damaged: ${what}. Save the model again.`, { what });
}

/** The error for a model that this release does not compute. */
export function unsupported(what: string, remedy: string): PqError {
  return new PqError('MODEL_TREES_UNSUPPORTED', `The model ${what}, which is not supported: ${remedy}.`, { what });
}

/** The newest releases that `scripts/compare-trees.ts` has compared. */
export const TESTED = { LightGBM: [4, 7], XGBoost: [3, 5] } as const;
const MAX_QUOTED_LENGTH = 120;

/** The error for a part of a file that no tested release writes. */
export function unknownPart(library: keyof typeof TESTED, part: 'key' | 'line' | 'value', name: string): PqError {
  const quoted = name.slice(0, MAX_QUOTED_LENGTH).replace(/[^ -~]/g, '?');
  const remedy = `train and save it with ${library} ${TESTED[library].join('.')}, and do not edit the file`;
  return unsupported(`has the unknown ${part} ${quoted}`, remedy);
}

/** The warning for a file of a release that may score differently. */
export function untested(library: keyof typeof TESTED, what: string): string {
  return `The file ${what}. The newest tested version is ${library} ${TESTED[library].join('.')}. Compare the scores with Python's by "pq model score --expect".`;
}

export function requireAtMost(count: number, limit: number, what: string): void {
  if (count > limit)
    throw new PqError('MODEL_TOO_BIG', `The model has more than ${limit} ${what}: train a smaller one.`, { limit });
}

/** Collects trees, and checks that they are trees. */
export class EnsembleBuilder {
  readonly #columns: number;
  readonly #roots: number[] = [];
  #depth = 0;
  readonly #inputs = new Map<number, number>();
  readonly #nodes = { inputs: [] as number[], lefts: [] as number[], thresholds: [] as number[] };
  readonly #leafValues: number[] = [];
  readonly #covers: number[] = [];
  readonly #sets: number[] = [];

  constructor(columns: number) {
    this.#columns = columns;
  }

  /** Adds the tree below `root`. `nodeAt` gives a node by the file's number for it. Throws `MODEL_TREES_DAMAGED`, `MODEL_TOO_BIG`. */
  add(root: number, nodeAt: (id: number) => TreeNode): void {
    requireAtMost(this.#roots.length + 1, MAX_TREES, 'trees');
    const first = this.#covers.length;
    const queue = [{ id: root, depth: 0 }];
    const seen = new Set<number>();
    // The loop also visits the nodes that are added while it runs.
    for (const { id, depth } of queue) {
      if (seen.has(id)) throw damaged('a node of a tree has two parents');
      seen.add(id);
      const node = nodeAt(id);
      this.#put(node, 'value' in node ? this.#covers.length : first + queue.length);
      if ('value' in node) continue;
      requireAtMost(depth + 1, MAX_TREE_DEPTH, 'splits on one path of a tree');
      requireAtMost(first + queue.length + 2, MAX_TREE_NODES, 'nodes');
      queue.push({ id: node.left, depth: depth + 1 }, { id: node.right, depth: depth + 1 });
    }
    this.#roots.push(first);
    this.#depth = Math.max(this.#depth, queue.at(-1)!.depth);
  }

  finish(base: number, isFloat32: boolean): Ensemble {
    if (this.#roots.length === 0) throw damaged('it has no tree');
    if (!Number.isFinite(base)) throw damaged('its base score is no number');
    const kinds = Object.keys(READING).length;
    return {
      ...{ columns: this.#columns, width: Math.max(1, this.#inputs.size), base, isFloat32 },
      roots: Int32Array.from(this.#roots),
      depth: this.#depth,
      inputColumns: Int32Array.from(this.#inputs.keys(), (key) => Math.floor(key / kinds)),
      inputReadings: Uint8Array.from(this.#inputs.keys(), (key) => key % kinds),
      inputs: Int32Array.from(this.#nodes.inputs),
      lefts: Int32Array.from(this.#nodes.lefts),
      thresholds: Float64Array.from(this.#nodes.thresholds),
      leafValues: Float64Array.from(this.#leafValues),
      covers: Float64Array.from(this.#covers),
      sets: Uint32Array.from(this.#sets),
    };
  }

  #put(node: TreeNode, left: number): void {
    const value = 'value' in node ? node.value : 0;
    if (!Number.isFinite(value)) throw damaged('the value of a leaf is no number');
    if (!(node.cover >= 0 && Number.isFinite(node.cover))) throw damaged('the weight of a node is no number');
    const [input, threshold] = 'value' in node ? [0, Number.POSITIVE_INFINITY] : this.#split(node);
    this.#nodes.inputs.push(input);
    this.#nodes.thresholds.push(threshold);
    this.#nodes.lefts.push(left);
    this.#leafValues.push(value);
    this.#covers.push(node.cover);
  }

  #split(node: Exclude<TreeNode, { readonly value: number }>): [input: number, threshold: number] {
    if ('threshold' in node) {
      if (Number.isNaN(node.threshold)) throw damaged('the threshold of a split is no number');
      // Only a missing value may be above the highest threshold.
      return [this.#input(node.column, node.reading), Math.min(node.threshold, Number.MAX_VALUE)];
    }
    const at = this.#sets.length;
    requireAtMost(at + node.set.length, MAX_CATEGORY_WORDS, 'words in its sets of categories');
    this.#sets.push(node.set.length, Number(node.isMissingRight), Number(node.isListedRight));
    for (const word of node.set) this.#sets.push(word);
    return [~this.#input(node.column, READING.CATEGORY), at];
  }

  #input(column: number, reading: Reading): number {
    if (!Number.isInteger(column) || column < 0 || column >= this.#columns)
      throw damaged('a split names a column that the model does not have');
    const key = column * Object.keys(READING).length + reading;
    if (!this.#inputs.has(key)) this.#inputs.set(key, this.#inputs.size);
    return this.#inputs.get(key)!;
  }
}
