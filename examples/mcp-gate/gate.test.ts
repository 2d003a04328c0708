import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { startTestNetwork } from 'photon-quasar/testing';
import { parse } from 'yaml';

const here = (path: string): string => join(import.meta.dirname, path);
const folder = mkdtempSync(join(tmpdir(), 'pq-gate-'));
const files = join(folder, 'files');
mkdirSync(files);
const { rules } = parse(readFileSync(here('rules.yaml'), 'utf8'));
const network = await startTestNetwork({ consensus: 3, api: true, openMs: 10_000, rules });
writeFileSync(join(folder, 'genesis.json'), JSON.stringify(network.genesis));
const server = [process.execPath, here('node_modules/.bin/mcp-server-filesystem'), files];
const args = [here('gate.ts'), join(folder, 'genesis.json'), network.urls[0]!, ...server];
const client = new Client({ name: 'test', version: '1' });
await client.connect(new StdioClientTransport({ command: process.execPath, args }));
after(async () => {
  await client.close();
  await network.stop();
  rmSync(folder, { recursive: true });
});

const write = (name: string, content = 'text') =>
  client.callTool({ name: 'write_file', arguments: { path: join(files, name), content } });

function assertRefused(result: Record<string, unknown>, reason: RegExp): void {
  assert.equal(result.isError, true);
  assert.match(JSON.stringify(result.content), reason);
  assert.deepEqual(readdirSync(files), ['notes.md']);
}

test('the gate lists the tools of the filesystem server', async () => {
  assert.ok((await client.listTools()).tools.some(({ name }) => name === 'write_file'));
});

test('an approved call writes its file, and names the decision on its arguments', async () => {
  const { _meta } = await write('notes.md');
  assert.equal(readFileSync(join(files, 'notes.md'), 'utf8'), 'text');
  const { record } = await network.get(String(_meta?.['photon-quasar/decision']), { votes: true, timeout: 30_000 });
  assert.deepEqual(record?.data.arguments, { path: join(files, 'notes.md'), content: 'text' });
});

test('an approved call without arguments runs', async () => {
  assert.match(JSON.stringify(await client.callTool({ name: 'list_allowed_directories' })), /pq-gate-/);
});

test('a rejected call writes no file', async () => {
  assertRefused(await write('run.sh'), /REJECTED/);
});

test('a call above 8 KB writes no file', async () => {
  assertRefused(await write('long.md', 'x'.repeat(9000)), /RECORD_BIG/);
});

test('a call of more than a minute reports its progress, and ends with its result', async (context) => {
  const slow = new Client({ name: 'test', version: '1' });
  const slowArgs = [...args.slice(0, 3), process.execPath, here('slow-server.ts')];
  await slow.connect(new StdioClientTransport({ command: process.execPath, args: slowArgs }));
  context.after(() => slow.close());
  const seen: number[] = [];
  const { content } = await slow.callTool(
    { name: 'list_allowed_directories' },
    {
      timeout: 300_000,
      onprogress: ({ progress }) => seen.push(progress),
    },
  );
  assert.deepEqual(content, [{ type: 'text', text: 'done' }]);
  assert.deepEqual(seen, [1]);
});

test('a call without a quorum writes no file', async () => {
  await network.stop(2);
  await network.stop(3);
  assertRefused(await write('late.md'), /was not run/);
});
