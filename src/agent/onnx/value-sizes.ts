/** Finds graphs in which the values of a record decide how much work there is. One such record can keep a model busy for any time. */
import type { Wiring } from './wiring.ts';

/** For each operator, the inputs whose values give the size of its output. */
const SIZE_INPUTS: Readonly<Record<string, readonly number[]>> = {
  ConstantOfShape: [0],
  Expand: [1],
  Tile: [1],
  Range: [0, 1, 2],
  OneHot: [1],
  Pad: [1],
  Resize: [2, 3],
  Upsample: [1],
};
/** Their outputs follow from the shape of their input alone. */
const SHAPE_READERS = ['Shape', 'Size'];

/** True if an input's values can reach the size of a tensor, or if the graph has a loop. */
export function sizesFollowValues(wiring: Wiring, inputs: readonly string[]): boolean {
  const { node: nodes } = wiring.graph;
  if (nodes.some(({ opType }) => opType === 'Loop')) return true;
  // A set is walked in the order of insertion, and entries that are added on the way are walked too.
  const sizes = new Set(
    nodes.flatMap(({ opType, input }) =>
      Object.hasOwn(SIZE_INPUTS, opType) ? SIZE_INPUTS[opType]!.flatMap((at) => input[at] || []) : [],
    ),
  );
  for (const tensor of sizes) {
    const maker = wiring.makerOf(tensor);
    if (maker !== undefined && !SHAPE_READERS.includes(maker.opType)) for (const name of maker.input) sizes.add(name);
  }
  return inputs.some((name) => sizes.has(name));
}
