import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { MAX_TREE_LIST } from '../../../src/agent/limits.ts';
import { openModel } from '../../../src/agent/model-file.ts';
import { readTrees } from '../../../src/agent/trees/tree-file.ts';
import { treePlanOf } from '../../../src/agent/trees/tree-plan.ts';
import { checkCells } from '../../../src/backtest/model/cells.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { readingFor } from '../../../src/tables/field-reading.ts';
import { openTable } from '../../../src/tables/table.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const bytesOf = (name: string) => readFileSync(join(import.meta.dirname, '../fixtures/tree-releases', name));
const changed = (name: string, from: string | RegExp, to: string) => String(bytesOf(name)).replace(from, to);
const PYTHON = JSON.parse(String(bytesOf('python.json')));
const [LIGHTGBM, XGBOOST] = ['lightgbm-3.3.txt', 'dart.json'];

function fileOf(name: string, content: string | Uint8Array): string {
  const file = join(temporaryDirectory(), name);
  writeFileSync(file, content);
  return file;
}
const DENSE = { missingValue: null };
const opened = (content: string | Uint8Array, facts = {}) => openModel(fileOf('saved', content), { card: { facts } });
const scoreOf = async (model, data) => (await model.score([recordData({ kind: 'loan', data })], 60_000))[0];
const refusal = (code: string, text: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(text) });

test.each([
  [XGBOOST, DENSE],
  [XGBOOST, {}],
  ['empty.txt', {}],
  [LIGHTGBM, {}],
  ['xgboost-1.7.ubj', DENSE],
  ['unsigned.ubj', DENSE],
  ['empty.txt', { absentAsEmpty: [] }],
  ['empty.txt', { absentAsEmpty: ['employer'] }],
  ['continued.json', { ...DENSE, useTrees: 'all' }],
  ['ordered.txt', { categories: { rating: [1, 2, 3, 4, 5], channel: null } }],
])('%s with the card %j scores as in Python, without a warning', async (name, facts) => {
  const model = await opened(bytesOf(name), facts);
  expect(model.warnings).toEqual([]);
  for (const { data, p } of PYTHON[name]) expect(await scoreOf(model, data)).toBeCloseTo(p, 5);
});

