import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { auc } from '../../scripts/origin-metrics.ts';
import { openModel } from '../../src/agent/model-file.ts';
import { NeuralModel } from '../../src/agent/neural-model.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { generator } from '../../src/agent/training/random.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { transaction } from './fixtures.ts';

const LINES = readFileSync(join(import.meta.dirname, '../../data/origins.csv'), 'utf8')
  .trim()
  .split('\n')
  .slice(1);
const ORIGINS = LINES.map((line) => {
  const [origin = '', label] = line.split(',');
  return { input: { kind: 'transaction', data: { origin } }, label: label === '1' ? 'reject' : 'approve' } as const;
});
const [LEARNED, HELD_OUT] = [ORIGINS.slice(0, 700), ORIGINS.slice(700)];
const TEXT = { input: 'text-ngrams/1', parameters: { field: 'origin', size: 256, lengths: [3, 5] } };
const HELD_OUT_ITEMS = HELD_OUT.map(({ input }) => transaction(input.data));

/** Loans that should be rejected if exactly one of two conditions holds: no straight line divides them. */
const random = generator(5);
const LOANS = Array.from({ length: 600 }, () => {
  const data = { amount: 2 * random() - 1, risk: 2 * random() - 1 };
  return { input: { kind: 'loan', data }, label: data.amount * data.risk < 0 ? -1 : 1 } as const;
});
const LOAN = { kind: 'loan', input: ['amount', 'risk'] };

test.each([
  ['SimpleModel', SimpleModel],
  ['NeuralModel', NeuralModel],
])('a %s learns phishing from labelled origins, and its file gives the same model again', async (_, kind) => {
  const model = await kind.train(LEARNED, { kind: 'transaction', ...TEXT });
  const p = await model.score(HELD_OUT_ITEMS, 60_000);
  const labels = HELD_OUT.map(({ label }) => Number(label === 'reject'));
  expect(auc([...p!], labels)).toBeGreaterThan(0.75);
  expect(model.brier).toBeLessThan(0.2);
  const file = join(temporaryDirectory(), 'model.json');
  await model.save(file);
  const opened = await openModel(file);
  expect(opened).toBeInstanceOf(kind);
  expect(opened.sha256).toBe(model.sha256);
  expect(await opened.score(HELD_OUT_ITEMS, 60_000)).toEqual(p);
  const again = await kind.train(LEARNED, { kind: 'transaction', ...TEXT });
  expect(again.sha256).toBe(model.sha256);
});

test('a NeuralModel learns what no SimpleModel can', async () => {
  const [simple, neural] = [await SimpleModel.train(LOANS, LOAN), await NeuralModel.train(LOANS, LOAN)];
  expect(simple.brier).toBeGreaterThan(0.2);
  expect(neural.brier).toBeLessThan(0.08);
  const huge = { kind: 'loan', data: { amount: 1e300, risk: 1 }, text: '' };
  const p = await neural.score([huge, { ...huge, data: LOANS[0]!.input.data }], 60_000);
  expect([p![0], Number.isFinite(p![1])]).toEqual([Number.NaN, true]);
});

test('training refuses too few labels, other words than the two labels, features that are not there, and layers that are too large', async () => {
  const few = NeuralModel.train(LOANS.slice(0, 20), LOAN);
  await expect(few).rejects.toMatchObject({ code: 'MODEL_LABELS' });
  const misspelt = LOANS.map((row, i) => (i === 7 ? { ...row, label: 'Reject' as 'reject' } : row));
  await expect(SimpleModel.train(misspelt, LOAN)).rejects.toMatchObject({ code: 'TRAINING_LABEL' });
  const other = SimpleModel.train(LOANS, { ...LOAN, kind: 'order' });
  await expect(other).rejects.toMatchObject({ code: 'MODEL_LABELS', data: { rejected: 0, approved: 0 } });
  await expect(SimpleModel.train(LOANS, { input: ['log(amount)'] })).rejects.toMatchObject({ code: 'MODEL_FEATURE' });
  await expect(SimpleModel.train(LOANS, { input: 'bytes/1' })).rejects.toMatchObject({ code: 'MODEL_CARD' });
  for (const layers of [[], [4, 4, 4], [1.5], [30_000]])
    await expect(NeuralModel.train(LOANS, { ...LOAN, layers })).rejects.toMatchObject({ code: 'MODEL_LAYERS' });
});

test('a model file of an unknown type, or with damaged weights, is refused', async () => {
  const file = join(temporaryDirectory(), 'model.json');
  writeFileSync(file, '{"type": "genetic"}');
  await expect(openModel(file)).rejects.toMatchObject({ code: 'MODEL_TYPE' });
  writeFileSync(file, JSON.stringify({ type: 'neural', ...LOAN, layers: [2], weights: 'AAAA' }));
  await expect(openModel(file)).rejects.toMatchObject({ code: 'MODEL_CARD' });
});
