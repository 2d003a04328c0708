/** A validator that catches up can see a record in a block after its windows have read the decision. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent, startNode } from '../../../src/index.ts';
import { Windows } from '../../../src/member/windows/windows.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { listOf } from '../../support/proposal-lists.ts';
import { proposalOf } from './block-draws.ts';

const SPENT = { by: 'customer', over: '1d', value: 'sum(amount)', only: 'approved' };
const COUNT = { by: 'customer', over: '1d', value: 'count' };
const RULES = { card: [{ when: 'spent + amount > 2000', verdict: 'reject' }, { otherwise: 'approve' }] };
const card = (amount, key) => ({ kind: 'card', data: { customer: 'Ada', amount }, ...(key && { key }) });

async function start(windows) {
  const file = join(temporaryDirectory(), 'windows.json');
  writeFileSync(file, JSON.stringify({ kind: 'card', windows }));
  const see = vi.spyOn(Windows.prototype, 'see');
  onTestFinished(() => see.mockRestore());
  const node = await startNode({ agent: new Agent(), windows: [file], rules: RULES, log: () => {} });
  onTestFinished(() => node.stop());
  return {
    decide: async (record) => (await node.propose(record)).decision,
    lastSeen: () => see.mock.calls.findLast(([proposals]) => proposals.length > 0)[0].at(0),
    see: (proposal, record) => see.mock.contexts[0].see(listOf([proposal]), [recordData(record)], false),
  };
}

const CASES = [undefined, 'first'].flatMap((key) => [
  { key, windows: { spent: SPENT } },
  { key, windows: { spent: SPENT, n: COUNT } },
]);

test.for(CASES)('a rejected payment that is seen late uses up no limit, with %j', async ({ key, windows }) => {
  const { decide, lastSeen, see } = await start(windows);
  expect(await decide(card(5000, key))).toBe('REJECTED');
  const rejected = lastSeen();
  // The windows read all final decisions before the next vote.
  expect(await decide(card(10))).toBe('APPROVED');
  see(rejected, card(5000, key));
  expect(await decide(card(10))).toBe('APPROVED');
});

test.for(CASES)('a further attempt of a rejected payment uses up the limit, with %j', async ({ key, windows }) => {
  const { decide, see } = await start(windows);
  const large = card(5000, key);
  expect(await decide(large)).toBe('REJECTED');
  expect(await decide(card(10))).toBe('APPROVED');
  see(proposalOf(large.data, key), large);
  expect(await decide(card(10))).toBe('REJECTED');
});
