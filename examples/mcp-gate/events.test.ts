/** The gate as an MCP server, and the orders of events in which a call must not run. A relay holds back the node's approvals. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, type TestContext, test } from 'node:test';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { startTestNetwork } from 'photon-quasar/testing';

/** A Python with the package `mcp`, as `scripts/install-deploy-tools.sh FOLDER mcp` makes it. */
const PYTHON = join(process.env.DEPLOY_TOOLS ?? '', 'bin/python-mcp');
/** It leaves time for the approvals that the tests do not hold back. */
const SHORT_WAIT = { PQ_GATE_WAIT_MS: '4000' };

const here = (path: string): string => join(import.meta.dirname, path);
const folder = mkdtempSync(join(tmpdir(), 'pq-gate-'));
const rules = { 'tool-call': [{ otherwise: 'approve' as const }] };
const network = await startTestNetwork({ consensus: 3, api: true, openMs: 10_000, rules });
writeFileSync(join(folder, 'genesis.json'), JSON.stringify(network.genesis));
after(async () => {
  await network.stop();
  rmSync(folder, { recursive: true });
});

/** Starts a relay to the node, and returns the gate's arguments. */
async function stage(context: TestContext) {
  const events = new EventEmitter();
  const relay = { state: 'open' as 'open' | 'holding' | 'silent' | 'down' };
  const server = createServer(async (request, response) => {
    if (relay.state === 'down') return void request.socket.destroy();
    if (relay.state === 'silent') await once(events, 'released');
    const body = Buffer.concat(await request.toArray());
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(network.urls[0]! + request.url, { method: 'POST', headers, body });
    const text = await answer.text();
    if (relay.state === 'holding' && request.url?.includes('Propose')) {
      events.emit('held');
      await once(events, 'released');
    }
    response.writeHead(answer.status, headers).end(text);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const file = join(folder, randomUUID());
  writeFileSync(file, '');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    relay,
    args: [here('gate.ts'), join(folder, 'genesis.json'), url, process.execPath, here('marking-server.ts'), file],
    marks: () => readFileSync(file, 'utf8'),
    /** Resolves when the relay has the node's next decision. */
    hold() {
      relay.state = 'holding';
      return once(events, 'held');
    },
    release() {
      relay.state = 'open';
      events.emit('released');
    },
  };
}

async function agent(context: TestContext, args: string[], env: Record<string, string> = {}) {
  const client = new Client({ name: 'test', version: '1' });
  const transport = new StdioClientTransport({ command: process.execPath, args, env });
  await client.connect(transport);
  context.after(() => client.close());
  const mark = (text: string, options = {}) => client.callTool({ name: 'mark', arguments: { text } }, options);
  return { client, transport, mark };
}

function assertRefused(result: Record<string, unknown>, reason: RegExp): void {
  assert.equal(result.isError, true);
  assert.match(JSON.stringify(result.content), reason);
}

test("the agent gets the server's instructions, and learns of new tools", async (context) => {
  const { client } = await agent(context, (await stage(context)).args);
  assert.equal(client.getInstructions(), 'Ask first.');
  const told = new Promise((resolve) =>
    client.setNotificationHandler('notifications/tools/list_changed', () => resolve(0)),
  );
  await client.callTool({ name: 'grow' });
  await told;
  assert.equal((await client.listTools()).tools.at(-1)?.name, 'new');
});

test('a gate that starts before its node refuses calls until the node is up', async (context) => {
  const { relay, args, marks, release } = await stage(context);
  relay.state = 'down';
  const { mark } = await agent(context, args);
  assertRefused(await mark('early'), /API_UNREACHABLE/);
  release();
  await mark('next');
  assert.equal(marks(), 'next\n');
});

test('a gate that starts before its genesis document refuses calls until the document is whole', async (context) => {
  const { args, marks } = await stage(context);
  const file = join(folder, randomUUID());
  const { mark } = await agent(context, args.with(1, file));
  assertRefused(await mark('early'), /genesis document .* cannot be read .*ENOENT.*Start the network/);
  writeFileSync(file, '{');
  assertRefused(await mark('half'), /genesis document .* cannot be read/);
  writeFileSync(file, JSON.stringify(network.genesis));
  await mark('next');
  assert.equal(marks(), 'next\n');
});

for (const [state, when] of [
  ['holding', 'its approval comes late'],
  ['silent', 'the first connection takes too long'],
  ['down', 'the node has died'],
] as const) {
  test(`a call is refused and never runs if ${when}`, async (context) => {
    const { relay, args, marks, release } = await stage(context);
    const { mark } = await agent(context, args, SHORT_WAIT);
    if (state === 'down') await mark('first');
    const before = marks();
    relay.state = state;
    assertRefused(await mark('late'), /no decision came in time/);
    release();
    await mark('next');
    assert.equal(marks(), `${before}next\n`);
  });
}

test('a call that the agent cancels before its approval never runs', async (context) => {
  const { args, marks, hold, release } = await stage(context);
  const { client, mark } = await agent(context, args);
  const stop = new AbortController();
  const held = hold();
  const cancelled = assert.rejects(mark('cancelled', { signal: stop.signal }));
  await held;
  stop.abort();
  await Promise.all([cancelled, client.ping()]);
  release();
  await mark('next');
  assert.equal(marks(), 'next\n');
});

test('a cancelled call with the id 0 never runs', async (context) => {
  const { args, marks, hold, release } = await stage(context);
  const { client, transport, mark } = await agent(context, args);
  const held = hold();
  const params = { name: 'mark', arguments: { text: 'cancelled' } };
  await transport.send({ jsonrpc: '2.0', id: 0, method: 'tools/call', params });
  await held;
  await client.notification({ method: 'notifications/cancelled', params: { requestId: 0 } });
  await client.ping();
  release();
  await mark('next');
  assert.equal(marks(), 'next\n');
});

test('a waiting call never runs after the agent has left', async (context) => {
  const { args, marks, hold, release } = await stage(context);
  const { client, mark } = await agent(context, args);
  const held = hold();
  const failed = assert.rejects(mark('left'));
  await held;
  await client.close();
  release();
  await failed;
  assert.equal(marks(), '');
});

test('the gate ends with its server, and fails a waiting call', async (context) => {
  const { args, marks, hold } = await stage(context);
  const { client, mark } = await agent(context, args);
  const { content } = await client.callTool({ name: 'pid' });
  const held = hold();
  const failed = assert.rejects(mark('orphan'), /Connection closed/);
  await held;
  process.kill(Number((content as { text: string }[])[0]?.text), 'SIGKILL');
  await failed;
  assert.equal(marks(), '');
});

test('an agent of the revision 2026-07-28 gets the result of its call, which runs once', async (context) => {
  const { args, marks } = await stage(context);
  const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode: { pin: '2026-07-28' } } });
  await client.connect(new StdioClientTransport({ command: process.execPath, args }));
  context.after(() => client.close());
  assert.equal(client.getInstructions(), 'Ask first.');
  assert.equal((await client.listTools()).tools[0]?.name, 'mark');
  const { isError } = await client.callTool({ name: 'mark', arguments: { text: 'once' } });
  assert.equal(isError, undefined);
  assert.equal(marks(), 'once\n');
});

