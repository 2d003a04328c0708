/** The kernel that scores rows with decision trees. */

/**
 * Trees as flat arrays. The two children of a node follow each other, and come after it. The kernels rely on this, and on every index being
 * in range.
 */
export interface FlatTrees {
  /** The number of inputs in a row; at least 1. */
  readonly width: number;
  /** True if each sum is rounded to float32. */
  readonly isFloat32: boolean;
  /** The first node of each tree. */
  readonly roots: Int32Array;
  /** The input that each node tests. A split by category stores its bitwise complement. A leaf has 0. */
  readonly inputs: Int32Array;
  /** The left child of each node. A leaf points to itself. */
  readonly lefts: Int32Array;
  /** The threshold of each node: larger values go right. A leaf has infinity. A split by category stores the place of its set in `sets`. */
  readonly thresholds: Float64Array;
  readonly leafValues: Float64Array;
  /**
   * Each set is: its number of words, the side of a missing code, the side of a listed code, and a bit for each code. Side 1 is right. A
   * missing code is `Infinity`.
   */
  readonly sets: Uint32Array;
}

export const SET_HEAD_WORDS = 3;
/** The most rows of one call. Their inputs stay in the cache while all trees pass over them. */
export const LEAF_SUM_ROWS = 64;

/** Adds the leaf of each tree, in their order, to the sum of each row. `inputs` has `width` numbers for each sum. */
export type LeafSumKernel = (inputs: Float64Array, sums: Float64Array) => void;
