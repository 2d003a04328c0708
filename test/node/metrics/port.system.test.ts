import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MAX_METRICS_CONNECTIONS, openMetrics } from '../../../src/api/metrics.ts';
import { Agent, startNode } from '../../../src/index.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { sampleOf } from './figures.ts';

const TOKEN = 'a-token-of-twenty-bytes';
const SOON = { timeout: 30_000 };
const textOf = async (url: string) => (await fetch(url)).text();

test('metricsListen serves the figures of real work without a token, and nothing else', async () => {
  const agent = new Agent();
  const model = await agent.loadModel(join(import.meta.dirname, '../../../examples/loan.json'));
  agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }), ['order']);
  let url = '';
  const log = ({ code, data }: { code: string; data?: { url?: unknown } }) => {
    if (code === 'METRICS') url = String(data!.url);
  };
  const node = await startNode({ agent, api: { port: 0, token: TOKEN }, metricsListen: '127.0.0.1:0', log });
  onTestFinished(() => node.stop());
  const call = (method: string, body: object, headers = {}) =>
    fetch(`${node.api}/pq.v1.Decisions/${method}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', authorization: `Bearer ${TOKEN}`, ...headers },
      body: JSON.stringify(body),
    }).then((response) => response.text());
  await call('Propose', { record: { kind: 'order', data: {} }, wait: '30s' });
  // Connect serves a call that has a deadline.
  for (const headers of [{}, { 'connect-timeout-ms': '30000' }]) await call('Get', { id: 'wrong' }, headers);
  await call('Status', {}, { 'connect-timeout-ms': '30000' });
  await call('Status', {}, { authorization: 'Bearer wrong' });
  await call('NoSuchMethod', {}, { authorization: 'Bearer wrong' });

  const text = await textOf(`${url}/metrics`);
  expect(text.match(/(?<=^pq_api_calls_total\{client="[^"]*",).*/gm)).toEqual([
    'method="Propose",code="OK"} 1',
    'method="Get",code="PROPOSAL_ID"} 2',
    'method="Status",code="OK"} 1',
    'method="Status",code="API_TOKEN"} 1',
    'method="(none)",code="API_TOKEN"} 1',
  ]);
  expect(text).toMatch(/^pq_proposals_submitted_total\{client="[^"]*",code="OK"\} 1$/m);
  expect(text).toContain(`sha256="${model.sha256}"} 1\n`);
  const timed = ['finality', 'signing', 'disk_sync', 'model'].map((name) => `${name}_seconds_count`);
  for (const name of [...timed, 'store_bytes', 'disk_free_bytes'])
    expect(sampleOf(text, `pq_${name}`), name).toBeGreaterThan(0);
  expect(sampleOf(text, 'pq_oldest_undecided_seconds')).toBe(0);
  const delays = async () => sampleOf(await textOf(`${url}/metrics`), 'pq_event_loop_delay_seconds_count');
  await expect.poll(delays, SOON).toBeGreaterThan(0);
  const checked = spawnSync('promtool', ['check', 'metrics'], { input: text });
  if (checked.error === undefined) expect([checked.status, String(checked.stderr)]).toEqual([0, '']);

  const statusOf = async (path: string, method = 'GET') => (await fetch(url + path, { method })).status;
  const paths = ['/healthz', '/readyz', '/', '/events', '/pq.v1.Decisions/Status'];
  expect(await Promise.all(paths.map((path) => statusOf(path)))).toEqual([200, 200, 404, 404, 404]);
  expect(await statusOf('/pq.v1.Decisions/Propose', 'POST')).toBe(405);
  await node.stop();
  await expect(fetch(`${url}/healthz`)).rejects.toThrow();
});

test('a proposal that is stuck without a quorum shows in its age, in the stake and in the problem', async () => {
  const network = await startTestNetwork({ consensus: 3, validators: 2, api: true, log: () => undefined });
  onTestFinished(() => network.stop());
  await network.stop(1);
  await network.node(0).submit({ kind: 'order', data: {} });
  const scrape = () => textOf(`${network.urls[0]}/metrics`);
  await expect.poll(async () => sampleOf(await scrape(), 'pq_oldest_undecided_seconds'), SOON).toBeGreaterThan(0.2);
  const text = await scrape();
  expect(sampleOf(text, 'pq_problem{code="NODE_NO_QUORUM"}')).toBe(1);
  expect(sampleOf(text, 'pq_stake_connected')).toBeLessThan(sampleOf(text, 'pq_stake_needed')!);
});

test('the port is alive while the node starts, among idle connections, and a second one is refused', async () => {
  const metrics = await openMetrics({ port: 0, log: () => undefined });
  onTestFinished(() => metrics.close());
  const port = Number(new URL(metrics.url).port);
  const idle = Array.from({ length: MAX_METRICS_CONNECTIONS + 1 }, () => connect(port, '127.0.0.1').resume());
  await Promise.race(idle.map((socket) => once(socket, 'close')));
  expect(await textOf(`${metrics.url}/healthz`)).toBe('ok\n');
  for (const path of ['/metrics', '/readyz']) expect((await fetch(metrics.url + path)).status).toBe(503);
  await expect(openMetrics({ port, log: () => undefined })).rejects.toMatchObject({ code: 'METRICS_LISTEN' });
});
