/** The windows and the agent of a running validator judge records as if other members' blocks had brought them. None of these is decided. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { recordProposal } from '../../../src/app/record-format.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Windows } from '../../../src/member/windows/windows.ts';
import { Competition } from '../../../src/node/drive/competition.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { withWindows } from '../../../src/records/windows/window-values.ts';
import { policyNode } from '../../records/policy-node.ts';
import { listOf } from '../../support/proposal-lists.ts';

const kernels = loadKernels();
const spent = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const windows = [{ kind: 'card', windows: { spent } }];
const APPROVE = { otherwise: 'approve' };
const RULE = { name: 'daily', when: 'spent + amount > 1000', verdict: 'reject' };
const DAILY = { name: 'daily', by: 'card', sum: 'amount', max: 1000, per: 'day', zone: 'UTC' };
const time = new Date().toISOString();
const withCheck = (check) => ({
  windows,
  rules: { card: [APPROVE] },
  code: (agent) => agent.addCheck('daily', ({ data }) => check(data), ['card'], { windows: ['spent'] }),
});
const SHAPES = {
  rule: { windows, rules: { card: [RULE, APPROVE] } },
  check: withCheck((data) => data.spent + data.amount <= 1000),
  'declared limit': {
    limits: { card: [{ ...DAILY, refunds: { when: 'has(paid)', paid: 'paid' } }] },
    rules: { card: [APPROVE] },
  },
};

async function start(policy) {
  const configure = vi.spyOn(Windows.prototype, 'configure');
  onTestFinished(() => configure.mockRestore());
  const { node, agent } = await policyNode({ code: () => {}, ...policy });
  let serial = 0;
  const recordOf = (given) => {
    const { key = `P-${++serial}`, ...data } = typeof given === 'number' ? { amount: given } : given;
    return { kind: 'card', key, data: { card: 'A', time, ...data } };
  };
  await node.propose(recordOf({ card: 'other', amount: 1 }));
  const running = configure.mock.contexts.at(-1);
  const clock = { after: (ms, work) => setTimeout(work, ms) };
  const competition = new Competition({ agent, windows: running, clock, deadlineMs: () => 1000 });
  const ask = (entries) => {
    for (const [i, entry] of entries.entries()) entry.answer = i;
    return agent.opine(entries.map(({ item, windows }) => withWindows(item, windows.set, windows.values)));
  };
  const entriesOf = (payments, occasion, salt = 0) => {
    const records = payments.map(recordOf);
    const proposalOf = (record) => recordProposal(kernels, record, new Uint8Array(16).fill(salt), 1);
    const list = listOf(records.map((record) => identifyProposal(kernels, encodeProposal(proposalOf(record)))));
    const items = records.map((record) => agent.readers.one(recordData(record)));
    const seen = running.see(list, items, false, occasion);
    return items.map((item, i) => ({ payload: list.payloads[i], position: list.positions[i], item, windows: seen[i] }));
  };
  /** The vote on each payment of a committed block. */
  async function vote(payments, salt?) {
    const entries = entriesOf(payments, 'commit', salt);
    const asked = ask(entries);
    const relieved = await competition.relieve(entries, asked, 0);
    const first = await asked;
    const again = relieved.length > 0 && (await ask(relieved));
    return entries.map((entry) => {
      const cause = (relieved.includes(entry) ? again : first).basis.causeAt(entry.answer, entry.competing?.limits);
      return cause === undefined ? 'yes' : cause.code === 'COMPETING' ? 'competes' : 'no';
    });
  }
  const decide = async (payment) => {
    expect((await node.propose(recordOf(payment))).act).toBe('YES');
    running.lackingIn(running.setOf('card'));
  };
  return { vote, decide, recall: (payments) => entriesOf(payments, 'recall'), running };
}

test.each(Object.keys(SHAPES))('a payment that breaks a %s by itself takes no room', async (shape) => {
  const { vote, decide } = await start(SHAPES[shape]);
  await decide(300);
  expect(await vote([5000, 20, 800, 20])).toEqual(['no', 'yes', 'no', 'yes']);
  expect(await vote([600, 600])).toEqual(['yes', 'competes']);
});

test('an impossible payment in another block of the same commit takes no room', async () => {
  const { vote } = await start(SHAPES.check);
  expect(await Promise.all([vote([5000]), vote([20])])).toEqual([['no'], ['yes']]);
});

test('a stopped payment takes room again when a refund has made it fit', async () => {
  const { vote, decide } = await start(SHAPES['declared limit']);
  await decide(500);
  expect(await vote([600])).toEqual(['no']);
  await decide({ amount: 500, paid: time });
  expect(await vote([500])).toEqual(['competes']);
});

test('a stopped payment takes room while a refund in flight may make it fit', async () => {
  const { vote, decide } = await start(SHAPES['declared limit']);
  await decide(500);
  expect(await vote([{ amount: 500, paid: time }, 600, 500])).toEqual(['yes', 'no', 'competes']);
});

test('a payment that only another rule stops takes room, because other members may lack that rule', async () => {
  const own = { when: 'spent + amount > 100 && has(web)', verdict: 'reject' };
  const { vote } = await start({ windows, rules: { card: [RULE, own, APPROVE] } });
  expect(await vote([{ amount: 600, web: true }, 600])).toEqual(['no', 'competes']);
});

test('a payment takes room if the check of the limit stops it for another reason', async () => {
  const { vote } = await start(withCheck((data) => !data.isListed && data.spent + data.amount <= 1000));
  expect(await vote([{ amount: 600, isListed: true }, 600])).toEqual(['no', 'competes']);
});

test('a payment that this validator has approved under another id takes room', async () => {
  let max = 1000;
  const { vote } = await start(withCheck((data) => data.spent + data.amount <= max));
  expect(await vote([{ key: 'big', amount: 900 }])).toEqual(['yes']);
  max = 500;
  expect(await vote([{ key: 'big', amount: 900 }], 1)).toEqual(['no']);
  expect(await vote([400])).toEqual(['competes']);
});

test('an impossible payment takes no room under two ids either', async () => {
  const { vote } = await start(SHAPES.rule);
  for (const salt of [0, 1]) await vote([{ key: 'big', amount: 5000 }], salt);
  expect(await vote([20])).toEqual(['yes']);
});

test('a payment whose vote from before a restart is unknown takes room', async () => {
  const { vote, recall } = await start(SHAPES.rule);
  recall([{ key: 'big', amount: 5000 }]);
  expect(await vote([{ key: 'big', amount: 5000 }, 20])).toEqual(['no', 'competes']);
});

test('after a change of the policy, a stopped payment in flight takes room again', async () => {
  const { vote, running } = await start(SHAPES.rule);
  await vote([5000]);
  await running.configure(running.sets);
  expect(await vote([20])).toEqual(['competes']);
});
