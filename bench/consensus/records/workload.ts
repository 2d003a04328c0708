/** The records of the workload `records`, and the model that judges them. */
import { writeFileSync } from 'node:fs';
import { node, valueInfo, writeModel } from '../../../src/agent/onnx/write.ts';
import { twelveWindows } from '../../windows/cards.ts';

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

/** Twelve windows. Each record has a new customer, which is the dearest case, and one of 1000 terminals. Returns their names. */
export function writeWindows(file: string): string[] {
  const over = { customer: ['1h', '1d', '7d'], terminal: ['1h', '1d', '7d'] };
  const windows = twelveWindows({ customer: 'applicant.name', terminal: 'score' }, over);
  writeFileSync(file, JSON.stringify({ kind: KIND, windows }));
  return Object.keys(windows);
}

/** Writes such trees as LightGBM saves them, and their card. They read `fields` and these windows. */
export function writeNativeTrees(
  file: string,
  trees: number,
  windows: readonly string[],
  { kind = KIND, fields = FIELDS } = {},
): void {
  const names = [...fields, ...windows];
  const branches = 2 ** TREE_DEPTH - 1;
  const line = (name: string, length: number, at: (i: number) => number | string): string =>
    `${name}=${Array.from({ length }, (_, i) => at(i)).join(' ')}\n`;
  // Leaf i has the number ~i.
  const child = (id: number): number => (id < branches ? id : ~(id - branches));
  let text = `tree\nversion=v4\nnum_class=1\nnum_tree_per_iteration=1\nmax_feature_idx=${names.length - 1}\n`;
  text += `objective=binary sigmoid:1\nfeature_names=${names.join(' ')}\n${line('feature_infos', names.length, () => '[0:1000]')}`;
  for (let tree = 0; tree < trees; tree++) {
    const random = (i: number): number => spread(64 * tree + i);
    text += [
      `\nTree=${tree}\nnum_leaves=${branches + 1}\n`,
      line('split_feature', branches, (i) => random(i) % names.length),
      line('threshold', branches, random),
      line('decision_type', branches, () => 2),
      line('left_child', branches, (i) => child(2 * i + 1)),
      line('right_child', branches, (i) => child(2 * i + 2)),
      line('leaf_value', branches + 1, (i) => (LOGIT - random(branches + i) / 1000) / trees),
      line('leaf_count', branches + 1, () => 1),
      line('internal_count', branches, (i) => (branches + 1) >> Math.floor(Math.log2(i + 1))),
    ].join('');
  }
  writeFileSync(file, `${text}\nend of trees\n`);
  writeFileSync(`${file}.json`, JSON.stringify({ kind }));
}

/** Options of `pq start` for three rules and for reviews. No rule fires on the records of {@link recordJson}. */
export const POLICY_SETTINGS = Object.entries({
  '--lists': { blocked: ['Customer A', 'Customer B'] },
  '--rules': {
    [KIND]: [
      { when: 'applicant.name in blocked', verdict: 'reject' },
      { when: 'customer_count_1h > 20 && amount > 500', verdict: 'review' },
      { when: 'has(debt) && debt > 5 * income + 5000', verdict: 'reject' },
    ],
  },
  '--review': { [KIND]: {} },
}).flatMap(([option, value]) => [option, JSON.stringify(value)]);

/** Writes a schema of the records, as `pq schema` would. Returns the options of `pq start` that name it. */
export function writeSchema(file: string): string[] {
  const objectOf = (properties: Record<string, object>): object => ({
    type: 'object',
    required: Object.keys(properties),
    additionalProperties: false,
    properties,
  });
  const text = { type: 'string' };
  const schema = objectOf({
    ...Object.fromEntries(FIELDS.map((name) => [name, { type: 'number', minimum: 0 }])),
    applicant: objectOf({ name: text, city: text, country: text, employer: text }),
    purpose: text,
    channel: text,
    secured: { type: 'boolean' },
  });
  writeFileSync(file, JSON.stringify(schema));
  return ['--schemas', JSON.stringify({ [KIND]: file })];
}
