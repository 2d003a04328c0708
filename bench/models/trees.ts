/** The same seeded trees as a file of LightGBM and as an ONNX export, with records for them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { node, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { recordData } from '../../src/node/drive/described.ts';
import type { ProposalData } from '../../src/records/proposals.ts';
import { SeededRandom } from '../../src/sim/random.ts';

/** LightGBM's default. */
const LEAVES = 31;
const FIELDS = Array.from({ length: 20 }, (_, i) => `x${i}`);

/** Children as LightGBM numbers them: leaf i is ~i. */
interface Tree {
  readonly columns: number[];
  readonly thresholds: number[];
  readonly children: [left: number[], right: number[]];
  readonly values: number[];
}

/** Grows leaf by leaf, so paths differ in length. */
function drawTree(random: SeededRandom, scale: number): Tree {
  const tree: Tree = { columns: [], thresholds: [], children: [[], []], values: [] };
  for (let split = 0; split < LEAVES - 1; split++) {
    const leaf = ~random.below(split + 1);
    for (const side of tree.children) if (side.includes(leaf)) side[side.indexOf(leaf)] = split;
    tree.children[0].push(leaf);
    tree.children[1].push(~(split + 1));
    tree.columns.push(random.below(FIELDS.length));
    tree.thresholds.push(random.below(1000) + 0.5);
  }
  for (let leaf = 0; leaf < LEAVES; leaf++) tree.values.push(Math.fround(random.between(-scale, scale)));
  return tree;
}

function lightGbmText(trees: readonly Tree[]): string {
  const all = (count: number, value: string): string => new Array(count).fill(value).join(' ');
  const head = `tree\nversion=v4\nnum_class=1\nnum_tree_per_iteration=1\nmax_feature_idx=${FIELDS.length - 1}\nobjective=binary sigmoid:1\nfeature_names=${FIELDS.join(' ')}\nfeature_infos=${all(FIELDS.length, '[0:999]')}\n`;
  const sections = trees.map(({ columns, thresholds, children: [left, right], values }, i) => {
    const lists = {
      split_feature: columns,
      threshold: thresholds,
      left_child: left,
      right_child: right,
      leaf_value: values,
    };
    const lines = Object.entries(lists).map(([name, list]) => `${name}=${list.join(' ')}\n`);
    return `\nTree=${i}\nnum_leaves=${LEAVES}\n${lines.join('')}decision_type=${all(LEAVES - 1, '2')}\nleaf_count=${all(LEAVES, '1')}\ninternal_count=${all(LEAVES - 1, '2')}\n`;
  });
  return `${head}${sections.join('')}\nend of trees\n\npandas_categorical:null\n`;
}

function onnxBytes(trees: readonly Tree[]): Uint8Array {
  const idOf = (child: number): bigint => BigInt(child < 0 ? LEAVES - 1 + ~child : child);
  const nodes = trees.flatMap((tree, t) => Array.from({ length: 2 * LEAVES - 1 }, (_, id) => ({ tree, t, id })));
  const leaves = nodes.filter(({ id }) => id >= LEAVES - 1);
  const ensemble = {
    n_targets: 1n,
    nodes_treeids: nodes.map(({ t }) => BigInt(t)),
    nodes_nodeids: nodes.map(({ id }) => BigInt(id)),
    nodes_featureids: nodes.map(({ tree, id }) => BigInt(tree.columns[id] ?? 0)),
    nodes_modes: nodes.map(({ id }) => (id < LEAVES - 1 ? 'BRANCH_LEQ' : 'LEAF')),
    nodes_values: nodes.map(({ tree, id }) => tree.thresholds[id] ?? 0),
    nodes_truenodeids: nodes.map(({ tree, id }) => idOf(tree.children[0][id] ?? 0)),
    nodes_falsenodeids: nodes.map(({ tree, id }) => idOf(tree.children[1][id] ?? 0)),
    target_treeids: leaves.map(({ t }) => BigInt(t)),
    target_nodeids: leaves.map(({ id }) => BigInt(id)),
    target_ids: leaves.map(() => 0n),
    target_weights: leaves.map(({ tree, id }) => tree.values[id - LEAVES + 1]!),
  };
  return writeModel({
    opsets: { '': 18, 'ai.onnx.ml': 3 },
    inputs: [valueInfo('input', 'float32', ['N', FIELDS.length])],
    outputs: [valueInfo('output', 'float32', ['N', 1])],
    nodes: [
      node('TreeEnsembleRegressor', ['input'], ['logit'], ensemble, 'ai.onnx.ml'),
      node('Sigmoid', ['logit'], ['output']),
    ],
  });
}

/** Returns the paths of the two files. */
export function writeBothForms(folder: string, count: number): [native: string, onnx: string] {
  const random = new SeededRandom(count);
  const trees = Array.from({ length: count }, () => drawTree(random, 2 / Math.sqrt(count)));
  const [native, onnx] = [join(folder, `${count}.txt`), join(folder, `${count}.onnx`)];
  writeFileSync(native, lightGbmText(trees));
  writeFileSync(onnx, onnxBytes(trees));
  writeFileSync(`${onnx}.json`, JSON.stringify({ input: FIELDS }));
  return [native, onnx];
}

export function treeRecords(count: number): ProposalData[] {
  const random = new SeededRandom(1);
  const data = (): Record<string, number> => Object.fromEntries(FIELDS.map((field) => [field, random.below(1000)]));
  return Array.from({ length: count }, () => recordData({ kind: 'card', data: data() }));
}
