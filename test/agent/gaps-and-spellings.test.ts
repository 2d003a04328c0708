/** A sender must not lower a score by leaving out a field, or by spelling a category in another way. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listExtractor } from '../../src/agent/features/list.ts';
import { refusingUnknown } from '../../src/agent/onnx/encoded-features.ts';
import { firstWeights } from '../../src/app/learning/model-spec.ts';
import { specOf } from '../../src/backtest/learning/columns.ts';
import { Agent, NeuralModel, SimpleModel, TreeModel } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { LearnedModel, modelFile } from '../../src/member/learning/learned-model.ts';
import { SharedVoter } from '../../src/member/learning/shared-voter.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const TREES = join(import.meta.dirname, 'fixtures/trees/000-lightgbm-plain/model.txt');
const LOAN = { 'Loan Amount': 236.91, country: 'C34', days: 0, shop: 7995, grade: 'b' };
const SPELLINGS = ['xk', ' XK', 'XK\u00a0', 'X\u200bK', 'ＸＫ'];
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
  expect(notes).toContainEqual(expect.stringContaining('trained on records without a known value of days'));
});

test('trees approve a gap that their sample or their card has', async () => {
  const plain = await treesWith();
  const { days: _, ...data } = LOAN;
  const [p] = await plain.score([recordData(loan(data))], 30_000);
  const sample = `${Object.keys(LOAN)},python_p\n${Object.values({ ...LOAN, days: '' })},${p}\n`;
  expect(await voteOf(await treesWith({ '.sample.csv': sample }), data)).toBe('approve');
  const input = plain.input.map((name) => (name === 'days' ? 'default(days, nan)' : name.replace('_', ' ')));
  expect(await voteOf(await treesWith({ '.json': JSON.stringify({ input }) }), data)).toBe('approve');
});

test.for([{ country: 'Nigeria' }, { grade: 'z' }])(
  'trees can reject the new category %j, but not approve it',
  async (change) => {
    const trees = await treesWith();
    expect(await voteOf(trees, { ...LOAN, ...change })).toBe('abstain');
    expect(await voteOf(trees, { ...LOAN, ...change }, { approveBelow: 1e-9, rejectAbove: 1e-8 })).toBe('reject');
  },
);

test('trees with a sample approve a new category only where a row of the sample has a gap', async () => {
  const { grade: _, ...data } = LOAN;
  const [p] = await (await treesWith()).score([recordData(loan(data))], 30_000);
  const sample = `${Object.keys(LOAN)},python_p\n${Object.values({ ...LOAN, grade: '' })},${p}\n`;
  const trees = await treesWith({ '.sample.csv': sample });
  expect(await voteOf(trees, { ...LOAN, grade: 'z' })).toBe('approve');
  expect(await voteOf(trees, { ...LOAN, country: 'Nigeria' })).toBe('abstain');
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

test.for([learned, shared, compared])(
  'a model takes a new category, but no other spelling of a known one: %#',
  async (open) => {
    const model = await open();
    for (const country of ['XK', 'FR']) expect(await voteOf(model, { amount: 5, country })).toBe('approve');
    for (const country of SPELLINGS) expect(await voteOf(model, { amount: 5, country })).toBe('abstain');
  },
);

test('two known categories may differ only in capitals', async () => {
  const model = SimpleModel.of({
    kind: 'loan',
    input: ["equal(unit, 'm')", "equal(unit, 'M')"],
    weights: [1, 1],
    bias: 0,
  });
  for (const unit of ['m', 'M']) expect(await voteOf(model, { unit })).toBe('approve');
});

test('an encoder that ignores new categories refuses other spellings, also in an input with several columns', () => {
  const plain = listExtractor(['shop', 'country'], [{ isText: true, width: 2 }]);
  const { refusal } = refusingUnknown(plain, [
    { feature: 'country', tensor: 0, column: 1, values: ['XK'], isClosed: false },
  ]);
  for (const country of ['XK', 'FR']) expect(refusal(['xk', country])).toBeNull();
  for (const country of SPELLINGS) expect(refusal(['a', country])).toMatchObject({ path: 'country' });
});
