/** Finds out whether a classifier's scores are probabilities. Boosted trees, linear models and SVMs may give raw margins instead. */
import type { AttributeProto, NodeProto } from 'onnx-buf';
import { labelsOf } from './classes.ts';
import { attributeOf, operatorOf, textOf, type Wiring } from './wiring.ts';

/**
 * - `probability`: each class has its probability.
 * - `log-probability`: each class has the logarithm of its probability.
 * - `mirrored-softmax`: probabilities of two classes, as the softmax of −z and z. The model in Python may compute σ(z) instead.
 * - `margin`: two classes, and the score of the second is a log-odds.
 * - `second-margin`: two classes, and the first column has a raw margin of the second class.
 * - `margins`: scores of another kind.
 * - `unknown`: the operator does not tell.
 */
export type ScoreKind =
  'probability' | 'log-probability' | 'mirrored-softmax' | 'margin' | 'second-margin' | 'margins' | 'unknown';

const PROBABILITY_MAKERS = new Set(['Sigmoid', 'Softmax']);
/** Leaves are stored as float32. */
const TOLERANCE = 1e-3;

/** Reads the kind from the operator that makes the scores, and for trees from their leaves. */
export function scoreKindOf(maker: NodeProto | undefined, wiring: Wiring): ScoreKind {
  const node = beforeQuantisation(maker, wiring);
  if (node === undefined) return 'unknown';
  const operator = operatorOf(node);
  if (operator === 'Softmax' && isMirroredSum(wiring.makerOf(node.input[0]), wiring)) return 'mirrored-softmax';
  if (PROBABILITY_MAKERS.has(operator)) return 'probability';
  if (operator === 'LogSoftmax') return 'log-probability';
  // PyTorch exports logsigmoid as a Sigmoid and a Log.
  if (operator === 'Log' && PROBABILITY_MAKERS.has(wiring.sourceOf(node.input[0])?.opType ?? ''))
    return 'log-probability';
  if (operator === 'ai.onnx.ml.ArrayFeatureExtractor')
    return isSecondMargin(node, wiring) ? 'second-margin' : 'unknown';
  const attributes = new Map(node.attribute.map((attribute) => [attribute.name, attribute]));
  const transform = textOf(node, 'post_transform') || 'NONE';
  if (operator === 'ai.onnx.ml.SVMClassifier') {
    if ((attributes.get('prob_a')?.floats.length ?? 0) > 0) return 'probability';
    // The runtime puts scikit-learn's decision_function into the first column, and its negative into the second.
    return labelsOf(node).length === 2 && transform === 'NONE' ? 'second-margin' : 'margins';
  }
  if (operator === 'ai.onnx.ml.LinearClassifier') {
    if (transform === 'SOFTMAX' && isMirrored(node)) return 'mirrored-softmax';
    return transform === 'NONE' ? 'margins' : 'probability';
  }
  if (operator !== 'ai.onnx.ml.TreeEnsembleClassifier') return 'unknown';
  if (transform !== 'NONE' || givesProbabilities(attributes)) return 'probability';
  // If all leaves belong to one class, there are two classes, and the sum is a log-odds.
  return new Set(attributes.get('class_ids')?.ints).size === 1 ? 'margin' : 'margins';
}

/** Static quantisation rounds the result of an operator with two more nodes. */
function beforeQuantisation(node: NodeProto | undefined, wiring: Wiring): NodeProto | undefined {
  const quantiser = node?.opType === 'DequantizeLinear' ? wiring.sourceOf(node.input[0]) : undefined;
  return quantiser?.opType === 'QuantizeLinear' ? wiring.sourceOf(quantiser.input[0]) : node;
}

/** True for a linear model of two classes, in which the weights of the first are the negated weights of the second. */
function isMirrored(linear: NodeProto): boolean {
  const weights = attributeOf(linear, 'coefficients')?.floats ?? [];
  const half = weights.length / 2;
  return labelsOf(linear).length === 2 && weights.slice(0, half).every((weight, i) => weight === -weights[half + i]!);
}

/** The same model in float64, for which skl2onnx writes a MatMul and an Add. */
function isMirroredSum(add: NodeProto | undefined, wiring: Wiring): boolean {
  const [first, second, third] = wiring.constantOf(add?.input[1])?.doubleData ?? [];
  return add?.opType === 'Add' && second !== undefined && third === undefined && first === -second;
}

/** LinearSVC and RidgeClassifier keep only the second column of their margins, although the file declares two. */
function isSecondMargin({ input }: NodeProto, wiring: Wiring): boolean {
  const linear = wiring.makerOf(input[0]);
  if (linear?.opType !== 'LinearClassifier' || wiring.listOf(input[1]).join() !== '1') return false;
  return labelsOf(linear).length === 2 && scoreKindOf(linear, wiring) === 'margins';
}

/** True for a forest, whose leaves hold shares of probabilities. Whichever leaf a row reaches in each tree, they add up to 0 … 1. */
function givesProbabilities(attributes: ReadonlyMap<string, AttributeProto>): boolean {
  const trees = attributes.get('class_treeids')?.ints ?? [];
  const classes = attributes.get('class_ids')?.ints ?? [];
  const weights = attributes.get('class_weights')?.floats ?? [];
  const base = attributes.get('base_values')?.floats ?? [];
  const ranges = new Map<string, { low: number; high: number; label: number }>();
  for (const [i, weight] of weights.entries()) {
    const key = `${trees[i]} ${classes[i]}`;
    const range = ranges.get(key) ?? { low: weight, high: weight, label: Number(classes[i]) };
    range.low = Math.min(range.low, weight);
    range.high = Math.max(range.high, weight);
    ranges.set(key, range);
  }
  const sums = new Map<number, { low: number; high: number }>();
  for (const { low, high, label } of ranges.values()) {
    const sum = sums.get(label) ?? { low: base[label] ?? 0, high: base[label] ?? 0 };
    sums.set(label, { low: sum.low + low, high: sum.high + high });
  }
  return [...sums.values()].every(({ low, high }) => low >= -TOLERANCE && high <= 1 + TOLERANCE);
}
