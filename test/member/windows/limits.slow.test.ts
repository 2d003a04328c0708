/** The limits of a running validator: in checks, for repeated records, and while a window begins to join spellings. */
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { Agent, SimpleModel, startNode } from '../../../src/index.ts';
import { ArchivedDecision } from '../../../src/node/archive/archived-decision.ts';
import { ID_FORMS } from '../../../src/records/windows/series.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { jsonFile, minutesAgo } from '../../records/policy-node.ts';

const SOON = { timeout: 30_000 };
const ATTEMPTS = { by: 'card', over: '1d', value: 'sum(amount)' };
const APPROVED = { ...ATTEMPTS, only: 'approved' };
const LIMIT = { when: 'spent + amount > 1000', verdict: 'veto' };

async function start(file, rules, { check, ...settings } = {}) {
  const agent = new Agent();
  if (check) agent.addCheck('limit', check, ['card'], { windows: ['spent'] });
  const windows = [jsonFile({ kind: 'card', ...file })];
  const card = [...rules, { otherwise: 'approve' }];
  const node = await startNode({ agent, api: 0, windows, rules: { card }, log: () => {}, ...settings });
  onTestFinished(() => node.stop());
  const call = (method, request) => new HttpNode(node.api).call(method, { kind: 'card', ...request }, 30_000);
  return {
    node,
    call,
    pay: (key, data, options?) =>
      node.propose({ kind: 'card', key, data: { card: 'C-1', ...data } }, options).then(
        ({ act, cause }) => (cause?.code === 'VETO' ? 'RECORD_VETOED' : act),
        ({ code }) => code,
      ),
    spent: async (name) => (await call('ShowWindows', { data: { card: name } }).catch(() => ({}))).windows?.[0].value,
    /** Sends the payments in one call, so that they are in flight together. */
    async payAtOnce(payments) {
      const records = payments.map((data, i) => ({
        kind: 'card',
        key: `at once ${i}`,
        data: { card: 'C-1', ...data },
      }));
      const { results } = await new HttpNode(node.api).call('ProposeMany', { records, wait: '20s' }, 30_000);
      return results.map(({ proposal }) => proposal.decision);
    },
  };
}

test('a check with a limit approves one of three simultaneous payments, and leaves the rest free', async () => {
  const check = ({ data }) => data.spent + data.amount <= 1000;
  const { pay, payAtOnce } = await start({ windows: { spent: APPROVED } }, [], { check });
  // The first record of a call may be decided before the others are judged.
  const payments = [1, 600, 600, 600].map((amount) => ({ amount }));
  expect(await payAtOnce(payments)).toEqual(['APPROVED', 'APPROVED', 'REJECTED', 'REJECTED']);
  expect(await pay('rest', { amount: 399 })).toBe('YES');
});

test('a veto that fires only through a record in flight refuses for a while, and for good once that is approved', async () => {
  const { node, pay } = await start({ windows: { spent: APPROVED } }, [LIMIT]);
  const records = ['a', 'b'].map((key) => ({ kind: 'card', key, data: { card: 'C-1', amount: 600 } }));
  const { results } = await new HttpNode(node.api).call('ProposeMany', { records, wait: '20s' }, 30_000);
  expect(results).toMatchObject([{ proposal: { act: 'YES' } }, { code: 'VETO_UNKNOWN', status: 503 }]);
  expect(await pay('b', { amount: 600 })).toBe('RECORD_VETOED');
});

test('the message for a missing window names the field that the record lacks', async () => {
  const { node } = await start({ windows: { spent: APPROVED } }, [LIMIT]);
  await expect(node.propose({ kind: 'card', data: { amount: 1 } })).rejects.toThrow('the record lacks card, or');
});

test('a rejected payment that has left its window needs a new key, and then counts again', async () => {
  const logs = [];
  const file = { windows: { spent: { ...ATTEMPTS, over: '5s' } } };
  const log = ({ message }) => logs.push(message);
  const { pay, spent } = await start(file, [{ when: 'spent > 1000', verdict: 'reject' }], { log });
  expect(await pay('a', { amount: 600 })).toBe('YES');
  for (const key of ['b', 'c']) expect(await pay(key, { amount: 600 })).toBe('NO');
  await expect.poll(() => spent('C-1'), SOON).toBeFalsy();
  for (const key of ['b', 'c']) expect(await pay(key, { amount: 600 }, { reconsider: true })).toBe('NO');
  expect(logs).toContainEqual(expect.stringContaining('send it under a new key'));
  expect(await pay('b again', { amount: 600 })).toBe('YES');
  expect(await pay('c again', { amount: 600 })).toBe('NO');
});