test('a new key is refused by name in every object of XGBoost, except among the attributes', async () => {
  const text = String(bytesOf(XGBOOST));
  const objects = [...text.matchAll(/(?<!"attributes":)\{(?=")/g)];
  expect(objects.length).toBeGreaterThan(10);
  for (const { index } of objects)
    await expect(opened(`${text.slice(0, index)}{"gain":2,${text.slice(index + 1)}`)).rejects.toEqual(
      refusal('MODEL_TREES_UNSUPPORTED', 'gain'),
    );
});

test.each([
  [XGBOOST, '"split_type":[0', '"split_type":[2', 'split_type=2'],
  [XGBOOST, '"tree_info":[0', '"tree_info":[1', 'tree_info=1'],
  [XGBOOST, /"default_left":\[\d/, '"default_left":[2', 'default_left=2'],
  [XGBOOST, /"feature_types":\["\w+/, '"feature_types":["text', 'feature_types=text'],
  [LIGHTGBM, 'label_index', 'bias=1\nlabel_index', 'bias'],
  [LIGHTGBM, 'shrinkage', 'weight=2\nshrinkage', 'weight'],
  [LIGHTGBM, 'end of trees', 'end of trees\nbias=1', 'bias'],
  [LIGHTGBM, 'pandas_categorical', 'polars_categorical', 'polars_categorical'],
  [LIGHTGBM, 'sigmoid:1', 'sigmoid:1 sqrt', 'sqrt'],
  [LIGHTGBM, /decision_type=\d+/, 'decision_type=12', 'decision_type=12'],
  [LIGHTGBM, 'is_linear=0', 'is_linear=2', 'is_linear=2'],
])('%s with %s as %j is refused by name', (name, from, to, text) =>
  expect(opened(changed(name, from, to))).rejects.toEqual(refusal('MODEL_TREES_UNSUPPORTED', text)),
);

test.each([
  [XGBOOST, '"version":[3,4', '"version":[3,6', '--expect'],
  [XGBOOST, '"version":[3,4', '"version":[4,0', '--expect'],
  [LIGHTGBM, 'version=v3', 'version=v5', '--expect'],
  [LIGHTGBM, '[boosting:', '[novelty: 1]\n[boosting:', '--expect'],
])('%s with %j as %j loads with a warning', async (name, from, to, advice) => {
  expect((await opened(changed(name, from, to), DENSE)).warnings).toEqual([expect.stringContaining(advice)]);
});

test.each([
  { useTrees: 3 },
  { missingValue: 0 },
  { missing_value: 0 },
  { singlePrecision: true },
  { singlePrecision: ['none'] },
  { use_trees: 'all' },
  { absentAsEmpty: 'job' },
  { absentAsEmpty: ['job'] },
])('the card %j is refused', (facts) =>
  expect(opened(bytesOf(LIGHTGBM), facts)).rejects.toMatchObject({ code: 'MODEL_CARD' }),
);

test('a tree of DART without a weight counts fully', () => {
  const leavesWith = (weights: string) =>
    readTrees(Buffer.from(changed(XGBOOST, /(?<="weight_drop":\[)[^\]]*/, weights)), 'model').ensemble.leafValues;
  expect(leavesWith('0.5')).toEqual(leavesWith('0.5,1'));
  expect(leavesWith('0.5')).not.toEqual(leavesWith('1'));
});

const RIVALS = JSON.parse(String(bytesOf('rivals.json')));
const UNSTATED = JSON.parse(String(bytesOf('unstated.json')));
const WORDS = ['NA', 'None', '', 'a "b"', ' padded ', 'shop', 'bank', 'c,d'];
const rowsOf = (name) => RIVALS[name]?.rows ?? UNSTATED[name] ?? PYTHON[name];

function withSample(name) {
  const file = fileOf(name, bytesOf(name));
  // CSV cannot tell an empty text from a gap, and the reader of tables takes JSON under any name.
  writeFileSync(`${file}.sample.csv`, JSON.stringify(rowsOf(name).map(({ data, p }) => ({ ...data, python_p: p }))));
  return file;
}

test.each([
  ['ordered.txt', { categories: { rating: [1, 2, 3, 4, 5], channel: null } }],
  ['resumed.json', { useTrees: 'all' }],
  ['one-hot.json', { missingValue: 0 }],
  ['unseen-top.txt', { categories: { ratrare: [1, 2, 3, 4, 5], chan: null } }],
  ['resaved.json', { categories: { pclass: [1, 2, 3] } }],
  ['resaved-umlauts.json', { categories: { uni: ['Bern', 'Genève', 'Zürich'] } }],
  ['missing.json', { missingValue: -999 }],
  ['missing.json', { missingValue: [7, -999] }],
  ['like-flag.txt', { categories: { rating: [1, 2, 3], channel: null } }],
  ['like-flag.txt', { categories: { rating: [1, 2, 3] } }],
  ['empty-owner.txt', { categories: { 'rate (%)': WORDS, 'k=v': null }, absentAsEmpty: [] }],
  ['float32.txt', { singlePrecision: ['k=v'] }],
])('its sample refuses %s, until the card has %j', async (name, facts) => {
  const file = withSample(name);
  const input = RIVALS[name]?.input;
  await expect(openModel(file, { card: { input, facts: {} } })).rejects.toMatchObject({ code: 'MODEL_SAMPLE' });
  const model = await openModel(file, { card: { input, facts } });
  expect(model.warnings).toEqual([]);
  for (const { data, p } of rowsOf(name)) expect(await scoreOf(model, data)).toBeCloseTo(p, 5);
});

test.each([
  ['stopped.json', { missingValue: null, useTrees: 'best' }],
  ['rare-word.txt', {}],
  ['classes.txt', { categories: { pclass: [1, 2, 3], parch: null } }],
  ['months.txt', { categories: { month: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12] } }],
  ['codes.json', { ...DENSE, categories: { sex: null } }],
  ['two-classes.txt', { categories: { sex: [1, 2] } }],
])('the usual model %s is right and silent, with and without the card %j', async (name, facts) => {
  for (const model of [await opened(bytesOf(name)), await opened(bytesOf(name), facts)]) {
    expect(model.warnings).toEqual([]);
    for (const { data, p } of rowsOf(name)) expect(await scoreOf(model, data)).toBeCloseTo(p, 5);
  }
});

test('its sample refuses a model whose list of categories belongs to an unusual column', () =>
  expect(openModel(withSample('absent-owner.txt'))).rejects.toMatchObject({ code: 'MODEL_SAMPLE' }));

test('the refusal of XGBoost without names asks for its fields', () =>
  expect(opened(bytesOf('one-hot.json'))).rejects.toEqual(refusal('MODEL_NO_CARD', '"input"')));

test('weights of DART in two places are refused', () =>
  expect(opened(changed(XGBOOST, '"model":', '"weight_drop":[],"model":'))).rejects.toEqual(
    refusal('MODEL_TREES_DAMAGED', 'twice'),
  ));

test('an unknown beginning is refused by name', async () => {
  for (const text of [changed(XGBOOST, '{', `{"bias":"${'x'.repeat(2048)}",`), changed(LIGHTGBM, '', 'bias=1\n')])
    await expect(opened(text)).rejects.toEqual(refusal('MODEL_TREES_UNSUPPORTED', 'bias'));
});

test('LightGBM takes an unknown category as missing, also if it looks like a code', async () => {
  const model = await opened(bytesOf(LIGHTGBM));
  const missing = await scoreOf(model, { flag: 1 });
  expect(missing).toBeGreaterThan(0);
  for (const job of [2, 'new']) expect(await scoreOf(model, { job, flag: 1 })).toBe(missing);
});

test('an empty cell is refused for a model with the category "", until its meaning is stated', async () => {
  const check = async ({ reader }, file: string, options = {}) =>
    checkCells(await openTable(file), [reader.fields], options, true);
  const [plain, stated] = [
    await opened(bytesOf('empty.txt')),
    await opened(bytesOf('empty.txt'), { absentAsEmpty: ['employer'] }),
  ];
  const csv = fileOf('rows.csv', 'employer,amount\n,37\nbank,35\n');
  await expect(check(plain, csv)).rejects.toEqual(refusal('RECORD_FIELD', 'absentAsEmpty'));
  expect(await check(plain, csv, { allowMissing: ['employer'] })).toEqual([]);
  expect(await check(plain, fileOf('rows.jsonl', '{"employer":"","amount":37}\n{"amount":1}\n'))).toEqual([]);
  expect(await check(stated, csv)).toEqual([]);
  expect(await scoreOf(stated, { amount: 37 })).toBeCloseTo(PYTHON['empty.txt'][0].p, 5);
});

test('the advice on an empty column can be pasted into a shell', async () => {
  const table = await openTable(fileOf('rows.csv', `a,b,Loan Amount\n${'1,2,\n'.repeat(10)}`));
  const fields = [{ path: 'Loan Amount', wants: 'number', isOptional: true }];
  await expect(checkCells(table, [fields], {}, true)).rejects.toThrow(/--allow-missing (['"])Loan Amount\1/);
});

test('a list of UBJSON is refused by its count, before its values are read', async () => {
  const bytes = Buffer.from('{i\x07learner{i\x01a[$i#l....');
  bytes.writeInt32BE(MAX_TREE_LIST + 1, bytes.length - 4);
  await expect(opened(bytes)).rejects.toMatchObject({ code: 'MODEL_TOO_BIG' });
});

test.each([deflateSync, gzipSync])('a compressed pickle gets the advice to use save_model (%#)', (pack) =>
  expect(opened(pack(Buffer.from([0x80, 4, 0x95])))).rejects.toEqual(refusal('MODEL_TREES_UNSUPPORTED', 'save_model')),
);

test('a category of blanks is not the empty one, unless all categories are filled to one width', () => {
  const trained = readTrees(bytesOf('empty.txt'), 'model');
  const planWith = (employer) =>
    treePlanOf(trained, { facts: { categories: { employer }, absentAsEmpty: ['employer'] } });
  for (const empty of ['', '  '])
    expect(planWith([empty, 'ab', 'c ']).columns).toContainEqual(expect.objectContaining({ isAbsentEmpty: true }));
  expect(() => planWith([' ', 'ab', 'c'])).toThrow(refusal('MODEL_CARD', 'absentAsEmpty'));
});

test.each([[[]], [['employer']]])(
  'a cell of blanks is another spelling of the empty category, with absentAsEmpty %j',
  async (absentAsEmpty) => {
    const model = await opened(bytesOf('empty.txt'), { absentAsEmpty });
    const { expects } = readingFor(model.reader.fields);
    const table = await openTable(fileOf('rows.csv', Buffer.from('note,employer\na, \n')), { expects });
    const [{ data }] = await Array.fromAsync(table.rows());
    const readings = await Promise.all(['', 'new'].map((employer) => scoreOf(model, { ...data, employer })));
    expect(data.employer).toBe(' ');
    expect(await scoreOf(model, data)).toBe(Math.max(...readings));
  },
);
