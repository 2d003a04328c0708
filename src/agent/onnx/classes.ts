/**
 * Names of the classes of a classifier, in the order of its columns.
 *
 * One `reject` serves all models. If it also names classes of other models, a model with obvious names, such as `spam`, still rejects all
 * its harmful classes.
 */
import type { NodeProto } from 'onnx-buf';
import { attributeOf, textsOf, type Wiring } from './wiring.ts';

/** Class labels of a classifier or a ZipMap; empty for other operators. */
export function labelsOf(node: NodeProto): string[] {
  const integers = attributeOf(node, 'classlabels_ints') ?? attributeOf(node, 'classlabels_int64s');
  const texts = textsOf(node, 'classlabels_strings');
  return texts.length > 0 ? texts : (integers?.ints.map(String) ?? []);
}

export interface Classes {
  /** The classes of the graph's own outputs; empty if these name none. */
  readonly own: readonly string[];
  /** The classes of the first model inside of the graph. An ensemble trains such models on 0 and 1, whatever its own classes are. */
  readonly inner: readonly string[];
}

export function classesOf(wiring: Wiring): Classes {
  const { output, node: nodes } = wiring.graph;
  const last = output.flatMap(({ name }) => wiring.pathTo(name));
  // Most of scikit-learn's classifiers end in ArrayFeatureExtractor(classes, ArgMax(probabilities)).
  const picked = ({ opType, input }: NodeProto): string[] =>
    opType === 'ArrayFeatureExtractor' && wiring.sourceOf(input[1])?.opType === 'ArgMax' ? wiring.listOf(input[0]) : [];
  const own =
    firstList(last, (node) => (node.opType === 'ZipMap' ? labelsOf(node) : [])) ??
    firstList(last, picked) ??
    firstList(last, labelsOf);
  return { own: own ?? firstList(nodes, picked) ?? [], inner: firstList(nodes, labelsOf) ?? [] };
}

function firstList(nodes: readonly NodeProto[], listOf: (node: NodeProto) => string[]): string[] | null {
  const found = nodes.find((node) => listOf(node).length > 0);
  return found === undefined ? null : listOf(found);
}
