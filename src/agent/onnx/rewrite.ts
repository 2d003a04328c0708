/** Changes a graph so that ONNX Runtime can run it here, and computes what the model computes in Python. */
import { create } from '@bufbuild/protobuf';
import {
  type GraphProto,
  type ModelProto,
  type NodeProto,
  OperatorSetIdProtoSchema,
  TensorProto_DataType,
} from 'onnx-buf';
import { labelsOf } from './classes.ts';
import { acceptFractions, cast, float64Imputer, float64Tensors, widenFloat16 } from './element-types.ts';
import { repairVectorizer } from './vectorizers.ts';
import { Wiring } from './wiring.ts';
import { node, valueInfo } from './write.ts';

export interface Rewritten {
  readonly isChanged: boolean;
  /** Names of the inputs and outputs that are float16 in the file, and float32 now. */
  readonly float16: readonly string[];
}

/** Changes the model in place. */
export function rewriteGraph({ graph, opsetImport }: ModelProto & { graph: GraphProto }): Rewritten {
  const wiring = new Wiring(graph);
  const hasFractions = acceptFractions(wiring);
  const float64 = float64Tensors(graph);
  const replace = (old: NodeProto): NodeProto[] => {
    // A ZipMap gives a sequence of maps, which Node.js cannot read. Its tensor `[rows, classes]` takes its name.
    if (old.opType === 'ZipMap') {
      const [from = '', to = ''] = [old.input[0], old.output[0]];
      // The runtime has no Cast for the oldest operator sets.
      return [float64.size > 0 ? cast(from, to, TensorProto_DataType.FLOAT) : node('Identity', [from], [to])];
    }
    if (old.opType === 'Imputer' && float64.has(old.input[0] ?? '')) return float64Imputer(old);
    return repairVectorizer(old, wiring);
  };
  const before = graph.node;
  graph.node = before.flatMap(replace);
  graph.output = graph.output.map((value) => {
    const maker = wiring.makerOf(value.name);
    if (maker?.opType !== 'ZipMap') return value;
    return valueInfo(value.name, 'float32', ['rows', labelsOf(maker).length || 'classes']);
  });
  const float16 = widenFloat16(graph);
  if (!opsetImport.some(({ domain }) => domain === '' || domain === 'ai.onnx'))
    opsetImport.push(create(OperatorSetIdProtoSchema, { domain: '', version: 13n }));
  return { isChanged: hasFractions || graph.node.some((each, i) => each !== before[i]), float16 };
}