test('a record that has left a window which no rule reads can be reconsidered', async () => {
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: 'card', input: ['spent'], weights: [1], bias: -1000 }));
  const { pay } = await start({ windows: { spent: { ...ATTEMPTS, over: '3s' } } }, [], { agent, rules: undefined });
  expect(await pay('a', { amount: 600 })).toBe('YES');
  expect(await pay('b', { amount: 600 })).toBe('NO');
  await sleep(3200);
  expect(await pay('b', { amount: 600 }, { reconsider: true })).toBe('YES');
});

const TIMED = { time: 'time', late: '1h', windows: { spent: APPROVED } };

/** A home whose window has counted each spelling apart: 300 from an import, 400 under the same spelling, and 200 under another. */
async function homeWithSpellings(isFolded = false) {
  // Release 0.12.0 counted a limit in one folded series.
  const { exact } = ID_FORMS;
  if (isFolded) ID_FORMS.exact = ID_FORMS.folded;
  onTestFinished(() => void Object.assign(ID_FORMS, { exact }));
  const home = temporaryDirectory();
  const { node, call, pay, spent } = await start(TIMED, [], { home });
  await expect.poll(() => spent('0xAb'), SOON).toBe(0);
  const record = { kind: 'card', key: 'old', data: { card: '0xAb', amount: 300, time: minutesAgo(30) } };
  await call('ImportWindows', { rows: [{ record }] });
  await pay('1', { card: '0xAb', amount: 400, time: minutesAgo(0) });
  await pay('2', { card: '0xab', amount: 200, time: minutesAgo(0) });
  await expect.poll(() => spent('0xab'), SOON).toBe(isFolded ? 900 : 200);
  await node.stop();
  ID_FORMS.exact = exact;
  return { home, record };
}

test('a window that becomes a limit joins the spellings of its records and imported rows, and counts no row twice', async () => {
  const { home, record } = await homeWithSpellings();
  const { call, pay, spent } = await start(TIMED, [LIMIT], { home });
  await expect.poll(() => spent('0XAB'), SOON).toBe(900);
  await call('ImportWindows', { rows: [{ record }] });
  expect(await pay('3', { card: '0XAB', amount: 101, time: minutesAgo(0) })).toBe('RECORD_VETOED');
  expect(await pay('4', { card: '0XAB', amount: 100, time: minutesAgo(0) })).toBe('YES');
});

const LOSSES = [
  ['imported rows', (home) => rmSync(homePaths(home).windowRows, { recursive: true })],
  [
    'records',
    () => {
      const { proposal } = ArchivedDecision.prototype;
      const untilMs = Date.now();
      const deleted = vi.spyOn(ArchivedDecision.prototype, 'proposal').mockImplementation(function () {
        return this.entry.timeMs <= untilMs ? undefined : proposal.call(this);
      });
      onTestFinished(() => deleted.mockRestore());
    },
  ],
];

test.each(LOSSES)(
  'if %s are gone when a window becomes a limit, it keeps its counts, also after a restart',
  async (_, lose) => {
    const { home } = await homeWithSpellings();
    lose(home);
    const first = await start(TIMED, [LIMIT], { home });
    await expect.poll(() => first.spent('0xAb'), SOON).toBe(700);
    expect(await first.pay('3', { card: '0xAb', amount: 301, time: minutesAgo(0) })).toBe('RECORD_VETOED');
    expect(await first.pay('4', { card: '0xAb', amount: 300, time: minutesAgo(0) })).toBe('YES');
    await first.node.stop();
    const second = await start(TIMED, [LIMIT], { home });
    await expect.poll(() => second.spent('0xAb'), SOON).toBe(1000);
  },
);

test.each([['no counts', () => {}], ...LOSSES])(
  'if %s are gone, a folded limit keeps all counts, and joins further spellings',
  async (_, lose) => {
    const { home } = await homeWithSpellings(true);
    lose(home);
    const first = await start(TIMED, [LIMIT], { home });
    const pay = (key, card, amount) => first.pay(key, { card, amount, time: minutesAgo(0) });
    expect(await pay('at once', '0XAB', 101)).not.toBe('YES');
    await expect.poll(() => first.spent('0XAB'), SOON).toBe(900);
    expect(await pay('3', '0XAB', 101)).toBe('RECORD_VETOED');
    expect(await pay('4', '0XAB', 100)).toBe('YES');
    expect(await pay('5', '47 11', 900)).toBe('YES');
    expect(await pay('6', '047-11', 101)).toBe('RECORD_VETOED');
    await first.node.stop();
    const second = await start(TIMED, [LIMIT], { home });
    await expect.poll(() => second.spent('0xAb'), SOON).toBe(1000);
  },
);
