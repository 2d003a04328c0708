/** The records of the workload `records`, and the model that judges them. */
import { writeFileSync } from 'node:fs';
import { node, valueInfo, writeModel } from '../../../src/agent/onnx/write.ts';

const KIND = 'loan';
const FIELDS = [
  'amount',
  'income',
  'debt',
  'age',
  'months',
  'rate',
  'accounts',
  'inquiries',
  'savings',
  'rent',
  'score',
  'delays',
];
const TREE_DEPTH = 5;
/** The sum of all trees is below this logit, so the model is sure of every record. Only load can make one expire. */
const LOGIT = -4;

/** A number from 0 to 999 that looks random. */
const spread = (seed: number): number => (Math.imul(seed, 2_654_435_761) >>> 8) % 1000;

/** Record number `i` as JSON, about 430 bytes. Its names are not sorted, as in most programs. */
export function recordJson(i: number, hasKey: boolean): string {
  let numbers = '';
  for (let field = 0; field < FIELDS.length; field++) {
    numbers += `"${FIELDS[field]}":${spread(16 * i + field)}${field % 3 === 0 ? '.25' : ''},`;
  }
  const texts = `"applicant":{"name":"Customer ${i}","city":"Rotterdam","country":"NL","employer":"Harbour Logistics"},"purpose":"renovation of a kitchen and a bathroom","channel":"mobile","secured":true`;
  return `{"kind":"${KIND}",${hasKey ? `"key":"application-${i}",` : ''}"data":{${numbers}${texts}}}`;
}

/** Writes a model of gradient-boosted trees that reads twelve fields, and its card. */
export function writeTrees(file: string, trees: number): void {
  const size = 2 ** (TREE_DEPTH + 1) - 1;
  const nodes = Array.from({ length: trees * size }, (_, i) => {
    const id = i % size;
    return { tree: BigInt(Math.floor(i / size)), id, isLeaf: 2 * id + 1 >= size, random: spread(i) };
  });
  const leaves = nodes.filter(({ isLeaf }) => isLeaf);
  const ensemble = {
    n_targets: 1n,
    nodes_treeids: nodes.map(({ tree }) => tree),
    nodes_nodeids: nodes.map(({ id }) => BigInt(id)),
    nodes_featureids: nodes.map(({ random }) => BigInt(random % FIELDS.length)),
    nodes_modes: nodes.map(({ isLeaf }) => (isLeaf ? 'LEAF' : 'BRANCH_LEQ')),
    nodes_values: nodes.map(({ random }) => random),
    nodes_truenodeids: nodes.map(({ id, isLeaf }) => BigInt(isLeaf ? 0 : 2 * id + 1)),
    nodes_falsenodeids: nodes.map(({ id, isLeaf }) => BigInt(isLeaf ? 0 : 2 * id + 2)),
    target_treeids: leaves.map(({ tree }) => tree),
    target_nodeids: leaves.map(({ id }) => BigInt(id)),
    target_ids: leaves.map(() => 0n),
    target_weights: leaves.map(({ random }) => (LOGIT - random / 1000) / trees),
  };
  const bytes = writeModel({
    opsets: { '': 18, 'ai.onnx.ml': 3 },
    inputs: [valueInfo('input', 'float32', ['N', FIELDS.length])],
    outputs: [valueInfo('output', 'float32', ['N', 1])],
    nodes: [
      node('TreeEnsembleRegressor', ['input'], ['logit'], ensemble, 'ai.onnx.ml'),
      node('Sigmoid', ['logit'], ['output']),
    ],
  });
  writeFileSync(file, bytes);
  writeFileSync(`${file}.json`, JSON.stringify({ kind: KIND, input: FIELDS }));
}
