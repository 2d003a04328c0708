/** Writes the files of a drawn policy. The score of each class of model is about the sigmoid of its field. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { create } from '@bufbuild/protobuf';
import { AttributeProto_AttributeType, AttributeProtoSchema } from 'onnx-buf';
import { sigmoid } from '../../src/agent/calibration.ts';
import { node, nodeWith, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { FIELDS, isWindowed, LISTS } from './policies.ts';

/** The runner of the tests removes their temporary folder. */
const FOLDER = mkdtempSync(join(tmpdir(), 'pq-laws-'));

/** Equal contents get the same path. `besides`: further files by their endings. */
export function fileOf(content, ending = '.json', besides = {}) {
  const textOf = (each) => (typeof each === 'string' || each instanceof Uint8Array ? each : JSON.stringify(each));
  const path = join(FOLDER, hash('sha256', JSON.stringify([content, besides])).slice(0, 16) + ending);
  if (existsSync(path)) return path;
  for (const [end, each] of Object.entries({ '': content, ...besides }))
    writeFileSync(path + end, textOf(each), { mode: 0o600 });
  return path;
}

/** It answers as MLflow does, and as a language model whose question is the name of a field. */
const server = createServer(async (request, response) => {
  const { messages, dataframe_split: frame } = await json(request);
  if (frame) return response.end(JSON.stringify({ predictions: frame.data.map(([z]) => [sigmoid(-z), sigmoid(z)]) }));
  const value = JSON.parse(/{.*}/s.exec(messages[1].content)?.[0] ?? '{}').data?.[messages[0].content.at(-1)];
  const yes = sigmoid(typeof value === 'number' ? value : 12);
  const top_logprobs = Object.entries({ yes, no: 1 - yes }).map(([token, p]) => ({ token, logprob: Math.log(p) }));
  response.end(JSON.stringify({ choices: [{ logprobs: { content: [{ top_logprobs }] } }] }));
});
server.keepAliveTimeout = 0;
await once(server.listen(0, '127.0.0.1').unref(), 'listening');
const ADDRESS = `http://127.0.0.1:${server.address().port}`;

const floats = (...numbers) => Buffer.from(Float32Array.from(numbers).buffer);

function onnxFile(card, nodes) {
  // Two models of one kind must not have the same file.
  const output = `p_${card.input[0]}_${card.each}`;
  const bytes = writeModel({
    inputs: [valueInfo('z', 'float32', ['N', 1])],
    outputs: [valueInfo(output, 'float32', ['N', 1])],
    constants: [tensor('step', Float32Array.of(-3), [1])],
    nodes: [...nodes, node('Sigmoid', ['y'], [output])],
  });
  return fileOf(bytes, '.onnx', { '.json': card });
}

function branch(name, only) {
  const g = { name, node: [only], output: [valueInfo('b', 'float32', ['N', 1])] };
  return create(AttributeProtoSchema, { name, type: AttributeProto_AttributeType.GRAPH, g });
}

