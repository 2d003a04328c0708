/** Decision trees on the WebAssembly core, in the layout of `assembly/leaf-sums.ts`. Each ensemble has its own instance. */
import { type FlatTrees, LEAF_SUM_ROWS, type LeafSumKernel } from '../leaf-sums.ts';
import type { WasmInstance } from './instance.ts';

const NODE_BYTES = 16;
const LANES = 4;

/** Throws `WASM_MEMORY`. */
export function wasmLeafSums(instance: WasmInstance, trees: FlatTrees): LeafSumKernel {
  const { width, isFloat32, roots, inputs, lefts, thresholds, leafValues, sets } = trees;
  // One more node, a leaf with the value 0, fills the lanes after the last tree.
  const [empty, lanes] = [lefts.length, LANES * Math.ceil(roots.length / LANES)];
  let end = instance.heapBase;
  const allocate = (bytes: number): number => {
    const start = NODE_BYTES * Math.ceil(end / NODE_BYTES);
    end = start + bytes;
    return start;
  };
  const [nodesAt, valuesAt] = [allocate(NODE_BYTES * (empty + 1)), allocate(8 * (empty + 1))];
  const [rootsAt, setsAt] = [allocate(4 * lanes), allocate(sets.byteLength)];
  const [inputsAt, sumsAt] = [allocate(8 * width * LEAF_SUM_ROWS), allocate(8 * LEAF_SUM_ROWS)];
  instance.reserve(end);
  const { i32, u32, f64, exports } = instance;
  const addressOf = (node: number): number => nodesAt + NODE_BYTES * node;
  for (let node = 0; node <= empty; node++) {
    const [at, input] = [addressOf(node), inputs[node] ?? 0];
    if (input < 0) i32[at >>> 2] = setsAt + 4 * thresholds[node]!;
    else f64[at >>> 3] = thresholds[node] ?? Number.POSITIVE_INFINITY;
    i32[(at >>> 2) + 2] = input < 0 ? ~(8 * ~input) : 8 * input;
    i32[(at >>> 2) + 3] = addressOf(lefts[node] ?? empty);
  }
  for (let tree = 0; tree < lanes; tree++) i32[(rootsAt >>> 2) + tree] = addressOf(roots[tree] ?? empty);
  f64.set(leafValues, valuesAt >>> 3);
  u32.set(sets, setsAt >>> 2);
  const values = valuesAt - nodesAt / 2;
  return (rows, sums) => {
    f64.set(rows.subarray(0, width * sums.length), inputsAt >>> 3);
    f64.set(sums, sumsAt >>> 3);
    exports.leafSums(rootsAt, lanes, values, Number(isFloat32), inputsAt, 8 * width, sums.length, sumsAt);
    sums.set(f64.subarray(sumsAt >>> 3, (sumsAt >>> 3) + sums.length));
  };
}
