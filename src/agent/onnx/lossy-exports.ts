/** Finds the signs of exports that have lost a part of their model. The file does not have that part, so the loader can only warn. */
import type { NodeProto } from 'onnx-buf';
import { type Column, columnsAfter, inputColumns } from './categories.ts';
import { scoreKindOf } from './margins.ts';
import { attributeOf, textOf, textsOf, type Wiring } from './wiring.ts';

const isTrees = ({ opType }: NodeProto): boolean =>
  ['TreeEnsembleClassifier', 'TreeEnsembleRegressor'].includes(opType);
const intsOf = (node: NodeProto, name: string): bigint[] => attributeOf(node, name)?.ints ?? [];
const isLightGbm = ({ name }: NodeProto): boolean => /lgbm|lightgbm/i.test(name);

/** scikit-learn and LightGBM test `x ≤ threshold`. XGBoost and CatBoost compare in other ways. */
const testsAtMost = (trees: NodeProto): boolean => textsOf(trees, 'nodes_modes').includes('BRANCH_LEQ');

/** Warnings about losses that every card suffers from. */
export function lossWarnings(wiring: Wiring): string[] {
  const { node: nodes } = wiring.graph;
  const encoded = nodes.filter(({ opType }) => opType === 'LabelEncoder' || opType === 'OneHotEncoder');
  const afterEncoder = new Set(wiring.nodesAfter(encoded.map(({ output }) => output[0])));
  const warnings = nodes.filter(isTrees).some((trees) => lostCategories(trees, afterEncoder.has(trees)))
    ? [
        'The trees look like HistGradientBoostingClassifier with categorical_features. Its export loses the sets of categories, so records take other branches than in Python: one-hot encode these columns and train without categorical_features.',
      ]
    : [];
  // skl2onnx gives this name to the column that goes into a calibration.
  const calibrated = nodes
    .filter(({ name }) => name.startsWith('CaliAFE'))
    .flatMap(({ input }) => wiring.sourceOf(input[0]) ?? []);
  const mismatched = [...new Set(calibrated)].find((model) => hidesMargin(model, wiring));
  if (mismatched === undefined) return warnings;
  const subject = isLightGbm(mismatched) ? 'LightGBM (unless its version has none)' : 'the pipeline inside it';
  return [
    ...warnings,
    `CalibratedClassifierCV was fitted on the decision_function of ${subject}, but the graph gives it probabilities: export the model without it, and use pq model calibrate.`,
  ];
}

/** True for a model that has a `decision_function` in Python, and gives probabilities in the graph. Forests and XGBoost have none. */
function hidesMargin(model: NodeProto, wiring: Wiring): boolean {
  if (isTrees(model)) return (textOf(model, 'post_transform') || 'NONE') !== 'NONE' && testsAtMost(model);
  const isLinearOrSvm = model.opType === 'LinearClassifier' || model.opType === 'SVMClassifier';
  return isLinearOrSvm && ['probability', 'mirrored-softmax'].includes(scoreKindOf(model, wiring));
}

interface Split {
  readonly column: bigint;
  readonly sendsMissingLeft: boolean;
  /** Keys of its children. */
  readonly left: string;
  readonly right: string;
}

/** The splits of the form `x ≤ threshold`, by tree and node. */
function splitsOf(trees: NodeProto): Map<string, Split> {
  const [tree, id, column, left, right, missing] = [
    'treeids',
    'nodeids',
    'featureids',
    'truenodeids',
    'falsenodeids',
    'missing_value_tracks_true',
  ].map((name) => intsOf(trees, `nodes_${name}`));
  const splits = new Map<string, Split>();
  for (const [i, mode] of textsOf(trees, 'nodes_modes').entries()) {
    if (mode !== 'BRANCH_LEQ') continue;
    const keyOf = (ids: bigint[] | undefined): string => `${tree![i]} ${ids![i]}`;
    splits.set(keyOf(id), {
      column: column![i] ?? 0n,
      sendsMissingLeft: missing![i] === 1n,
      left: keyOf(left),
      right: keyOf(right),
    });
  }
  return splits;
}

/**
 * A split on categories is exported as `x ≤ 0`, and scikit-learn moves such columns to the front. A column of −1 and 1 also has all its
 * splits at 0. So there must be a second sign: an encoder, or a split that repeats one above it.
 */