test('a wrong PQ_GATE_WAIT_MS stops the start', async (context) => {
  const { args } = await stage(context);
  for (const PQ_GATE_WAIT_MS of ['4s', '0', '1e12']) {
    const { status, stderr } = spawnSync(process.execPath, args, { env: { PQ_GATE_WAIT_MS }, encoding: 'utf8' });
    assert.equal(status, 2);
    assert.match(stderr, /Set PQ_GATE_WAIT_MS/);
  }
});

const skip = !existsSync(PYTHON) && 'Run scripts/install-deploy-tools.sh FOLDER mcp, and set DEPLOY_TOOLS=FOLDER.';
for (const mode of ['legacy', 'auto', '2026-07-28']) {
  test(`Python's client in the mode ${mode} gets a result, and a refusal for a late call that never runs`, {
    skip,
  }, async (context) => {
    const { relay, args, marks, release } = await stage(context);
    const env = { ...process.env, ...SHORT_WAIT };
    const python = spawn(PYTHON, [here('agent.py'), mode, process.execPath, ...args], {
      env,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    context.after(() => python.stdin.end());
    const lines = createInterface(python.stdout)[Symbol.asyncIterator]();
    const mark = async (text: string) => {
      python.stdin.write(`${text}\n`);
      return JSON.parse(String((await lines.next()).value));
    };
    // With a fixed revision, the client does not ask for the instructions.
    assert.equal((await lines.next()).value, mode === '2026-07-28' ? 'None' : 'Ask first.');
    relay.state = 'holding';
    assertRefused(await mark('late'), /no decision came in time/);
    release();
    assert.match((await mark('next'))._meta['photon-quasar/decision'], /^[\da-f]{64}$/);
    assert.equal(marks(), 'next\n');
  });
}
