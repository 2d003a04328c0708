/** Changes element types in a graph, where the runtime or Node.js cannot compute with those of the export. */
import { type GraphProto, type NodeProto, TensorProto_DataType, type ValueInfoProto } from 'onnx-buf';
import { attributeOf, type Wiring } from './wiring.ts';
import { node, nodeWith } from './write.ts';

const { FLOAT, FLOAT16, DOUBLE, INT32, INT64 } = TensorProto_DataType;

export const cast = (from: string, to: string, type: TensorProto_DataType): NodeProto =>
  node('Cast', [from], [to], { to: BigInt(type) });

const typeOf = ({ type }: ValueInfoProto): number | undefined =>
  type?.value.case === 'tensorType' ? type.value.value.elemType : undefined;

const isInteger = (value: ValueInfoProto): boolean => typeOf(value) === INT64 || typeOf(value) === INT32;

function setType({ type }: ValueInfoProto, elemType: number): void {
  if (type?.value.case === 'tensorType') type.value.value.elemType = elemType;
}

/** Operators of `ai.onnx.ml` that give the type that they take. The others give float32 or labels. */
const KEEPS_TYPE = new Set(['Imputer', 'ArrayFeatureExtractor', 'Binarizer']);

/** Names of the tensors of type float64. */
export function float64Tensors(graph: GraphProto): Set<string> {
  const found = new Set(graph.input.filter((value) => typeOf(value) === DOUBLE).map(({ name }) => name));
  for (const each of graph.node) {
    const keepsType = each.domain !== 'ai.onnx.ml' || KEEPS_TYPE.has(each.opType);
    const isDouble =
      each.opType === 'Cast'
        ? attributeOf(each, 'to')?.i === BigInt(DOUBLE)
        : keepsType && found.has(each.input[each.opType === 'Where' ? 2 : 0] ?? '');
    if (isDouble) found.add(each.output[0] ?? '');
  }
  return found;
}

/** The runtime has no Imputer for float64. These nodes compute the same. */
export function float64Imputer(imputer: NodeProto): NodeProto[] {
  const [values = '', result = ''] = [imputer.input[0], imputer.output[0]];
  const step = (name: string): string => `${result}/${name}`;
  const inFloat32 = (output: string): NodeProto[] => [
    cast(values, step('float32'), FLOAT),
    nodeWith(imputer, { input: [step('float32')], output: [step('imputed')] }),
    cast(step('imputed'), output, DOUBLE),
  ];
  if (!Number.isNaN(attributeOf(imputer, 'replaced_value_float')?.f)) return inFloat32(result);
  // Values that are present keep their precision.
  return [
    ...inFloat32(step('float64')),
    node('IsNaN', [step('float32')], [step('missing')]),
    node('Where', [step('missing'), step('float64'), values], [result]),
  ];
}

/** Makes float32 of the inputs and outputs of type float16, so that both runtimes take the same arrays. Returns their names. */
export function widenFloat16(graph: GraphProto): string[] {
  const constants = new Set(graph.initializer.map(({ name }) => name));
  const inputs = graph.input.filter((value) => typeOf(value) === FLOAT16 && !constants.has(value.name));
  const outputs = graph.output.filter((value) => typeOf(value) === FLOAT16);
  const names = new Set([...inputs, ...outputs].map(({ name }) => name));
  if (names.size === 0) return [];
  const inner = (name: string): string => (names.has(name) ? `${name}/float16` : name);
  graph.node = [
    ...inputs.map(({ name }) => cast(name, inner(name), FLOAT16)),
    ...graph.node.map((old) => nodeWith(old, { input: old.input.map(inner), output: old.output.map(inner) })),
    ...outputs.map(({ name }) => cast(inner(name), name, FLOAT)),
  ];
  graph.valueInfo = graph.valueInfo.filter(({ name }) => !names.has(name));
  for (const value of [...inputs, ...outputs]) setType(value, FLOAT);
  return [...names];
}

/** Operators that take integers or floats, and compute in float32. */
const READS_FLOAT32 = new Set(['Scaler', 'LinearClassifier', 'TreeEnsembleClassifier', 'TreeEnsembleRegressor']);

/** The float type to which a node converts its input; undefined if it does something else. */
function convertsTo(reader: NodeProto): number | undefined {
  if (READS_FLOAT32.has(reader.opType)) return FLOAT;
  const to = reader.opType === 'Cast' ? Number(attributeOf(reader, 'to')?.i) : undefined;
  return to === FLOAT || to === DOUBLE ? to : undefined;
}

/**
 * Makes floats of the integer inputs that the graph only converts to floats. A column gets an integer input if the training data
 * has only whole amounts, but the model in Python also scores 25000.50. Returns false if there is no such input.
 */
export function acceptFractions(wiring: Wiring): boolean {
  const { graph } = wiring;
  if (wiring.hasSubgraphs) return false;
  const outputs = new Set(graph.output.map(({ name }) => name));
  const integers = graph.input.filter((value) => isInteger(value) && wiring.constantOf(value.name) === undefined);
  const byName = new Map(integers.map((value) => [value.name, value]));
  const changed = new Set<string>();
  for (const { name } of integers) {
    // The inputs of a Concat must all have one type, so they change together.
    const group = new Set([name]);
    const types = new Set<number | undefined>();
    for (const tensor of group) {
      if (outputs.has(tensor) || (!byName.has(tensor) && wiring.makerOf(tensor)?.opType !== 'Concat'))
        types.add(undefined);
      for (const reader of wiring.readersOf(tensor)) {
        if (reader.opType !== 'Concat') types.add(convertsTo(reader));
        else for (const other of [...reader.input, ...reader.output]) group.add(other);
      }
      for (const part of wiring.makerOf(tensor)?.input ?? []) group.add(part);
      if (types.has(undefined)) break;
    }
    const [type] = types;
    if (type === undefined || types.size > 1) continue;
    setType(byName.get(name)!, type);
    for (const tensor of group) changed.add(tensor);
  }
  graph.valueInfo = graph.valueInfo.filter(({ name }) => !changed.has(name));
  return changed.size > 0;
}

/**
 * A warning for trees that read scaled integers. A threshold lies halfway between two training values, which is often an integer too.
 * Rounding then decides the branch, and the file does not have the float64 numbers with which Python scales.
 */
export function scaledIntegerWarnings(wiring: Wiring): string[] {
  const integers = wiring.graph.input.filter(isInteger).map(({ name }) => name);
  const keepsValues = ({ opType }: NodeProto): boolean => ['Concat', 'Cast', 'Imputer'].includes(opType);
  const scalers = wiring.nodesAfter(integers, keepsValues).filter(({ opType }) => opType === 'Scaler');
  const after = wiring.nodesAfter(scalers.map(({ output }) => output[0]));
  if (!after.some(({ opType }) => opType.startsWith('TreeEnsemble'))) return [];
  return [
    'The trees read integer columns that are scaled in float32, so some records take other branches than in Python: train without the scaler, which trees do not need.',
  ];
}
