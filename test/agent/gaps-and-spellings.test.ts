/** A sender must not lower a score by leaving out a field, or by spelling a category in another way. */

import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listExtractor } from '../../src/agent/features/list.ts';
import { untrainedGapsOf } from '../../src/agent/untrained-gaps.ts';
import { firstWeights } from '../../src/app/learning/model-spec.ts';
import { specOf } from '../../src/backtest/learning/columns.ts';
import { Agent, NeuralModel, SimpleModel, TreeModel } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { LearnedModel, modelFile } from '../../src/member/learning/learned-model.ts';
import { SharedVoter } from '../../src/member/learning/shared-voter.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { FieldReader } from '../../src/records/fields.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const TREES = join(import.meta.dirname, 'fixtures/trees/000-lightgbm-plain/model.txt');
const LOAN = { 'Loan Amount': 236.91, country: 'C34', days: 0, shop: 7995, grade: 'b' };
const SPELLINGS = ['xk', ' XK', 'XK\u00a0', 'X\u200bK', 'ＸＫ', 'X-K', 'X.K.'];
const LENIENT = { approveBelow: 0.999, rejectAbove: 0.9999 };
const loan = (data) => ({ kind: 'loan', data });

function agentOf(model, thresholds = LENIENT) {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 30_000, thresholds: { loan: thresholds } });
  agent.addModel(model);
  return agent;
}

const voteOf = async (model, data, thresholds?) =>
  (await agentOf(model, thresholds).validateProposal(loan(data))).verdict;

function treesWith(besides = {}) {
  const file = join(temporaryDirectory(), 'model.txt');
  copyFileSync(TREES, file);
  for (const [ending, text] of Object.entries(besides)) writeFileSync(file + ending, text);
  return TreeModel.open(file);
}

test.for([undefined, null, ''])('trees without a sample can reject the gap %j, but not approve it', async (days) => {
  const trees = await treesWith();
  expect(await voteOf(trees, LOAN)).toBe('approve');
  expect(await voteOf(trees, { ...LOAN, days })).toBe('abstain');
  expect(await voteOf(trees, { ...LOAN, days }, { approveBelow: 1e-9, rejectAbove: 1e-8 })).toBe('reject');
  const { notes } = await agentOf(trees).explain(loan({ ...LOAN, days }));
  expect(notes).toContainEqual(expect.stringContaining('trained on records without days'));
});

test.for([' ', '\t\u00a0', '\u200b'])('the category %j is a gap, and no new category', async (country) => {
  const trees = await treesWith();
  expect(await voteOf(trees, { ...LOAN, country })).toBe('abstain');
  expect(trees.absentIn(recordData(loan({ ...LOAN, country })))).toEqual(['country']);
  expect(await voteOf(await learned(), { amount: 5, country })).toBe('abstain');
});

test('a model that knows a blank category gets that text in all features of its field', async () => {
  const input = ["equal(country, 'XK')", "equal(country, ' ')"];
  const model = SimpleModel.of({ kind: 'loan', input, weights: [0, 9], bias: -4 });
  expect(await scoreOf(model, { country: ' ' })).toBeGreaterThan(0.9);
  expect(new FieldReader(model.reader.fields, undefined, ['country']).missing(loan({ country: ' ' }))).toEqual([]);
});

test('trees approve a gap that their sample or their card has', async () => {
  const plain = await treesWith();
  const { days: _, ...data } = LOAN;
  const [p] = await plain.score([recordData(loan(data))], 30_000);
  const sample = `${Object.keys(LOAN)},python_p\n${Object.values({ ...LOAN, days: '' })},${p}\n`;
  const sampled = await treesWith({ '.sample.csv': sample });
  expect(await voteOf(sampled, data)).toBe('approve');
  expect(await voteOf(sampled, data, { approveBelow: 1e-9, rejectAbove: 1e-8 })).toBe('reject');
  expect(await voteOf(sampled, { ...data, country: null })).toBe('abstain');
  const input = plain.input.map((name) => (name === 'days' ? 'default(days, nan)' : name.replace('_', ' ')));
  expect(await voteOf(await treesWith({ '.json': JSON.stringify({ input }) }), data)).toBe('approve');
});

