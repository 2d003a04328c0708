/** The result of a tool that has run reaches the agent as the server wrote it. The agent here reads lines, because an SDK would change them. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { startTestNetwork } from 'photon-quasar/testing';

const here = (path: string): string => join(import.meta.dirname, path);
const folder = mkdtempSync(join(tmpdir(), 'pq-gate-'));
const rules = { 'tool-call': [{ otherwise: 'approve' as const }] };
const network = await startTestNetwork({ validators: 1, api: true, openMs: 10_000, rules });
writeFileSync(join(folder, 'genesis.json'), JSON.stringify(network.genesis));
const gateArgs = [here('gate.ts'), join(folder, 'genesis.json'), network.urls[0]!];
const server = [process.execPath, here('echo-server.ts')];
const gate = spawn(process.execPath, [...gateArgs, ...server, '2025-11-25'], { stdio: ['pipe', 'pipe', 'inherit'] });
const lines = createInterface(gate.stdout)[Symbol.asyncIterator]();
after(async () => {
  gate.stdin.end();
  await network.stop();
  rmSync(folder, { recursive: true });
});

async function ask(method: string, params = '{}'): Promise<string> {
  gate.stdin.write(`{"jsonrpc":"2.0","id":1,"method":"${method}","params":${params}}\n`);
  return String((await lines.next()).value);
}
const echo = (given: object) => ask('tools/call', JSON.stringify({ name: 'echo', arguments: given }));
const FILLED = '{"content":[{"type":"text","text":"FILL"}]}';

for (const [what, fields] of [
  ['a time without a zone', '"structuredContent":{"at":"2027-01-05T10:30:00"}'],
  ['a tuple', '"structuredContent":{"pair":["a",1]}'],
  ['long numbers', '"structuredContent":{"id":1915883588174806058,"sum":1.10,"far":1e999}'],
  ['content of a new type', '"content":[{"type":"video","data":"AA=="}]'],
  ['nothing but text, although its tool has a schema', '"content":[{"type":"text","text":"é","more":1}]'],
]) {
  test(`a result with ${what} is passed on unchanged`, async () => {
    await ask('tools/list');
    const line = await echo({ result: `{${fields},"_meta":null}` });
    assert.ok(line.startsWith(`{"result":{${fields},"_meta":{"photon-quasar/decision":`), line);
  });
}

test('a result of 12 MB is passed on', async () => {
  const { result } = JSON.parse(await echo({ result: FILLED, fill: 12e6 }));
  assert.equal(result.content[0].text.length, 12e6);
});

for (const isIdLast of [false, true]) {
  test(`for a result above the bound with its id ${isIdLast ? 'last' : 'first'}, the agent learns that the tool has run`, async () => {
    const { result } = JSON.parse(await echo({ result: FILLED, fill: 70e6, isIdLast }));
    assert.match(result.content[0].text, /The tool has run/);
    assert.equal(result.isError, undefined);
    assert.match(await echo({ result: FILLED, fill: 3 }), /"xxx"/);
  });
}

test('a call whose argument would be rounded never runs', async () => {
  const line = await ask('tools/call', '{"name":"echo","arguments":{"result":"{}","id":1915883588174806058}}');
  assert.match(line, /The call was not run/);
});

test('a call without a name, or with a list as its arguments, is an invalid request', async () => {
  for (const params of ['{}', '{"name":"echo","arguments":[]}'])
    assert.equal(JSON.parse(await ask('tools/call', params)).error.code, -32602);
});

test('a call of the revision 2026-07-28 never runs on a connection that began with an earlier one', async () => {
  await ask('tools/list');
  const _meta = {
    'io.modelcontextprotocol/protocolVersion': '2026-07-28',
    'io.modelcontextprotocol/clientCapabilities': {},
  };
  const { error } = JSON.parse(await ask('tools/call', JSON.stringify({ name: 'echo', arguments: {}, _meta })));
  assert.equal(error.code, -32600);
});

for (const [what, command] of [
  ['speaks only a later protocol', [...server, '2026-07-28']],
  ['is missing', [join(folder, 'missing')]],
] as const) {
  test(`a server that ${what} stops the start with one line`, () => {
    const { status, stderr } = spawnSync(process.execPath, [...gateArgs, ...command], { encoding: 'utf8' });
    assert.equal(status, 2);
    assert.match(stderr, /^The gate cannot connect to its server.*up to 2025-11-25.*\n$/);
  });
}
