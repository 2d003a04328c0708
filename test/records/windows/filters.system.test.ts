import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { recount, seededPayments } from '../../member/windows/recount.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { seeds } from '../../support/seeds.ts';
import { jsonFile, policyNode } from '../policy-node.ts';

const SOON = { timeout: 30_000, interval: 10 };
const WAYS = ['approve', 'reject', 'reject, approve', 'reject, reject', 'ruled approve', 'ruled reject', 'import'];

test.each(seeds([1, 2], { gate: 0 }))(
  'where, only and for equal a plain recount through repeats, reviews, imports and restarts (seed %i)',
  async (seed) => {
    const { set, payments, pick } = seededPayments(seed, 36, 60);
    const home = temporaryDirectory();
    const names = Object.keys(set.windows);
    const earlier = [];
    let verdict = 'approve';
    let values = [];
    async function start() {
      const started = await policyNode({ home, windows: [set], review: { card: {} } });
      const judge = ({ data }) => {
        values = names.map((name) => data[name] ?? null);
        return { verdict, weight: 1 };
      };
      started.agent.addModule('judge', judge, ['card'], { windows: names });
      const shown = () => started.call('ShowWindows', { kind: 'card' }).then(JSON.stringify);
      await expect.poll(shown, SOON).not.toContain('NOT_FILLED');
      return started;
    }
    let running = await start();

    /** Returns the outcome. */
    async function send(record, way, isRepeat) {
      const answer = way.split(' ').at(-1);
      verdict = way === answer ? answer : 'abstain';
      const { id } = await running.node.propose(record, { reconsider: isRepeat });
      // Extremes and distinct values keep an earlier outcome of the record itself.
      const isExact = (_, i) =>
        !(isRepeat && set.windows[names[i]].only && /min|max|dis/.test(set.windows[names[i]].value));
      expect(values.filter(isExact)).toEqual(recount(set, earlier, record.data).filter(isExact));
      if (verdict === 'abstain') {
        await expect.poll(() => running.node.answerReview(id, answer.toUpperCase()), SOON).toBeDefined();
        await expect.poll(async () => (await running.node.get(id)).act, SOON).not.toBe('NOT_YET');
      }
      return answer === 'approve' ? 'approved' : 'rejected';
    }

    for (const [i, data] of payments.entries()) {
      if (i % 15 === 14) {
        await running.node.stop();
        if (i > 14) rmSync(homePaths(home).windows, { recursive: true });
        running = await start();
      }
      const ways = pick(i < 3 ? WAYS.slice(0, 4) : WAYS).split(', ');
      const record = { kind: 'card', data, ...((ways.length > 1 || pick([true, false])) && { key: `k${i}` }) };
      const outcomes = [];
      if (ways[0] === 'import') {
        for (const _ of [1, 2]) await running.call('ImportWindows', { kind: 'card', rows: [{ record }] });
        outcomes.push(record.key ? await send(record, 'approve', true) : 'approved');
      } else for (const way of ways) outcomes.push(await send(record, way, outcomes.length > 0));
      earlier.push({ data, outcomes });
    }
  },
);

test('four validators hold a limit on approved spending, and take no payee for known too early', async () => {
  const approved = { by: 'payer', over: '1d', only: 'approved' };
  const windows = {
    spent: { ...approved, value: 'sum(amount)' },
    paid: { ...approved, by: ['payer', 'payee'], value: 'count' },
    declined: { ...approved, only: 'rejected', value: 'count' },
  };
  const card = [
    { when: 'payer == "V" && spent + amount > 1000', verdict: 'veto' },
    { when: 'spent + amount > 1000', verdict: 'reject' },
    { when: 'paid == 0 && amount > 200', verdict: 'reject' },
    { when: 'payer == "D" && declined >= 2', verdict: 'reject' },
    { otherwise: 'approve' },
  ];
  const network = await startTestNetwork({
    consensus: 3,
    windows: [jsonFile({ kind: 'card', windows })],
    rules: { card },
  });
  onTestFinished(() => network.stop());
  /** Sends payments at once, and returns the number of approvals. The same arguments repeat them. */
  async function pay(count, payer, amount) {
    const calls = Array.from({ length: count }, (_, i) => {
      const record = { kind: 'card', key: `${payer}-${amount}-${i}`, data: { payer, payee: 'P', amount } };
      return network.node(0).propose(record, { reconsider: true });
    });
    const answers = (await Promise.allSettled(calls)).flatMap(({ value }) => (value?.id ? value : []));
    // A record stays in flight at each member until its decision is final there.
    for (const member of [1, 2, 3])
      for (const { id, act } of answers)
        await expect.poll(async () => (await network.node(member).get(id)).act, SOON).toBe(act);
    return answers.filter(({ act }) => act === 'YES').length;
  }
  for (const payer of ['A', 'V', 'A', 'V']) expect(await pay(20, payer, 100)).toBe(10);
  expect(await pay(20, 'B', 300)).toBe(0);
  expect(await pay(1, 'B', 5)).toBe(1);
  expect(await pay(20, 'B', 300)).toBe(3);
  expect(await pay(5, 'D', 1)).toBe(5);
  expect(await pay(2, 'D', 5000)).toBe(0);
  expect(await pay(1, 'D', 2)).toBe(0);
  expect(await pay(1, 'C', 50_000)).toBe(0);
  expect(await pay(1, 'C', 5)).toBe(1);
});

test('cases that are approved at once do not pass a veto on approved spending', async () => {
  const spent = { by: 'payer', over: '1d', only: 'approved', value: 'sum(amount)' };
  const card = [
    { when: 'spent + amount > 1000', verdict: 'veto' },
    { when: 'amount > 500', verdict: 'review' },
    { otherwise: 'approve' },
  ];
  const { node } = await policyNode({
    windows: [{ kind: 'card', windows: { spent } }],
    rules: { card },
    review: { card: {} },
  });
  await expect.poll(async () => (await node.listReviews()).kinds, SOON).toEqual(['card']);
  for (const payer of ['with keys', 'without keys']) {
    const pay = (amount) =>
      node.propose({ kind: 'card', data: { payer, amount }, ...(payer === 'with keys' && { key: `${amount}` }) });
    const ids = [];
    for (const amount of [900, 901, 902]) ids.push((await pay(amount)).id);
    await expect.poll(async () => (await node.listReviews()).cases.map(({ id }) => id), SOON).toContain(ids[2]);
    const answers = await Promise.allSettled(ids.map((id) => node.answerReview(id, 'APPROVE')));
    expect(answers.map(({ reason }) => reason?.code)).toEqual([undefined, 'VETO_UNKNOWN', 'VETO_UNKNOWN']);
    await expect.poll(async () => (await node.get(ids[0])).act, SOON).not.toBe('NOT_YET');
    await expect(node.answerReview(ids[1], 'APPROVE')).rejects.toMatchObject({ code: 'RECORD_VETOED' });
    // The approved case counts once, so the rest of the limit is free.
    const rest = await pay(100);
    expect(rest.act).toBe('YES');
    await expect(pay(1)).resolves.toMatchObject({ act: 'NO', cause: { code: 'VETO' } });
    await expect(node.report(rest.id, 1)).resolves.toBeDefined();
  }
});
