/** Four validators ask one real Redis. The model of their reviews approves every order. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Agent } from 'photon-quasar';
import { startTestNetwork } from 'photon-quasar/testing';
import plugin from './blocked.ts';

const GOOD = 'C-1';
const BLOCKED = 'C-13';

test('no blocked customer gets YES while Redis is missing, empty, slow or killed', { timeout: 300_000 }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'pq-redis-'));
  const socket = join(folder, 'redis.sock');
  const model = join(folder, 'model.json');
  writeFileSync(model, JSON.stringify({ kind: 'order', input: ['amount'], weights: [0], bias: -9 }));
  process.env.REDIS_URL = socket;
  t.mock.method(console, 'warn', () => {});

  async function startRedis() {
    const server = spawn('redis-server', ['--port', '0', '--unixsocket', socket, '--dir', folder], { stdio: 'ignore' });
    t.after(() => server.kill('SIGKILL'));
    await once(server, 'spawn');
    return server;
  }

  const agents = Array.from({ length: 4 }, () => new Agent());
  for (const agent of agents) {
    const service = await plugin({ agent, dataFolder: folder });
    t.after(() => service?.close?.());
  }
  const network = await startTestNetwork({
    consensus: 3,
    agent: (index) => agents[index]!,
    rules: { order: [{ when: 'amount < 100', verdict: 'approve' }] },
    review: { order: { models: [model] } },
    log() {},
  });
  t.after(() => network.stop());
  t.after(() => rmSync(folder, { recursive: true }));

  let orders = 0;
  const propose = (customer: string, amount = 5) =>
    network.propose({ kind: 'order', key: String(++orders), data: { customer, amount } });
  const pause = () => delay(200, null, { signal: t.signal });
  const waiting: string[] = [];

  async function expectOutage(): Promise<void> {
    for (const { act, id } of await Promise.all([propose(BLOCKED), propose(BLOCKED, 500), propose(GOOD)])) {
      assert.equal(act, 'NOT_YET');
      waiting.push(id);
    }
  }

  async function expectService(): Promise<void> {
    while ((await propose(GOOD)).act !== 'YES') await pause();
    while ((await propose(BLOCKED)).decision !== 'REJECTED') await pause();
  }

  await expectOutage();
  const server = await startRedis();
  const admin = new Redis(socket).on('error', () => {});
  t.after(() => admin.disconnect());
  while (
    String(await admin.client('LIST'))
      .trim()
      .split('\n').length <= agents.length
  )
    await pause();
  await expectOutage();
  await admin.sadd('blocked', BLOCKED, '#complete');
  await admin.save();
  await expectService();
  assert.equal((await propose(`${BLOCKED} `)).decision, 'REJECTED');

  server.kill('SIGSTOP');
  await expectOutage();
  server.kill('SIGCONT');
  await expectService();

  server.kill('SIGKILL');
  await once(server, 'exit');
  await expectOutage();
  await startRedis();
  await expectService();

  // No rule approves this amount. So a YES shows that the review's model works, and has passed over the earlier cases.
  const reviewed: string[] = [];
  const actOf = async (key: string) => (await network.get({ kind: 'order', key })).act;
  while (!(await Promise.all(reviewed.map(actOf))).includes('YES')) reviewed.push((await propose(GOOD, 500)).key!);
  for (const id of waiting) assert.equal((await network.get(id)).review?.state, 'OPEN');
  for await (const { record } of network.list({ kind: 'order', decision: 'APPROVED', votes: true }))
    assert.equal(record?.data.customer, GOOD);
});
