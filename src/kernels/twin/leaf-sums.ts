/** The TypeScript twin of `assembly/leaf-sums.ts`. */
import { type FlatTrees, type LeafSumKernel, SET_HEAD_WORDS } from '../leaf-sums.ts';

/** A node's child for the row whose inputs begin at `at`. A leaf is its own child. */
export function childOf(
  { inputs, lefts, thresholds, sets }: FlatTrees,
  node: number,
  row: Float64Array,
  at: number,
): number {
  const input = inputs[node]!;
  const threshold = thresholds[node]!;
  return lefts[node]! + (input < 0 ? sideOf(sets, threshold, row[at + ~input]!) : Number(row[at + input]! > threshold));
}

function sideOf(sets: Uint32Array, at: number, code: number): number {
  if (code === Number.POSITIVE_INFINITY) return sets[at + 1]!;
  const isInside = code >= 0 && code < 32 * sets[at]!;
  const isListed = isInside && ((sets[at + SET_HEAD_WORDS + (code >> 5)]! >>> (code & 31)) & 1) === 1;
  return isListed ? sets[at + 2]! : 1 - sets[at + 2]!;
}

export function twinLeafSums(trees: FlatTrees): LeafSumKernel {
  const { width, isFloat32, roots, lefts, leafValues } = trees;
  return (inputs, sums) => {
    const rows = sums.length;
    for (const root of roots) {
      for (let row = 0; row < rows; row++) {
        let node = root;
        while (lefts[node] !== node) node = childOf(trees, node, inputs, row * width);
        const sum = sums[row]! + leafValues[node]!;
        sums[row] = isFloat32 ? Math.fround(sum) : sum;
      }
    }
  };
}
