/** Real validators whose plugin hangs or exits on one record. Their operators do nothing but restart them. */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { SOON, startMembers } from '../../cli/members.ts';
import { PATIENCE } from '../../cli/running.ts';
import { certified, makeNetwork, submit } from '../network.ts';
import { proposalOf } from '../test-validator.ts';

/** Approves below an amount of 100, and abstains on 100. */
const MODEL = { input: ['amount'], weights: [1], bias: -100 };
const WINDOWS = { kind: 'loan', windows: { loans: { by: 'customer', over: '1d', value: 'count' } } };
const LIFETIME_MS = 8000;
const FAULTS = {
  hangs: 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)',
  exits: 'process.exit(1)',
};

const pluginOf = (name, fault, hasShadow) => `import { appendFileSync } from 'node:fs';
function read({ data }) {
  if (data.fatal) {
    appendFileSync('${name}.met', 'x');
    ${FAULTS[fault]};
  }
  return 0;
}
export default async ({ agent }) => {
  agent.addModule('fragile', (item) => ({ verdict: 'abstain', weight: 1 + read(item) }), ['loan']);
  if (${hasShadow}) await agent.addShadowModel({ name: 'next', kind: 'loan', score: async (items) => items.map(read) });
};`;

async function setUp(fragile, fault, { windows = 'windows.json', hasShadow = false } = {}) {
  const configOf = (name, folder) => {
    writeFileSync(join(folder, 'windows.json'), JSON.stringify(WINDOWS));
    writeFileSync(join(folder, `${name}.mjs`), pluginOf(name, fault, hasShadow));
    const plugins = fragile.includes(name) ? `\nplugins: [${name}.mjs]` : '';
    return `models: [${name}.json]\nwindows: [${windows}]${plugins}`;
  };
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL }, { configOf });
  const call = (name, method, request) => new HttpNode(members.apiOf(name)).call(method, request, 30_000);
  const metFile = (name) => join(members.folder, `${name}.met`);
  let expiryMs = 0;
  return {
    members,
    call,
    timesMet: () => fragile.map((name) => readFileSync(metFile(name)).length),
    propose(data, wait = '20s', key = undefined) {
      expiryMs = Date.now() + LIFETIME_MS;
      const record = { kind: 'loan', key, data: { customer: 'C-1', ...data } };
      return call('a', 'Propose', { record, wait, expireTime: new Date(expiryMs).toISOString() });
    },
    async restart() {
      await expect.poll(() => fragile.map(metFile).every(existsSync), SOON).toBe(true);
      await sleep(Math.max(0, expiryMs - Date.now()));
      for (const name of fragile) await members.stop(name, 'SIGKILL');
      for (const name of fragile) members.start(name);
      for (const name of members.names) await members.ready(name);
    },
    async reload(name) {
      appendFileSync(join(members.folder, name, 'config.yaml'), 'confidenceThreshold: 0.8\n');
      expect(await members.pq(`model reload --home ${name}`)).toMatchObject({ code: 0 });
    },
  };
}

test.each(Object.keys(FAULTS))('restarts end the stop when a module %s at three of four', PATIENCE, async (fault) => {
  const { members, call, propose, restart, reload, timesMet } = await setUp(['b', 'c', 'd'], fault);
  const { id } = await propose({ amount: 1, fatal: true }, '0s');
  await restart();

  await vi.waitFor(async () => expect(await propose({ amount: 2 })).toMatchObject({ act: 'YES' }), SOON);
  await vi.waitFor(async () => expect(await call('a', 'Get', { id })).toMatchObject({ act: 'NO' }), SOON);
  // The last member to return may find the record ended already.
  const logs = () => Array.from(members.running.values(), ({ output }) => output).join('');
  await expect.poll(logs, SOON).toMatch(new RegExp(`warn.*RECORDS_SKIPPED.*${id} \\(loan\\) from a`));
  await reload('b');
  expect(timesMet()).toEqual([1, 1, 1]);
});

test('a record that froze one member stays out of its reviews, reloads and explanations', PATIENCE, async () => {
  const { members, call, propose, restart, reload, timesMet } = await setUp(['d'], 'hangs');
  const { id, reason } = await propose({ amount: 100, fatal: true });
  expect(reason).toBe('SPLIT');
  expect(await propose({ amount: 1 })).toMatchObject({ act: 'YES' });
  await restart();

  await vi.waitFor(() => call('d', 'GetReview', { id }), SOON);
  expect((await members.pq(`explain ${id} --home d`)).stdout).toMatch(/expired\s+before\s+this\s+validator/);
  await reload('d');
  const windowsAt = (name) => call(name, 'ShowWindows', { kind: 'loan', data: { customer: 'C-1' } });
  expect(await windowsAt('d')).toEqual(await windowsAt('a'));
  expect(JSON.stringify(await windowsAt('d'))).toContain('"value":2');

  for (const name of ['b', 'c', 'd']) await call(name, 'AnswerReview', { id, answer: 'REJECT' });
  await vi.waitFor(async () => expect(await call('d', 'Get', { id })).toMatchObject({ act: 'NO' }), SOON);
  expect(timesMet()).toEqual([1]);
});

test('a record that froze one member stays out of its reloads after people have approved it', PATIENCE, async () => {
  const { call, propose, restart, reload, timesMet } = await setUp(['d'], 'hangs', { windows: '' });
  const { id } = await propose({ amount: 100, fatal: true }, '20s', 'K');
  await restart();
  for (const name of ['a', 'b', 'c']) await call(name, 'AnswerReview', { id, answer: 'APPROVE' });
  await vi.waitFor(
    async () => expect(await call('d', 'Get', { kind: 'loan', key: 'K' })).toMatchObject({ act: 'YES' }),
    SOON,
  );
  await reload('d');
  expect(timesMet()).toEqual([1]);
});

test('the label of a record that froze one member does not reach its shadow model', PATIENCE, async () => {
  const { call, propose, restart, reload, timesMet } = await setUp(['d'], 'hangs', { hasShadow: true });
  const { id } = await propose({ amount: 1, fatal: true });
  await restart();
  await call('d', 'Get', { id, wait: '20s' });
  await call('d', 'Report', { id, label: 'REJECT' });
  await reload('d');
  expect(timesMet()).toEqual([1]);
});

test.each([45_000, -45_000, -100_000])('a validator whose clock is off by %i ms votes from its start', async (ms) => {
  const network = await makeNetwork(4);
  const [first] = await network.startAll(0, 1);
  await network.start(2, ms);
  await expect.poll(() => first.service.status().ready, SOON).toBe(true);
  for (const body of [1, 2]) {
    const [decided] = await certified(first, await submit(first, [proposalOf(body)]));
    expect(decided).toMatchObject({ decision: 'APPROVED' });
  }
});
