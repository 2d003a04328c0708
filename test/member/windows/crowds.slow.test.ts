/** The windows of a running validator see records on the occasions that the judge names. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RULING_KIND, recordProposal } from '../../../src/app/record-format.ts';
import { rulingRecord } from '../../../src/app/ruling-format.ts';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { Agent, startNode } from '../../../src/index.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Windows } from '../../../src/member/windows/windows.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { listOf } from '../../support/proposal-lists.ts';

const kernels = loadKernels();
const SPENT = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const LIMIT = { when: 'spent + amount > 1000', verdict: 'veto' };
const card = (key, name = 'A', amount = 600) => ({ kind: 'card', key, data: { card: name, amount } });

async function start(file = { windows: { spent: SPENT } }, rules = [LIMIT], settings = {}) {
  const path = join(temporaryDirectory(), 'windows.json');
  writeFileSync(path, JSON.stringify({ kind: 'card', ...file }));
  const configure = vi.spyOn(Windows.prototype, 'configure');
  onTestFinished(() => configure.mockRestore());
  const all = { card: [...rules, { otherwise: 'approve' }] };
  const agent = new Agent();
  const node = await startNode({ agent, windows: [path], rules: all, log: () => {}, ...settings });
  onTestFinished(() => node.stop());
  await node.propose(card('warm', 'other', 1));
  const windows = configure.mock.contexts.at(-1);
  const identified = (record, salt = 0) =>
    identifyProposal(kernels, encodeProposal(recordProposal(kernels, record, new Uint8Array(16).fill(salt), 1)));
  return {
    node,
    see: (occasion, record, salt?) =>
      windows.see(listOf([identified(record, salt)]), [recordData(record)], false, occasion)[0],
    hold: (record) => windows.hold(identified(record), agent.readers.one(recordData(record))),
    release: (record) => windows.release('card', identified(record).id),
  };
}

test('a record waits only if another one of its group is in flight, and counts from its commit on', async () => {
  const { see } = await start();
  expect(see('early', card('1')).isCrowded).toBeUndefined();
  expect(see('early', card('2', 'B')).isCrowded).toBeUndefined();
  expect(see('early', card('3')).isCrowded).toBe(true);
  expect(see('early', card('4')).isCrowded).toBe(true);
  expect(see('commit', card('4')).values).toEqual([{ decided: 0, assumed: 600 }]);
  expect(see('commit', card('3')).values).toEqual([{ decided: 0, assumed: 1200 }]);
  expect(see('early', card('4'))).toMatchObject({ values: [{ assumed: 600 }] });
});

test('a record does not overtake a waiting one with which it shares only another group', async () => {
  const windows = { spent: SPENT, takings: { ...SPENT, by: 'amount' } };
  const { see } = await start({ windows }, [LIMIT, { when: 'takings + amount > 5000', verdict: 'reject' }]);
  see('early', card('1', 'A', 10));
  expect(see('early', card('2', 'A', 20)).isCrowded).toBe(true);
  expect(see('early', card('3', 'B', 20)).isCrowded).toBe(true);
  expect(see('commit', card('2', 'A', 20)).values[1]).toBe(0);
});

test('in a kind with a check, a record waits although no rule reads its window', async () => {
  const agent = new Agent();
  agent.addCheck('limit', ({ data }) => data.spent + data.amount <= 1000, ['card'], { windows: ['spent'] });
  const { see } = await start(undefined, [], { agent });
  see('early', card('1'));
  expect(see('early', card('2')).isCrowded).toBe(true);
});

test('a further try of a decided record waits although it is alone', async () => {
  const { node, see } = await start(undefined, [{ ...LIMIT, verdict: 'reject' }]);
  expect((await node.propose(card('1', 'A', 5000))).decision).toBe('REJECTED');
  await node.propose(card('later', 'other', 1));
  expect(see('early', card('1', 'A', 5000)).isCrowded).toBe(true);
  expect(see('early', card('2', 'B', 5000)).isCrowded).toBeUndefined();
});

test('a second id of a record in flight waits, and does not count the first', async () => {
  const { see } = await start();
  see('early', card('1'));
  expect(see('early', card('1'), 1).isCrowded).toBe(true);
  expect(see('commit', card('1'), 1).values).toEqual([0]);
});

test.for([
  [
    'a rule reads through a computed field',
    { fields: { after: 'spent + amount' }, windows: { spent: SPENT } },
    'after',
    true,
  ],
  ['no rule reads', { windows: { spent: SPENT } }, 'amount', undefined],
  ['counts only own records', { windows: { spent: { ...SPENT, from: 'own' } } }, 'spent + amount', undefined],
])('a window that %s is a limit or not, as the manual says', async ([, file, field, isCrowded]) => {
  const { see } = await start(file, [{ when: `${field} > 1000`, verdict: 'reject' }]);
  see('early', card('1'));
  expect(see('early', card('2')).isCrowded).toBe(isCrowded);
});

test('a record that the node refuses to take leaves the flight, unless it has a vote', async () => {
  const { see, hold, release } = await start();
  hold(card('1'));
  release(card('1'));
  expect(see('early', card('2')).isCrowded).toBeUndefined();
  hold(card('2'));
  release(card('2'));
  expect(see('early', card('3')).isCrowded).toBe(true);
});

test('a case uses up its limit again if its ruling was undecided at a restart', async () => {
  const rules = [LIMIT, { when: 'amount > 800', verdict: 'review' }];
  const { node, see } = await start(undefined, rules, { review: { card: {} }, api: 0 });
  const { id } = await node.propose(card('1', 'A', 900));
  expect((await node.propose(card('2', 'A', 50))).act).toBe('YES');
  const ruling = rulingRecord({ of: id, answer: 'approve', attempt: 0 });
  expect(ruling.kind).toBe(RULING_KIND);
  see('recall', ruling);
  const { results } = await new HttpNode(node.api).call('ProposeMany', { records: [card('3')] }, 0);
  expect(results).toMatchObject([{ code: 'VETO_UNKNOWN', status: 503 }]);
});