const WRITERS = {
  simple: (card) => fileOf({ ...card, weights: [1], bias: 0 }),
  windowed: (card) => fileOf({ ...card, input: [...card.input, 'default(largest, 0)'], weights: [1, 0.002], bias: 0 }),
  neural: (card) => fileOf({ ...card, type: 'neural', layers: [1], weights: floats(1, 20, 1, -20).toString('base64') }),
  trees: (card) => {
    const steps = Array.from({ length: 16 }, (_, i) => [0, i - 7.7, 0, 256]);
    const trees = [-2100 + LISTS.indexOf(card.each), ...steps];
    return fileOf({ type: 'forest', kind: 'order', input: card.input, trees }, '.json', { '.json': card });
  },
  // These trees also read a field that changes nothing, so they still score a record without their own field.
  gapped: (card) => {
    const steps = Array.from({ length: 16 }, (_, i) => [0, i - 7.7, 0, 256]);
    const [trees, input] = [
      [-2100 + LISTS.indexOf(card.each), ...steps, [1, 0.5, 0, 0]],
      [...card.input, 'filler'],
    ];
    const ofCard = { ...card, input: [...card.input, `default(${card.each ? 'w' : 'channel'}, nan)`] };
    return fileOf({ type: 'forest', kind: 'order', input, trees }, '.json', { '.json': ofCard });
  },
  learned: ({ kind, input: [name], thresholds }) => {
    const features = { type: 'bins', fields: [{ name, edges: [-900, 900], decimals: 2 }] };
    const weights = floats(9, 0).toString('hex');
    return fileOf({ name, kind, thresholds, features, weights, intervalMs: 1000, ratePerMille: 10, rejectPercent: 50 });
  },
  onnx: (card) => onnxFile(card, [node('Identity', ['z'], ['y'])]),
  branching: (card) => {
    const attribute = [
      branch('then_branch', node('Add', ['z', 'step'], ['b'])),
      branch('else_branch', node('Identity', ['z'], ['b'])),
    ];
    const condition = [node('ReduceMin', ['z'], ['least']), node('Less', ['least', 'step'], ['c'])];
    return onnxFile(card, [...condition, nodeWith(node('If', ['c'], ['y']), { attribute })]);
  },
  served: (card) => {
    const rows = Array.from({ length: 24 }, (_, i) => i / 2 - 6.25).map((z) => `${z},${sigmoid(z)}\n`);
    const sample = `${card.input},python_p\n${rows.join('')}`;
    return fileOf({ ...card, type: 'served', url: `${ADDRESS}/invocations` }, '.json', { '.sample.csv': sample });
  },
  llm: ({ kind, input: [question], thresholds }) =>
    fileOf({ type: 'llm', kind, thresholds, url: ADDRESS, model: 'm', question }),
};

export function modelFileOf({ type, field, each, thresholds, isGeneral, isKindless, promisesMuch }, kind) {
  const metrics = promisesMuch ? { brier: 0.01 } : undefined;
  const written = isKindless ? undefined : isGeneral ? '*' : kind;
  return WRITERS[type]({ kind: written, input: [field], each, thresholds, metrics });
}

const numbers = (names) => Object.fromEntries(names.map((name) => [name, { type: 'number' }]));
const LIST = { type: 'array', items: { type: 'object', properties: numbers(FIELDS), required: FIELDS } };
const OPEN = {
  ...numbers([...FIELDS, 'shared', 'rare', 'tip', 'channel']),
  amount: { type: ['number', 'string'], format: 'decimal' },
  payee: { type: 'string' },
  items: LIST,
  refunds: LIST,
};
const WINDOWS = {
  windows: {
    spent: { by: 'customer', over: '1h', value: 'sum(amount)' },
    spentOn: { by: 'payee', over: '1h', value: 'sum(amount)' },
    spentVia: { by: 'channel', over: '1h', value: 'sum(amount)' },
    largest: { by: 'customer', over: '1h', value: 'max(amount)' },
  },
  fields: { gross: 'amount * 1.2' },
};

/** The settings of a validator, but for its models and plugins. */
export function settingsOf({ kind, models, rules, schema, thresholds, confidenceThreshold, combine }) {
  const properties = { ...OPEN, customer: { type: 'string' } };
  const required = schema === 'required' ? Object.keys(properties) : [];
  const secrets = { secret: fileOf('1'.repeat(64), '.secret'), sharedSecret: fileOf('2'.repeat(64), '.secret') };
  const reads = (name) => rules.some(({ when }) => when?.includes(name));
  const hasWindows = reads('spent') || models.some(isWindowed);
  const written = rules.filter(({ limit }) => !limit);
  const limits = rules.flatMap(({ limit }) => limit ?? []);
  return {
    rules: written.length === 0 ? {} : { [kind]: written },
    ...(limits.length > 0 && { limits: { [kind]: limits } }),
    ...(reads('blocked') && { lists: { blocked: { entries: ['barred', '3'], holds: 'ids' } } }),
    ...((hasWindows || reads('gross')) && {
      windows: [fileOf({ kind, ...WINDOWS, ...(!hasWindows && { windows: undefined }) })],
    }),
    ...(schema && {
      schemas: { [kind]: fileOf({ type: 'object', properties, required, additionalProperties: false }) },
    }),
    ...(kind !== 'order' && { masks: { [kind]: { open: Object.keys(OPEN), shared: ['customer'], ...secrets } } }),
    ...(thresholds && { thresholds: { [kind]: thresholds } }),
    ...(combine && { combine: { [kind]: combine } }),
    confidenceThreshold,
  };
}
