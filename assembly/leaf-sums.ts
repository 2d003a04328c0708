// Adds the leaves of decision trees to the sums of rows. src/kernels/wasm/leaf-sums.ts writes the trees.
//
// A node is: threshold f64 (or the address of its set), offset of its input i32 (complemented for a set), address of its left child i32.
// A set is: words u32, side of a missing value u32, side of a listed code u32, bits.

const NODE_SHIFT = 4;
const SET_HEAD_BYTES = 12;

function sideOf(set: i32, code: f64): i32 {
  if (code === Infinity) return load<i32>(set, 4);
  const listedSide = load<i32>(set, 8);
  if (!(code >= 0 && code < 32.0 * f64(load<i32>(set)))) return 1 - listedSide;
  const bit = i32(code);
  return (load<u32>(set + ((bit >> 5) << 2), SET_HEAD_BYTES) >> (bit & 31)) & 1 ? listedSide : 1 - listedSide;
}

@inline
function childOf(node: i32, row: i32): i32 {
  const input = load<i32>(node, 8);
  const side = input < 0 ? sideOf(load<i32>(node), load<f64>(row + ~input)) : i32(load<f64>(row + input) > load<f64>(node));
  return load<i32>(node, 12) + (side << NODE_SHIFT);
}

@inline
function plusLeaf(sum: f64, leaf: i32, values: i32, isFloat32: bool): f64 {
  const exact = sum + load<f64>(values + (leaf >> 1));
  return isFloat32 ? f64(f32(exact)) : exact;
}

// `roots` has a multiple of four addresses. The value of the leaf at address a is at `values` + a / 2. A row goes through four trees side by
// side: their steps do not wait for each other, and no branch depends on a numeric value.
export function leafSums(
  roots: i32, trees: i32, values: i32, isFloat32: bool, inputs: i32, rowBytes: i32, rows: i32, sums: i32,
): void {
  for (let group = roots; group < roots + (trees << 2); group += 16) {
    for (let i = 0; i < rows; i++) {
      const row = inputs + i * rowBytes;
      let a = load<i32>(group);
      let b = load<i32>(group, 4);
      let c = load<i32>(group, 8);
      let d = load<i32>(group, 12);
      let before = 0;
      // Children come after their parents, so the total stands still only when all four are at a leaf.
      do {
        before = a + b + c + d;
        a = childOf(a, row);
        b = childOf(b, row);
        c = childOf(c, row);
        d = childOf(d, row);
      } while (a + b + c + d !== before);
      let sum = plusLeaf(load<f64>(sums + (i << 3)), a, values, isFloat32);
      sum = plusLeaf(plusLeaf(sum, b, values, isFloat32), c, values, isFloat32);
      store<f64>(sums + (i << 3), plusLeaf(sum, d, values, isFloat32));
    }
  }
}