test.for([{ country: 'Nigeria' }, { grade: 'z' }])('LightGBM scores the new category %j', async (change) => {
  const [p] = await (await treesWith()).score([recordData(loan(LOAN))], 30_000);
  const sample = `${Object.keys(LOAN)},python_p\n${Object.values(LOAN)},${p}\n`;
  for (const trees of [await treesWith(), await treesWith({ '.sample.csv': sample })]) {
    expect(await voteOf(trees, { ...LOAN, ...change })).toBe('approve');
    expect(await voteOf(trees, { ...LOAN, ...change }, { approveBelow: 1e-9, rejectAbove: 1e-8 })).toBe('reject');
  }
});

test('default(x, nan) allows a gap in a column of texts, and in no other column', async () => {
  const input = (await treesWith()).input.map((name) =>
    name === 'grade' ? 'default(grade, nan)' : name.replace('_', ' '),
  );
  const trees = await treesWith({ '.json': JSON.stringify({ input }) });
  expect(await voteOf(trees, LOAN)).toBe('approve');
  expect(await voteOf(trees, { ...LOAN, grade: null })).toBe('approve');
  expect(await voteOf(trees, { ...LOAN, grade: null }, { approveBelow: 1e-9, rejectAbove: 1e-8 })).toBe('reject');
  expect(await voteOf(trees, { ...LOAN, country: null })).toBe('abstain');
});

test('an empty window is a gap only if the record lacks its field', async () => {
  const trees = await treesWith();
  const set = { kind: 'loan', windows: [{ name: 'days', by: ['account'], overMs: 3_600_000, measure: 'since' }] };
  const gapsOf = (data) => trees.absentIn(withWindows(agentOf(trees).readers.one(recordData(loan(data))), set, [null]));
  expect(gapsOf({ ...LOAN, account: 'A-1' })).toEqual([]);
  expect(gapsOf(LOAN)).toEqual(['days']);
});

const scoreOf = async (model, data) => (await model.score([recordData(loan(data))], 30_000))[0];

test('trees give a respelt category the worse of both scores, explain that one, and compare the other with Python', async () => {
  const trees = await treesWith();
  const asNew = await scoreOf(trees, { ...LOAN, country: 'Nigeria' });
  const worse = new Set();
  for (const country of trees.reader.fields.find(({ path }) => path === 'country').categories) {
    const asKnown = await scoreOf(trees, { ...LOAN, country });
    const respelt = { ...LOAN, country: `${country.toLowerCase()}.` };
    expect(await scoreOf(trees, respelt)).toBe(Math.max(asKnown, asNew));
    expect(await trees.verbatimScore(recordData(loan(respelt)))).toBe(asNew);
    const counted = { ...LOAN, country: asKnown > asNew ? country : 'Nigeria' };
    expect(trees.contributions(recordData(loan(respelt)))).toEqual(trees.contributions(recordData(loan(counted))));
    worse.add(asKnown > asNew);
  }
  expect(worse.size).toBe(2);
});

/** Every second record of its table lacks `tip`. */
const SPEC = specOf(
  Array.from({ length: 60 }, (_, i) => ({
    ...loan({ amount: i, country: ['XK', 'DE'][i % 2], ...(i % 4 < 2 && { tip: i }) }),
    reject: i % 2 === 0,
  })),
  ['amount', 'country', 'tip'].map((path) => ({ path, isText: path === 'country' })),
);

function learned() {
  const file = join(temporaryDirectory(), 'learned.json');
  writeFileSync(file, modelFile(SPEC, firstWeights(SPEC)));
  return LearnedModel.open(file);
}

function shared() {
  const inForce = { hash: new Uint8Array(32), state: { weights: firstWeights(SPEC) } };
  return new SharedVoter(loadKernels(), () => ({ spec: SPEC, inForce }));
}

test.for([learned, shared])('a model of pq learn approves only the gaps that its table had: %#', async (open) => {
  const model = await open();
  expect(await voteOf(model, { amount: 5, country: 'DE' })).toBe('approve');
  expect(await voteOf(model, { tip: 5, country: 'DE' })).toBe('abstain');
  expect(await voteOf(model, { tip: 5, amount: 5 })).toBe('abstain');
});

