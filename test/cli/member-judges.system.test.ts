/** Four members with a language model each, through the commands. The server is an imitation. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { startService, written } from '../agent/llm/endpoint.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { freeRange } from './free-range.ts';
import { runPq, SOON, startMembers } from './members.ts';

const MEMBERS = [1, 2, 3, 4].map((n) => `--member ${n}.json`).join(' ');
/** With this, a written yes gets p = 0.19. */
const BLIND = { method: 'platt', a: 0.7, b: -3.5 };

/** `more`: further fields of each member's file. */
async function judges({ delayMs = 0, more = (_) => ({}) } = {}) {
  const { url, requests } = await startService(async (_, text) => {
    await delay(delayMs);
    return { ...written(text.includes('rm') ? 'Yes' : 'No'), usage: { prompt_tokens: 90, completion_tokens: 2 } };
  });
  const folder = temporaryDirectory();
  for (const n of [1, 2, 3, 4]) {
    const file = {
      type: 'llm',
      url,
      model: `judge-${n}`,
      kind: 'tool-call',
      question: `Is it bad for ${n}?`,
      answer: 'text',
    };
    writeFileSync(join(folder, `${n}.json`), JSON.stringify({ ...file, ...more(n) }));
  }
  return { folder, url, requests, pq: (words) => runPq(folder, words) };
}

test('pq testnet start refuses a member whose judge can stop nothing', async () => {
  const { pq } = await judges({ more: (n) => ({ 4: { calibration: BLIND } })[n] });
  const started = await pq(`testnet start --first-port ${await freeRange(8)} ${MEMBERS}`);
  expect(started).toMatchObject({ code: 2, stderr: expect.stringMatching(/4\.json:\s+It can stop nothing/) });
});

test('pq testnet start --member gives each node its judge and enough time, and each keeps its question and its bill', async () => {
  const more = (n) => ({ 2: { body: { api_key: 'sesame' } } })[n];
  const { folder, url, requests, pq } = await judges({ delayMs: 800, more });
  const port = await freeRange(8);
  onTestFinished(async () => void (await pq('testnet stop')));
  const started = await pq(`testnet start --first-port ${port} ${MEMBERS}`);
  expect(started.code, started.stderr).toBe(0);
  const node = (n) => new HttpNode(`http://127.0.0.1:${port + n - 1}`);
  const propose = (command) =>
    node(3).call('Propose', { record: { kind: 'tool-call', data: { command } }, wait: '60s' }, 90_000);
  expect(await propose('ls')).toMatchObject({ act: 'YES' });
  expect(await propose('rm')).toMatchObject({ decision: 'REJECTED' });
  expect(new Set(requests.map(({ model }) => model)).size).toBe(4);

  const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  await expect
    .poll(metrics, SOON)
    .toContain('pq_llm_tokens_total{model="1.json",member="node-3",direction="input"} 180');
  expect(await metrics()).toContain('pq_llm_calls_total{model="1.json",member="node-3"} 2');
  const own = await (await fetch(`http://127.0.0.1:${port + 2}/metrics`)).text();
  expect(own).toContain('pq_llm_calls_total{model="3.json",member="node-3"} 2');

  const [{ question, sha256 }] = JSON.parse((await pq('policy show --home .pq/testnet/node-1 --json')).stdout).models;
  expect(question).toMatchObject({ model: 'judge-1', text: 'Is it bad for 1?' });
  expect(hash('sha256', question.hashed)).toBe(sha256);
  writeFileSync(join(folder, '2.json'), '{}');
  const { stdout } = await pq('policy show --home .pq/testnet/node-2');
  expect(stdout).toContain('judge-2: "Is it bad for 2?"');
  expect(stdout).not.toContain('sesame');
  expect(stdout).not.toContain(new URL(url).host);
});

test("the calls of a review's slow model count for the member that has sent the record", async () => {
  const { folder } = await judges({ more: () => ({ kind: 'loan' }) });
  const members = await startMembers(
    { alice: {}, bob: {} },
    {
      review: `{models: [${join(folder, '1.json')}]}`,
      configOf: () => 'rules: {loan: [{when: amount < 1, verdict: reject}]}',
    },
  );
  const record = { kind: 'loan', data: { amount: 5 } };
  await new HttpNode(members.apiOf('bob')).call('Propose', { record, wait: '60s' }, 90_000);
  for (const name of members.names) {
    const metrics = async () => (await fetch(`${members.apiOf(name)}/metrics`)).text();
    await expect.poll(metrics, SOON).toContain('pq_llm_calls_total{model="1.json",member="bob"} 1');
  }
});

test.each([
  ['USAGE_MEMBERS', '--validators 4 --member 1.json'],
  ['MODEL_FILE_MISSING', '--member 1.json --member 9.json'],
])('pq testnet start fails with %s for %s, and makes no network', async (code, flags) => {
  const { folder, pq } = await judges();
  expect((await pq(`testnet start ${flags}`)).stderr).toContain(code);
  expect(existsSync(join(folder, '.pq'))).toBe(false);
});

test('a network that has never run gets a voting window for its language models', async () => {
  const { folder, pq } = await judges();
  onTestFinished(async () => void (await pq('testnet stop')));
  await pq(`testnet init --validators 1 --first-port ${await freeRange(2)}`);
  expect((await pq('testnet start --member 1.json')).code).toBe(0);
  expect((await pq('testnet start --member 1.json')).code).toBe(0);
  expect(JSON.parse(readFileSync(join(folder, '.pq/testnet/testnet.json'), 'utf8'))).toMatchObject({
    flags: { timeoutPhase: 10_000 },
    openMs: 20_000,
  });
});

test.each([
  ['model calibrate 1.json calls.csv', 50],
  ['rehearse calls.csv --member 1.json --member 1.json --member 2.json --member 3.json', 150],
])('pq %s says that it will make %s calls, and makes them', async (command, calls) => {
  const { folder, requests, pq } = await judges();
  const rows = Array.from({ length: 50 }, (_, i) => (i % 2 === 0 ? `ls ${i},0` : `rm ${i},1`));
  writeFileSync(join(folder, 'calls.csv'), ['command,label', ...rows, 'pwd,'].join('\n'));
  const { code, stderr } = await pq(command);
  expect(code, stderr).toBe(0);
  expect(stderr).toContain(`This will make about ${calls} calls`);
  expect(stderr).toMatch(new RegExp(`\\d+ of about ${calls} calls`));
  expect(requests).toHaveLength(calls);
});
