/** A node opens its port before it has read its store, and answers NODE_STARTING until then. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runPropose } from '../../src/cli/commands/propose.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import { connect } from '../../src/index.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { testApi } from './calls.ts';

let network: TestNetwork;

beforeAll(async () => {
  network = await startTestNetwork({ consensus: 3, validators: 1, api: true, judge: () => 'approve', log: () => {} });
});
afterAll(() => network?.stop());

/** Passes the first `calls` requests to an API without a node, and the later ones to the network. */
async function startingFor(calls) {
  const starting = await testApi();
  let left = calls;
  const server = createServer(async (request, response) => {
    const { method, url } = request;
    const body = method === 'GET' ? undefined : Buffer.concat(await Array.fromAsync(request));
    const base = left-- > 0 ? starting.url : network.urls[0];
    const answer = await fetch(base + url, { method, body, headers: { 'content-type': 'application/json' } });
    response.writeHead(answer.status, { 'content-type': 'application/json' }).end(await answer.text());
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function propose(api, options) {
  const file = join(temporaryDirectory(), 'loans.csv');
  writeFileSync(file, 'amount\n5\n');
  let printed = '';
  let said = '';
  const terminal = new Terminal({ write: (part) => (said += part) }, {});
  const around = { terminal, signal: new AbortController().signal, print: (part) => (printed += part) };
  await runPropose(file, { api: [api].flat(), wait: 60, key: false, failover: true, ...options }, around);
  return { printed, said };
}

test('connect waits for a node that is starting', async () => {
  const connection = await connect(await startingFor(3));
  expect((await connection.propose({ kind: 'loan', data: { amount: 5 } })).act).toBe('YES');
});

test.each([
  ['by default, a record waits for a starting first node', undefined, true],
  ['with failover: true, a record does not wait for a starting first node', true, false],
])('%s', async (_, failover, waits) => {
  const first = await startingFor(4);
  let hasTold = false;
  const send = async (url, init) => {
    const response = await fetch(url, init);
    hasTold ||= String(url).startsWith(first) && response.ok;
    return response;
  };
  const connection = await connect([first, network.urls[0]], { failover, fetch: send });
  expect((await connection.propose({ kind: 'loan', data: { amount: 5 } })).act).toBe('YES');
  expect(hasTold).toBe(waits);
});

test('pq propose waits for a node that is starting, and says so once', async () => {
  const { printed, said } = await propose(await startingFor(3), { kind: 'loan' });
  expect(printed).toContain('APPROVED');
  expect(said.match(/is starting/g)).toHaveLength(1);
});

test.each([
  ['before', (down, starting) => [down, starting]],
  ['after', (down, starting) => [starting, down]],
])('connect and pq propose wait for a starting node if a node %s it is down', async (_, urlsOf) => {
  const down = await testApi();
  await down.close();
  const connection = await connect(urlsOf(down.url, await startingFor(3)), { failover: true });
  expect((await connection.status()).validators).toBe(1);
  const { printed } = await propose(urlsOf(down.url, await startingFor(3)), { kind: 'loan' });
  expect(printed).toContain('APPROVED');
});

test('pq propose ends with NODE_STARTING when the node has not started within --wait', async () => {
  const { url } = await testApi();
  await expect(propose(url, { wait: 1 })).rejects.toMatchObject({ code: 'NODE_STARTING' });
});

test('pq propose without --kind names the node that is down, and does not ask for a kind', async () => {
  const api = await testApi();
  await api.close();
  await expect(propose(api.url)).rejects.toMatchObject({ code: 'API_UNREACHABLE' });
});
