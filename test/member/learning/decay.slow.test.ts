import { expect, test } from 'vitest';
import { NeuralModel } from '../../../src/agent/neural-model.ts';
import { generator } from '../../../src/agent/training/random.ts';
import { specOf } from '../../../src/backtest/learning/columns.ts';
import { learnOffline } from '../../../src/backtest/learning/offline.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { SharedScorer } from '../../../src/member/learning/shared-scorer.ts';

const membersOf = (length, item) => [0, 1, 2, 3].map(() => Array.from({ length }, item));

/** The probability that the newest state gives to the right label of each of 500 new items. */
async function learn(spec, members, item, random) {
  const { head } = await learnOffline(
    loadKernels(),
    { spec, members, liars: 0, rounds: 300 },
    { rule: 'robust', random },
  );
  const items = Array.from({ length: 500 }, item);
  const p = await new SharedScorer(loadKernels(), spec).score(head.state.weights, items);
  return items.map(({ reject }, i) => (reject ? p[i] : 1 - p[i]));
}

test('hidden layers do not learn a small table with noisy labels by heart', async () => {
  const random = generator(1);
  const columns = [...'abcdefghijkl'].map((path) => ({ path, isText: false }));
  const item = () => {
    const data = Object.fromEntries(columns.map(({ path }) => [path, Math.floor(100 * random())]));
    return { kind: 'loan', data, text: '', reject: 100 * random() < data.a };
  };
  const members = membersOf(150, item);
  const right = await learn(specOf(members.flat(), columns, [16]), members, item, random);
  // Guessing has a loss of 0.69, and the true probabilities have 0.5.
  expect(right.reduce((sum, p) => sum - Math.log(p), 0) / right.length).toBeLessThan(0.6);
});

test('hidden layers become sure of a clear rule, although each member has only 60 labels', async () => {
  const random = generator(1);
  const { spec } = NeuralModel.untrained({ kind: 'pair', input: ['a', "equal(side, 'high')"] });
  const item = () => {
    const data = { a: 42 * random() + (random() < 0.5 ? 58 : 0), side: random() < 0.5 ? 'high' : 'low' };
    return { kind: 'pair', data, text: '', reject: data.a > 50 !== (data.side === 'high') };
  };
  const right = await learn(spec, membersOf(60, item), item, random);
  expect(right.filter((p) => p > 0.8).length).toBeGreaterThan(480);
});