test('a comparison of an untrained model stays optional', () => {
  const { spec } = NeuralModel.untrained({ kind: 'loan', input: ['amount', "equal(country, 'XK')"] });
  expect(new SharedVoter(loadKernels(), () => ({ spec })).absentIn(recordData(loan({ amount: 5 })))).toEqual([]);
});

const compared = () => SimpleModel.of({ kind: 'loan', input: ["equal(country, 'XK')"], weights: [1], bias: 0 });

const trusting = () => SimpleModel.of({ kind: 'loan', input: ["equal(country, 'XK')"], weights: [-1], bias: 0 });

test.for([learned, shared, compared, trusting])(
  'another spelling of a category gets the worse of its score and that of a new one: %#',
  async (open) => {
    const model = await open();
    const scoreFor = (country) => scoreOf(model, { amount: 5, country });
    const worse = Math.max(await scoreFor('XK'), await scoreFor('FR'));
    for (const country of SPELLINGS) {
      expect(await scoreFor(country)).toBe(worse);
      expect(await voteOf(model, { amount: 5, country })).toBe('approve');
    }
  },
);

test('each mixture of readings counts, and a record with too many gets no score', async () => {
  const names = [...'abcdefg'];
  const weights = [1, -1, 1, -1, 1, -1, 1];
  const model = SimpleModel.of({ kind: 'loan', input: names.map((name) => `equal(${name}, 'XK')`), weights, bias: 0 });
  const recordOf = (textAt) => Object.fromEntries(names.map((name, i) => [name, textAt(i)]));
  const worst = await scoreOf(
    model,
    recordOf((i) => (weights[i] > 0 ? 'XK' : 'FR')),
  );
  const six = recordOf((i) => (i < 6 ? 'xk' : 'XK'));
  const seven = recordOf(() => 'xk');
  const scores = await model.score(
    [seven, six, recordOf(() => 'FR')].map((data) => recordData(loan(data))),
    30_000,
  );
  expect([...scores]).toEqual([Number.NaN, worst, 0.5]);
  expect(model.reader.missing(recordData(loan(seven)))).toMatchObject([{ path: 'g' }]);
});

test('a code that pandas has written as a fraction is another spelling', async () => {
  const model = SimpleModel.of({ kind: 'loan', input: ["equal(type, '737')"], weights: [9], bias: -4 });
  expect(await scoreOf(model, { type: '737.0' })).toBe(await scoreOf(model, { type: '737' }));
  expect(await scoreOf(model, { type: '7370' })).toBeLessThan(0.5);
});

test('a default of any model does not approve a window whose field is left out', () => {
  const model = SimpleModel.of({ kind: 'loan', input: ['default(days, 0)'], weights: [1], bias: -9 });
  const gapsOf = (measure, data) => {
    const set = { kind: 'loan', windows: [{ name: 'days', by: ['account'], overMs: 3_600_000, measure }] };
    return untrainedGapsOf(model, withWindows(agentOf(model).readers.one(recordData(loan(data))), set, [null]));
  };
  expect(gapsOf('since', { account: 'A-1' })).toEqual([]);
  expect(gapsOf('since', {})).toEqual(['days']);
  // A first record has a count, so the model can have learnt what its absence means.
  expect(gapsOf('count', {})).toEqual([]);
});

test('two known categories may differ only in capitals', async () => {
  const model = SimpleModel.of({
    kind: 'loan',
    input: ["equal(unit, 'm')", "equal(unit, 'M')"],
    weights: [1, 1],
    bias: 0,
  });
  for (const unit of ['m', 'M']) expect(await voteOf(model, { unit })).toBe('approve');
});

test('each column of a wide input has the readings of its own categories', () => {
  const { fields } = listExtractor(['shop', 'country'], [{ isText: true, width: 2, categories: [undefined, ['XK']] }]);
  const { readings } = new FieldReader(fields);
  for (const country of ['XK', 'FR']) expect(readings.othersOf(['xk', country])).toBeUndefined();
  for (const country of SPELLINGS) expect(readings.othersOf(['a', country])).toEqual([['a', 'XK']]);
});
