import { expect, test } from 'vitest';
import { generator } from '../../../src/agent/training/random.ts';
import { compare } from '../../../src/backtest/learning/comparison.ts';
import { Evaluation } from '../../../src/backtest/learning/evaluation.ts';
import { learnOffline } from '../../../src/backtest/learning/offline.ts';
import { originsTask } from '../../../src/cli/learning/origins.ts';
import { loadKernels } from '../../../src/kernels/load.ts';

test('a liar spoils the plain average but not the robust rule, and strong privacy costs quality', async () => {
  const task = await originsTask(4, [], 20);
  // A part of every member's origins, because each member knows another kind of them.
  const judged = task.members.flatMap((items) => items.filter((_, i) => i % 5 === 0));
  const kernels = loadKernels();
  const evaluation = new Evaluation(kernels, task.spec, judged);
  const never = new AbortController().signal;
  const { alone, together, average } = await compare(kernels, task, evaluation, never);
  expect(alone).toHaveLength(3);
  for (const quality of [...alone, together!]) expect(quality).toBeGreaterThan(0.6);
  expect(average).toBeLessThan(0.5);

  const robustAuc = async (privacy) => {
    const { head } = await learnOffline(kernels, { ...task, privacy }, { rule: 'robust', random: generator(1) });
    return evaluation.auc(head.state.weights);
  };
  const withLiar = await robustAuc(undefined);
  expect(withLiar).toBeGreaterThan(0.7);
  expect(await robustAuc({ epsilon: 0.1, rounds: 20 })).toBeLessThan(withLiar);
});

test('without a liar, the figure for learning together is left to the network', async () => {
  const task = await originsTask(1, [], 1);
  const kernels = loadKernels();
  const evaluation = new Evaluation(kernels, task.spec, task.members[0].slice(0, 100));
  const { together } = await compare(kernels, task, evaluation, new AbortController().signal);
  expect(together).toBeNull();
});
