import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { slowForBigAmounts, transaction, write } from './fixtures.ts';

test('an opinion has a time at work only if every model and module that was asked has one', async () => {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  await agent.loadModel(write(slowForBigAmounts(), { kind: 'transaction', input: ['log1p(amount)'] }));
  agent.addModule('module', () => ({ verdict: 'approve', weight: 1 }), ['note']);
  agent.addModel({ name: 'own', kind: 'alert', sha256: 'a', score: async (items) => new Float64Array(items.length) });
  const item = transaction({ amount: 0.1 });
  const hasTime = async (...kinds) => {
    const opinion = await agent.opine(kinds.map((kind) => ({ ...item, kind })));
    return Number.isFinite(opinion.workMs);
  };
  expect(await hasTime('transaction')).toBe(true);
  expect([await hasTime('transaction', 'note'), await hasTime('transaction', 'alert')]).toEqual([false, false]);
});