function lostCategories(trees: NodeProto, isAfterEncoder: boolean): boolean {
  if (isLightGbm(trees)) return false;
  const thresholds = attributeOf(trees, 'nodes_values')?.floats ?? [];
  const modes = textsOf(trees, 'nodes_modes');
  const [atZero, elsewhere] = [new Set<bigint>(), new Set<bigint>()];
  for (const [i, column] of intsOf(trees, 'nodes_featureids').entries())
    if (modes[i] === 'BRANCH_LEQ') (thresholds[i] === 0 ? atZero : elsewhere).add(column);
  const suspects = atZero.difference(elsewhere);
  if (suspects.size === 0) return false;
  const first = [...atZero, ...elsewhere].reduce((least, column) => (column < least ? column : least));
  return (isAfterEncoder && suspects.has(first)) || repeatsSplit(splitsOf(trees), suspects);
}

/** The walk up a tree ends here, because a damaged file can have a cycle. */
const MAX_DEPTH = 64;

/** True if a split on one of these columns sends all values that reach it to one side. Training makes no such split of numbers. */
function repeatsSplit(splits: ReadonlyMap<string, Split>, columns: ReadonlySet<bigint>): boolean {
  const parents = new Map<string, string>();
  for (const [key, { left, right }] of splits) parents.set(left, key).set(right, key);
  for (const [key, { column, sendsMissingLeft }] of splits) {
    if (!columns.has(column)) continue;
    let child = key;
    for (let depth = 0; depth < MAX_DEPTH && parents.has(child); depth++) {
      const parent = parents.get(child)!;
      const above = splits.get(parent)!;
      const isLeft = above.left === child;
      const splitsOffMissing = above.sendsMissingLeft === isLeft && sendsMissingLeft !== isLeft;
      if (above.column === column && !splitsOffMissing) return true;
      child = parent;
    }
  }
  return false;
}

/** Operators whose result is NaN where an input is. */
const KEEPS_NAN = new Set(
  'Identity Cast Reshape Flatten Squeeze Unsqueeze Concat Gather ArrayFeatureExtractor Slice Scaler Add Sub Mul Div'.split(
    ' ',
  ),
);

/** Trees and forests of scikit-learn. Boosted trees have a base value or a transform, and their exports keep the direction. */
function lostDirections(node: NodeProto): boolean {
  if (!isTrees(node) || isLightGbm(node) || attributeOf(node, 'base_values') !== undefined) return false;
  const isPlain = (textOf(node, 'post_transform') || 'NONE') === 'NONE';
  return isPlain && !intsOf(node, 'nodes_missing_value_tracks_true').includes(1n) && testsAtMost(node);
}

/** The columns of the inputs from which a NaN reaches trees that do not know where to send it. `widths`: as for `inputColumns`. */
export function columnsWithoutDirection(wiring: Wiring, widths: ReadonlyMap<string, number | null>): Column[] {
  const { node: nodes } = wiring.graph;
  const exact = inputColumns(widths);
  for (const node of nodes) {
    const passed = KEEPS_NAN.has(node.opType) ? columnsAfter(node, wiring, exact) : undefined;
    if (passed !== undefined) exact.set(node.output[0], passed);
  }
  const found = new Set<Column>();
  // The search goes back from the trees, up to tensors whose columns are known. The loop also visits the entries that it adds.
  const tensors = new Set(nodes.filter(lostDirections).map(({ input }) => input[0]));
  for (const tensor of tensors) {
    const maker = wiring.makerOf(tensor);
    if (exact.has(tensor)) for (const column of exact.get(tensor)!) found.add(column);
    else if (maker !== undefined && KEEPS_NAN.has(maker.opType)) for (const name of maker.input) tensors.add(name);
  }
  return [...found];
}

/** `features`: those of a card that go into such columns. */
export function directionWarnings(features: readonly string[]): string[] {
  const passing = features.filter((feature) => /,\s*nan\s*\)/.test(feature));
  if (passing.length === 0) return [];
  return [
    `The export of a tree or forest of scikit-learn has lost the direction of missing values, so a record gets another score than in Python where ${passing.join(' or ')} gives nan: put an imputer into the pipeline, or leave out default(…) so that the model abstains on them.`,
  ];
}
