/** Exports with branches, fused operators, the shape of their example, or a list as their input. */
import { writeFileSync } from 'node:fs';
import { create } from '@bufbuild/protobuf';
import { AttributeProto_AttributeType, AttributeProtoSchema } from 'onnx-buf';
import { expect, test } from 'vitest';
import { assess, GAP } from '../../src/agent/assessment.ts';
import { openModel } from '../../src/agent/model-file.ts';
import { loadOnnx } from '../../src/agent/onnx/load.ts';
import { node, nodeWith, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { References } from '../../src/agent/reasons/reference.ts';
import { fieldsWithoutColumn } from '../../src/backtest/model/columns.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { openTable } from '../../src/tables/table.ts';
import { budgetOf } from './budget.ts';
import { write } from './fixtures.ts';

const sigmoid = (x) => 1 / (1 + Math.exp(-x));
const near = (...logits) => logits.map((logit) => expect.closeTo(sigmoid(logit), 5));
const itemsOf = (rows) => rows.map((data) => recordData({ kind: 'payment', data }));
const scoresOf = async (model, ...rows) => [...(await model.score(itemsOf(rows), 60_000))];
const open = (bytes, input, more) => openModel(write(bytes, { kind: 'payment', input, ...more }));

/** The sigmoid of the tensor `z`, which the nodes make. `inputs`: the axes by name. */
function graph(inputs, output, nodes, constants = []) {
  return writeModel({
    opsets: { '': 12, 'com.microsoft': 1 },
    inputs: Object.entries(inputs).map(([name, dims]) => valueInfo(name, name === 'ids' ? 'int64' : 'float32', dims)),
    outputs: [valueInfo('p', 'float32', output)],
    constants,
    nodes: [...nodes, node('Sigmoid', ['z'], ['p'])],
  });
}

/** The logit is the sum of all numbers of a row. */
function summing(inputs) {
  const sums = Object.keys(inputs).flatMap((name) => [
    node('Cast', [name], [`${name}.float`], { to: 1n }),
    node('Flatten', [`${name}.float`], [`${name}.flat`]),
    node('ReduceSum', [`${name}.flat`], [`${name}.sum`], { axes: [1n] }),
  ]);
  const all = node(
    'Sum',
    Object.keys(inputs).map((name) => `${name}.sum`),
    ['z'],
  );
  return graph(inputs, [Object.values(inputs)[0][0], 1], [...sums, all]);
}

/** Takes the tensor `b` of `branch` for a positive x, and else x. */
function branching(branch, last = node('Identity', ['y'], ['z'])) {
  const branches = { then_branch: [branch], else_branch: [node('Identity', ['x'], ['b'])] };
  const attribute = Object.entries(branches).map(([name, nodes]) => {
    const g = { name, node: nodes, output: [valueInfo('b', 'float32', [1, 1])] };
    return create(AttributeProtoSchema, { name, type: AttributeProto_AttributeType.GRAPH, g });
  });
  const nodes = [node('Greater', ['x', 'zero'], ['c']), nodeWith(node('If', ['c'], ['y']), { attribute }), last];
  return graph({ x: [1, 1] }, [1, 1], nodes, [tensor('zero', Float32Array.of(0), [1])]);
}

test('a branch and a fused operator need no permission', async () => {
  const model = await open(branching(node('FastGelu', ['x'], ['b'], {}, 'com.microsoft')), ['x']);
  expect(await scoresOf(model, { x: 1 }, { x: -2 })).toEqual(near(0.841192, -2));
  expect(model.file.facts).toMatchObject({ canHang: false });
});

/** The logit is x / 1000, or its negative if `nodes` make a tensor `v` that is over `limit`. */
function branchingBatch(nodes, limit, otherwise = node('Identity', ['y'], ['b'])) {
  const attribute = Object.entries({ then_branch: node('Neg', ['y'], ['b']), else_branch: otherwise }).map(
    ([name, only]) => {
      const g = { name, node: [only], output: [valueInfo('b', 'float32', ['n', 1])] };
      return create(AttributeProtoSchema, { name, type: AttributeProto_AttributeType.GRAPH, g });
    },
  );
  const choice = [
    node('Div', ['x', 'thousand'], ['y']),
    node('Cast', ['v'], ['float'], { to: 1n }),
    node('Greater', ['float', 'limit'], ['c']),
    nodeWith(node('If', ['c'], ['z']), { attribute }),
  ];
  const constants = [tensor('thousand', Float32Array.of(1000), [1]), tensor('limit', Float32Array.of(limit), [1])];
  return graph({ x: ['n', 1] }, ['n', 1], [...nodes, ...choice], constants);
}

test.each([
  ['its value', [node('ReduceMax', ['x'], ['v'])], 1000],
  [
    'a count of values',
    [
      node('Greater', ['x', 'thousand'], ['large']),
      node('NonZero', ['large'], ['places']),
      node('Size', ['places'], ['v']),
    ],
    0,
  ],
])('a row does not choose the branch of other rows by %s', async (_, nodes, limit) => {
  const model = await open(branchingBatch(nodes, limit), ['x']);
  expect(await scoresOf(model, { x: 900 }, { x: 2000 }, { x: 500 })).toEqual(near(0.9, -2, 0.5));
});

test('a condition on a shape keeps batches, unless a branch mixes rows', async () => {
  const factsOf = async (branch) =>
    (await loadOnnx(write(branchingBatch([node('Size', ['x'], ['v'])], 0, branch)))).facts;
  expect((await factsOf()).mixesRows).toBe(false);
  expect((await factsOf(node('DynamicQuantizeLinear', ['x'], ['b']))).mixesRows).toBe(true);
});

test.each([
  ...['Loop', 'Scan', 'SequenceMap', 'Bernoulli', 'ImageDecoder'].map((name) => [name, '']),
  ...['BeamSearch', 'Sampling', 'EPContext'].map((name) => [name, 'com.microsoft']),
])('%s is refused, also in a branch', async (name, domain) => {
  const file = write(branching(node(name, ['x'], ['b'], {}, domain)));
  await expect(loadOnnx(file)).rejects.toMatchObject({ code: 'MODEL_OPERATOR' });
});

test('sizes that follow values are found in and behind a branch', async () => {
  const factsOf = async (...nodes) => (await loadOnnx(write(branching(...nodes)))).facts;
  expect((await factsOf(node('ConstantOfShape', ['x'], ['b']))).canHang).toBe(true);
  expect((await factsOf(node('Neg', ['x'], ['b']), node('HannWindow', ['y'], ['z']))).canHang).toBe(true);
});

test.each([2, 3, 32])('a fixed batch of %i scores any number of rows', async (batch) => {
  const rows = Array.from({ length: 37 }, (_, i) => ({ a: i / 10, b: -2 }));
  const model = await open(summing({ x: [batch, 2] }), ['a', 'b']);
  expect(await scoresOf(model, ...rows)).toEqual(near(...rows.map(({ a, b }) => a + b)));
});

test('a fixed batch is refused if it is huge, or if its rows affect each other', async () => {
  await expect(open(summing({ x: [2 ** 30, 2] }), ['a', 'b'])).rejects.toMatchObject({ code: 'MODEL_INPUT' });
  const centred = graph({ x: [8, 1] }, [8, 1], [node('ReduceMean', ['x'], ['m']), node('Sub', ['x', 'm'], ['z'])]);
  await expect(open(centred, ['x'])).rejects.toMatchObject({ code: 'MODEL_PROBE' });
});

test('an input without a batch axis takes one row', async () => {
  const total = [node('ReduceSum', ['x'], ['z'], { keepdims: 0n })];
  const vector = await open(graph({ x: [2] }, [], total), ['a', 'b']);
  expect(await scoresOf(vector, { a: 1, b: 2 }, { a: 0, b: -1 })).toEqual(near(3, -1));
  const classes = await open(graph({ x: [2] }, [2], [node('Neg', ['x'], ['z'])]), ['a', 'b'], {
    output: { rejectClasses: [1] },
  });
  expect(await scoresOf(classes, { a: 1, b: 2 })).toEqual(near(-2));
  const steps = await open(graph({ x: [2, 1] }, [], total), ['history']);
  expect(await scoresOf(steps, { history: [[1], [2]] })).toEqual(near(3));
});

test('a sigmoid in the shape of the input is an autoencoder, unless the card names classes', async () => {
  const bytes = graph({ x: ['n', 3] }, ['n', 3], [node('Neg', ['x'], ['z'])]);
  const taskOf = async (more) => (await open(bytes, ['a', 'b', 'c'], more)).head.task;
  await expect(taskOf()).rejects.toMatchObject({ code: 'MODEL_NEEDS_CALIBRATION' });
  expect(await taskOf({ calibration: { method: 'platt', a: 2, b: 1 } })).toBe('autoencoder');
  expect(await taskOf({ output: { rejectClasses: [2] } })).toBe('classifier');
});

test.each([
  [['n', 't', 2], '[[1, 2]]', '[[1, 2], [-5, 0], [0, 1]]'],
  [[4, 't', 'u'], '[[1, 2]]', '[[1], [-2]]'],
  [['n', 2, 2], '[[1, 2], [0, 0]]', '[[true, 2], [-4, false]]'],
  [['n', 3], '[1, 2, 0]', '[1, 2, -4]'],
  [['n', 't'], '3', '[1, 2, -4]'],
])('a list fills an input of the shape %j, also from a sample', async (x, ...lists) => {
  const file = write(summing({ x }), { kind: 'payment', input: ['history'] });
  writeFileSync(`${file}.sample.csv`, `history,python_p\n"${lists[0]}",${sigmoid(3)}\n"${lists[1]}",${sigmoid(-1)}\n`);
  const model = await openModel(file);
  expect(model.sample.rows).toBe(2);
  expect(await scoresOf(model, ...lists.map((text) => ({ history: JSON.parse(text) })))).toEqual(near(3, -1));
});

test.each([['t'], [2]])('a list of the length %s may stand beside single features', async (length) => {
  const model = await open(summing({ x: ['n', 2], steps: ['n', length, 1] }), ['a', 'power(a, 2)', 'payer.history']);
  expect(await scoresOf(model, { a: 2, payer: { history: [[-1], [-3]] } })).toEqual(near(2));
});

test.each([
  [{ x: ['n', 2, 1] }, '[[[1]], [[1], [1], [900]], [1, 1], [[1], [1, 900]]]'],
  [{ x: ['n', 't', 2] }, '[[], [[]], [[1, null]], [[1, "2"]], [[1, [2]]], [{"a": 1, "b": 2}], "[[1, 2]]", 5]'],
  [{ x: ['n', 't', 'u'] }, '[[[1], [1, 900]]]'],
  [{ ids: ['n', 't'] }, '[[[1]], [], "1"]'],
])('lists that do not fit %j keep all models from approving', async (inputs, lists) => {
  const items = itemsOf(JSON.parse(lists).map((history) => ({ history })));
  const { gaps } = await assess(await open(summing(inputs), ['history']), items, budgetOf());
  expect([...gaps]).toEqual(items.map(() => GAP.UNREADABLE));
});

test('the reference for reasons has a usual list, which the model can read', async () => {
  const model = await open(summing({ x: ['n', 't', 1] }), ['history']);
  const approved = [[[2]], [[1], [5]], [[3], [-4], [9]]].map((history) => ({ history }));
  const { data } = new References(new Map(), () => approved).of('payment', model.reader.fields);
  expect(data).toEqual({ history: [[2], [-4]] });
  expect(await scoresOf(model, data)).toEqual(near(-2));
});

test('a fraction in a list of ids is not rounded', async () => {
  const nodes = [node('Gather', ['table', 'ids'], ['each']), node('ReduceSum', ['each'], ['z'], { axes: [1n] })];
  const model = await open(graph({ ids: ['n', 't'] }, ['n', 1], nodes, [tensor('table', Float32Array.of(1, 2), [2])]), [
    'h',
  ]);
  expect(await scoresOf(model, { h: [0, 0.5] }, { h: [0, 1] })).toEqual([Number.NaN, ...near(3)]);
});

test('a model with a result for each step is refused, because only the first would be read', async () => {
  const bytes = graph({ x: ['n', 't', 1] }, ['n', 't', 1], [node('Neg', ['x'], ['z'])]);
  await expect(open(bytes, ['history'])).rejects.toMatchObject({ code: 'MODEL_OUTPUT' });
});

test('a model that fails on short lists loads, and judges the long ones', async () => {
  const nodes = [node('Gather', ['x', 'place'], ['z'], { axis: 1n })];
  const model = await open(graph({ x: ['n', 't'] }, ['n', 1], nodes, [tensor('place', Int32Array.of(20), [1])]), ['h']);
  expect(await scoresOf(model, { h: [1] }, { h: new Array(30).fill(2) })).toEqual([Number.NaN, ...near(2)]);
});

test('a card with places reads only these, lacks no column, and cannot fill an open sequence', async () => {
  const places = ['history.0.0', 'history.1.0'];
  const data = { history: [[1], [2], [900]] };
  const model = await open(summing({ x: ['n', 2, 1] }), places);
  expect(await scoresOf(model, data)).toEqual(near(3));
  const table = await openTable(write(JSON.stringify(data), undefined, 'rows.jsonl'), {});
  expect(fieldsWithoutColumn(table, model.reader.fields)).toEqual([]);
  await expect(open(summing({ x: ['n', 't', 1] }), places)).rejects.toMatchObject({ code: 'MODEL_INPUT' });
});
