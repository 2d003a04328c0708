/** Finds graphs in which the values of a record decide how much work there is. One such record can keep a model busy for any time. */
import type { NodeProto } from 'onnx-buf';
import { subgraphsOf } from './wiring.ts';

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
  CenterCropPad: [1],
  Col2Im: [1, 2],
  MaxUnpool: [2],
  RoiAlign: [1],
  DFT: [1],
  STFT: [1, 3],
  MelWeightMatrix: [0, 1],
  BlackmanWindow: [0],
  HammingWindow: [0],
  HannWindow: [0],
};
/** Their outputs follow from the shape of their input alone. */
const SHAPE_READERS = ['Shape', 'Size'];

/** The tensors whose values reach the outputs of a node. */
function sourcesOf(node: NodeProto): string[] {
  const results = subgraphsOf(node).flatMap(({ output }) => output.map(({ name }) => name));
  return SHAPE_READERS.includes(node.opType) ? [] : [...node.input, ...results];
}

/** True if an input's values can reach the size of a tensor, or if the graph has a loop. `nodes` include those of subgraphs. */
export function sizesFollowValues(nodes: readonly NodeProto[], inputs: readonly string[]): boolean {
  if (nodes.some(({ opType }) => opType === 'Loop')) return true;
  // A set is walked in the order of insertion, and entries that are added on the way are walked too.
  const sizes = new Set(
    nodes.flatMap(({ opType, input }) =>
      Object.hasOwn(SIZE_INPUTS, opType) ? SIZE_INPUTS[opType]!.flatMap((at) => input[at] || []) : [],
    ),
  );
  // Two branches may use the same name.
  const made = nodes.flatMap((node) => node.output.map((name) => ({ name, node })));
  const makers = Map.groupBy(made, ({ name }) => name);
  for (const tensor of sizes)
    for (const { node } of makers.get(tensor) ?? []) for (const name of sourcesOf(node)) sizes.add(name);
  return inputs.some((name) => sizes.has(name));
}
