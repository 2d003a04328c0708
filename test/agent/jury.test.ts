import { expect, test } from 'vitest';
import { Jury } from '../../src/agent/vote/jury.ts';
import type { ProposalData } from '../../src/records/proposals.ts';
import { budgetOf } from './budget.ts';

const item = (kind: string, isBad: boolean): ProposalData => ({ kind, data: { isBad }, text: '' });
const model = (name: string, kind: string, p: (item: ProposalData) => number) => ({
  name,
  kind,
  sha256: name,
  score: async (items: readonly ProposalData[]) => Float64Array.from(items, p),
});

test('a shared model for every kind votes where it helps, but not on a kind with a model of its own', async () => {
  const jury = new Jury(budgetOf);
  jury.add(model('unsure', '*', () => 0.5));
  jury.add(model('loans', 'loan', () => 0.25));
  jury.share(model('shared', '*', ({ data }) => Number(data.isBad)));
  const scoreOf = async (kind: string) => (await jury.assess([item(kind, true)], budgetOf()))!.scores[0];
  expect(await scoreOf('order')).toBe(0.5);
  for (let i = 0; i < 60; i++) jury.learn({ item: item('order', i % 2 === 0), reject: i % 2 === 0, isHeldOut: true });
  await expect.poll(() => scoreOf('order')).toBeGreaterThan(0.9);
  expect(await scoreOf('loan')).toBe(0.25);
});
