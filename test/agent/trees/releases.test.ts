import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { MAX_TREE_LIST } from '../../../src/agent/limits.ts';
import { openModel } from '../../../src/agent/model-file.ts';
import { readTrees } from '../../../src/agent/trees/tree-file.ts';
import { treePlanOf } from '../../../src/agent/trees/tree-plan.ts';
import { openMarkers } from '../../../src/agent/trees/xgboost-markers.ts';
import { checkCells } from '../../../src/cli/model/cells.ts';
import { readingFor } from '../../../src/cli/model/records.ts';
import { recordData } from '../../../src/node/drive/described.ts';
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
/** XGBoost warns without this entry. */
const DENSE = { missingValue: null };
const opened = (content: string | Uint8Array, facts = {}) => openModel(fileOf('saved', content), { card: { facts } });
const scoreOf = async (model, data) => (await model.score([recordData({ kind: 'loan', data })], 60_000))[0];
const refusal = (code: string, text: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(text) });

test.each([
  [XGBOOST, DENSE],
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
  [XGBOOST, '"version":[3,4', '"version":[3,5', '--expect'],
  [XGBOOST, '"version":[3,4', '"version":[4,0', '--expect'],
  [LIGHTGBM, 'version=v3', 'version=v5', '--expect'],
  [LIGHTGBM, '[boosting:', '[novelty: 1]\n[boosting:', '--expect'],
  ['ordered.txt', '[0:4]', '[0:3]', '"categories"'],
  ['continued.json', '', '', '"useTrees"'],
  ['empty.txt', '', '', '"absentAsEmpty": ["employer"]'],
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

test('a list of numbers that fits another column better needs a card', () =>
  expect(opened(bytesOf('ordered.txt'))).rejects.toMatchObject({
    code: 'MODEL_NO_CARD',
    data: { fields: ['rating', 'channel'] },
  }));

const RIVALS = JSON.parse(String(bytesOf('rivals.json')));

test.each([
  ['resumed.json', { useTrees: 'all' }, 1],
  ['one-hot.json', { missingValue: 0 }, 1],
  ['unseen-top.txt', { categories: { ratrare: [1, 2, 3, 4, 5], chan: null } }, 1],
  ['classes.txt', { categories: { pclass: [1, 2, 3], parch: null } }, 1],
  ['resaved.json', { categories: { pclass: [1, 2, 3] } }, 1],
  ['resaved-umlauts.json', { categories: { uni: ['Bern', 'Genève', 'Zürich'] } }, 0],
])(
  '%s never gives another score than Python, and abstains with advice until its card has %j',
  async (name, facts, doubts) => {
    const { input, rows } = RIVALS[name];
    const file = fileOf(name, bytesOf(name));
    const others = 'missingValue' in facts ? {} : DENSE;
    const [open, settled] = [
      await openModel(file, { card: { input, facts: others } }),
      await openModel(file, { card: { input, facts: { ...others, ...facts } } }),
    ];
    expect([open.warnings.length, settled.warnings.length]).toEqual([doubts, 0]);
    const advice = new Set();
    for (const { data, p } of rows) {
      expect(await scoreOf(settled, data)).toBeCloseTo(p, 5);
      const score = await scoreOf(open, data);
      if (Number.isNaN(score))
        advice.add(/write "(\w+)"/.exec(open.reader.missing(recordData({ kind: 'loan', data }))[0].problem)[1]);
      else expect(score).toBeCloseTo(p, 5);
    }
    expect([...advice]).toEqual(Object.keys(facts));
  },
);

test.each([
  ['stopped.json', { missingValue: null, useTrees: 'best' }],
  ['rare-word.txt', {}],
  ['months.txt', { categories: { month: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12] } }],
])('the default model %s keeps its scores, and warns until its card has %j', async (name, facts) => {
  const [open, settled] = [await opened(bytesOf(name)), await opened(bytesOf(name), facts)];
  const asked = open.warnings.map((warning) => /"(\w+)":/.exec(warning)[1]);
  expect([asked.sort(), settled.warnings]).toEqual([Object.keys(facts), []]);
  for (const { data, p } of RIVALS[name].rows)
    for (const model of [open, settled]) expect(await scoreOf(model, data)).toBeCloseTo(p, 5);
});

const UNSTATED = JSON.parse(String(bytesOf('unstated.json')));
const WORDS = ['NA', 'None', '', 'a "b"', ' padded ', 'shop', 'bank', 'c,d'];

test.each([
  ['missing.json', { missingValue: -999 }, '"missingValue": -999'],
  ['missing.json', { missingValue: [7, -999] }, 'saved.json, beside the model'],
  ['codes.json', { ...DENSE, categories: { sex: null } }, 'Give null'],
  ['two-classes.txt', { categories: { sex: [1, 2] } }, 'in your training frame'],
  ['like-flag.txt', { categories: { rating: [1, 2, 3], channel: null } }, 'rating, channel are not certain'],
  ['like-flag.txt', { categories: { rating: [1, 2, 3] } }, 'Do not guess'],
  ['empty-owner.txt', { categories: { 'rate (%)': WORDS, 'k=v': null }, absentAsEmpty: [] }, '"categories"'],
])('%s warns and abstains on some rows, until its card has %j', async (name, facts, advice) => {
  const [open, settled] = [await openModel(fileOf('saved', bytesOf(name))), await opened(bytesOf(name), facts)];
  const outcomeOf = (score: number, p: number) => (Number.isNaN(score) ? 'none' : Math.abs(score - p) < 1e-6);
  const outcomes = (model) =>
    Promise.all(UNSTATED[name].map(async ({ data, p }) => outcomeOf(await scoreOf(model, data), p)));
  expect([open.warnings.join(), settled.warnings]).toEqual([expect.stringContaining(advice), []]);
  expect(await outcomes(open)).toContain('none');
  // These two files look like ordinary ones, and some of their rows do not contradict the usual reading.
  expect((await outcomes(open)).includes(false)).toBe(/like-flag|empty-owner/.test(name));
  expect(new Set(await outcomes(settled))).toEqual(new Set([true]));
});

test('the warning on categories favours no column, and ends once each list has its owner', async () => {
  const text = changed('like-flag.txt', '', '');
  const [warning] = (await opened(text)).warnings;
  expect(warning.replace('rating, channel', '')).not.toMatch(/rating|channel/);
  expect((await opened(text, { categories: { channel: null } })).warnings).toHaveLength(1);
  expect((await opened(text, { categories: { rating: [7, 8, 9] } })).warnings).toHaveLength(1);
  // A third column might have the list too, and the card does not name it.
  const wider = text
    .replace('max_feature_idx=1', 'max_feature_idx=2')
    .replace(/feature_names=.*/, '$& count')
    .replace(/feature_infos=.*/, '$& [0:2]')
    .replace(/split_feature=\d/, 'split_feature=2');
  expect((await opened(wider)).warnings).toEqual([expect.stringContaining('count')]);
  expect((await opened(wider, { categories: { rating: [1, 2, 3], channel: null } })).warnings).toEqual([]);
});

test('a value that float32 moves across a threshold gets no score, until the card settles it', async () => {
  const { data, p } = UNSTATED['float32.txt'].at(-1);
  const [open, rounded, exact] = await Promise.all(
    [undefined, ['k=v'], []].map((singlePrecision) => opened(bytesOf('float32.txt'), { singlePrecision })),
  );
  expect(open.warnings).toEqual([expect.stringContaining('"singlePrecision": ["k=v"]')]);
  expect([...rounded.warnings, ...exact.warnings]).toEqual([]);
  expect([await scoreOf(open, data), open.contributions(recordData({ kind: 'loan', data }))]).toEqual([
    Number.NaN,
    null,
  ]);
  expect(await scoreOf(rounded, data)).toBeCloseTo(p, 6);
  expect(await scoreOf(exact, data)).toBeLessThan(p - 0.1);
});

test('a model without a warning abstains on a category in a column of numbers', async () => {
  const model = await opened(bytesOf('absent-owner.txt'), { singlePrecision: ['größe'] });
  const { data } = UNSTATED['absent-owner.txt'].at(-1);
  expect([model.warnings, await scoreOf(model, data)]).toEqual([[], Number.NaN]);
  expect(model.reader.missing(recordData({ kind: 'loan', data }))[0].problem).toContain('"categories"');
});

test('a sparse model with names abstains on some zeros, and never scores them too low', async () => {
  const [document, { input, rows }] = [JSON.parse(String(bytesOf('one-hot.json'))), RIVALS['one-hot.json']];
  document.learner.feature_names = input;
  const model = await opened(JSON.stringify(document));
  const scores = await Promise.all(rows.map(({ data }) => scoreOf(model, data)));
  expect(scores.some(Number.isNaN)).toBe(true);
  expect(rows.filter(({ p }, i) => scores[i] < p - 1e-6)).toEqual([]);
});

test.each([
  [
    'a column with gaps',
    [
      [7, 0],
      [9, 1],
    ],
    [-999],
  ],
  [
    'a column that had the number',
    [
      [-999, 0],
      [9, 1],
    ],
    [],
  ],
  [
    'a column with lower values',
    [
      [-2000, 0],
      [9, 1],
    ],
    [],
  ],
  ['a flag with only ones and gaps', [[2.00001, 1]], [0, -999]],
  ['a flag with only zeros and gaps', [[0.00001, 1]], [1, -999]],
  ['many splits without gaps', Array(32).fill([7, 0]), []],
])('after %s, the open markers of a missing value are as the splits show', (_, splits, open) => {
  const trees = splits.map(([condition, isLeft]) => {
    const lists = {
      left_children: [1, -1, -1],
      split_indices: [0],
      split_conditions: [condition],
      default_left: [isLeft],
    };
    return (key: string) => lists[key] ?? [];
  });
  const values = openMarkers(trees, true).map(({ value }) => value);
  expect([0, 1, -999].filter((value) => values.includes(value))).toEqual(open);
});

test('the refusal of XGBoost without names also asks about a sparse matrix', () =>
  expect(opened(bytesOf('one-hot.json'))).rejects.toEqual(refusal('MODEL_NO_CARD', '"missingValue": 0')));

test('weights of DART in two places are refused', () =>
  expect(opened(changed(XGBOOST, '"model":', '"weight_drop":[],"model":'))).rejects.toEqual(
    refusal('MODEL_TREES_DAMAGED', 'twice'),
  ));

test('an unknown beginning is refused by name', async () => {
  for (const text of [changed(XGBOOST, '{', `{"bias":"${'x'.repeat(2048)}",`), changed(LIGHTGBM, '', 'bias=1\n')])
    await expect(opened(text)).rejects.toEqual(refusal('MODEL_TREES_UNSUPPORTED', 'bias'));
});

test('a model abstains on a plain code in a column whose list might belong to another one', async () => {
  const model = await opened(bytesOf(LIGHTGBM));
  expect(await scoreOf(model, { job: 2, flag: 1 })).toBeNaN();
  expect(await scoreOf(model, { job: 'new', flag: 1 })).toBeGreaterThan(0);
  const worded = recordData({ kind: 'loan', data: { job: 2, flag: 'a' } });
  expect(model.reader.missing(worded)[0].problem).toContain('"categories"');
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
  const warningsWith = (employer: string[]) => {
    const warnings = [];
    treePlanOf(trained, { facts: { categories: { employer } } }, warnings);
    return warnings.filter((each) => each.includes('absentAsEmpty')).length;
  };
  expect(
    [
      ['', 'ab', 'c'],
      [' ', 'ab', 'c'],
      ['  ', 'ab', 'c '],
    ].map(warningsWith),
  ).toEqual([1, 0, 1]);
});

test.each([[[]], [['employer']]])(
  'a cell of blanks is not the empty category, with absentAsEmpty %j',
  async (absentAsEmpty) => {
    const model = await opened(bytesOf('empty.txt'), { absentAsEmpty });
    const { expects } = readingFor(model.reader.fields);
    const table = await openTable(fileOf('rows.csv', Buffer.from('note,employer\na, \n')), { expects });
    const [{ data }] = await Array.fromAsync(table.rows());
    expect([data.employer, await scoreOf(model, data)]).toEqual([' ', Number.NaN]);
  },
);
