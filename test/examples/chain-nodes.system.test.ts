/** The plugin of examples/blocks, with one validator and an imitation of the answers of real chain nodes. */
import './from-source.ts';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const { default: plugin } = await import('../../examples/blocks/follow.ts');

const USER = `0x${'1'.repeat(40)}`;
const LISTED = '0xdeaddead00000000000000000000000000001300';
const HEAD = 50;
const hashAt = (height) => `0x${String(height).padStart(64, '0')}`;
const calling = (input, more = {}) => [{ from: USER, to: USER, value: '0x0', input, ...more }];

/** `refusalOf` may give the HTTP status or the JSON-RPC code for a call. */
async function follow(chain) {
  const blocks = Array.from({ length: HEAD + 1 }, (_, height) => ({
    number: `0x${height.toString(16)}`,
    hash: hashAt(height),
    parentHash: hashAt(Math.max(0, height - 1)),
    transactions: calling('0x'),
  }));
  const calls = [];
  const server = createServer(async (request, response) => {
    const { id, method, params } = JSON.parse(Buffer.concat(await request.toArray()));
    const answers = {
      eth_syncing: () => chain.isSyncing && { currentBlock: '0x1', ...chain.progress },
      eth_getBlockByNumber: ([tag]) => blocks[tag === 'latest' ? chain.head : Number(tag)],
      eth_getBlockByHash: ([hash]) => blocks.find((block) => block.hash === hash),
    };
    calls.push(method);
    const code = chain.refusalOf?.(method) ?? 200;
    response.statusCode = code < 0 ? 200 : code;
    const answer = code < 0 ? { error: { code, message: 'refused' } } : { result: answers[method](params) ?? null };
    response.end(JSON.stringify({ jsonrpc: '2.0', id, ...answer }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  vi.stubEnv('RPC_URL', `http://127.0.0.1:${server.address().port}`);
  vi.stubEnv('RPC_PAUSE_MS', chain.pauseMs ?? '20');
  const agent = new Agent();
  // The name of the home gives this member the first turn.
  const dataFolder = join(temporaryDirectory(), 'a', 'plugin-data');
  mkdirSync(dataFolder, { recursive: true });
  const service = await plugin({ agent, dataFolder });
  const { rules } = parse(readFileSync('examples/blocks/screening.yaml', 'utf8'));
  rules.block.unshift({ when: 'transactions.exists(t, t.input.matches("^0xf2fde38b"))', verdict: 'reject' });
  const lists = { sanctioned: { entries: [LISTED], holds: 'ids' } };
  const [port] = await freePorts(1);
  const node = await startNode({ agent, listen: `127.0.0.1:${port}`, timeoutPhase: '2s', log() {}, rules, lists });
  await node.ready();
  const running = service.run(node);
  onTestFinished(async () => {
    await node.stop();
    await running;
    server.close();
  });
  return {
    blocks,
    calls,
    decide: async (data) => (await node.propose({ kind: 'block', key: data.hash, data })).decision,
    decided: async () => (await Array.fromAsync(node.list({ kind: 'block' }))).map(({ key }) => key),
  };
}

test('a first start waits until the chain node has synchronised, also if that has not found a peer yet', async () => {
  const chain = { head: 0, isSyncing: false };
  const { calls, decided } = await follow(chain);
  await expect.poll(decided).toEqual([hashAt(0)]);
  // The node finds a peer in the middle of a step.
  chain.refusalOf = (method) => {
    if (method === 'eth_getBlockByNumber' && chain.head === 0) Object.assign(chain, { head: 7, isSyncing: true });
  };
  await expect.poll(() => chain.isSyncing).toBe(true);
  const seen = calls.length;
  await expect.poll(() => calls.slice(seen).filter((method) => method === 'eth_syncing').length).toBeGreaterThan(2);
  // It also finishes in the middle of a step.
  chain.refusalOf = (method) => {
    if (method === 'eth_syncing') Object.assign(chain, { head: HEAD, isSyncing: false });
  };
  await expect.poll(decided).toContain(hashAt(HEAD));
  expect(await decided()).not.toContain(hashAt(HEAD - 1));
});

test('a first start does not wait for a chain node that has the newest block, and only builds its indexes', async () => {
  const progress = { currentBlock: '0x32', highestBlock: '0x32', txIndexRemainingBlocks: '0x20' };
  const { decided } = await follow({ head: HEAD, isSyncing: true, progress });
  await expect.poll(decided).toEqual([hashAt(HEAD)]);
});

test.each([
  [405, 429],
  [-32004, -32005],
])('a hosted node that refuses eth_syncing with %i and a call with %i costs no block', async (lacking, limited) => {
  const statuses = { eth_syncing: [lacking], eth_getBlockByHash: [limited] };
  const chain = { head: HEAD, pauseMs: '900000', refusalOf: (method) => statuses[method]?.pop() };
  const { blocks, calls, decide, decided } = await follow(chain);
  expect(await decide(blocks[1])).toBe('APPROVED');
  await expect.poll(decided).toContain(hashAt(HEAD));
  // One call finds the newest block, one reads it, and one finds no newer block.
  await expect.poll(() => calls.filter((method) => method === 'eth_getBlockByNumber').length).toBe(3);
});

test('withdrawals are screened, capitals hide no call, and chain nodes may differ in authorisations', async () => {
  const { blocks, decide } = await follow({ head: HEAD, isSyncing: true });
  blocks[1].withdrawals = [{ address: USER }];
  blocks[2].withdrawals = [{ address: USER }, { address: LISTED }];
  blocks[3].transactions = calling('0xf2fde38b');
  blocks[4].transactions = calling('0x', { authorizationList: [{ yParity: '0xe5' }] });
  expect(await decide(blocks[1])).toBe('APPROVED');
  expect(await decide(blocks[2])).toBe('REJECTED');
  expect(await decide({ ...blocks[3], transactions: calling('0xF2FDE38B') })).toBe('REJECTED');
  const transactions = calling('0x', { authorizationList: [{ yParity: '0x1' }] });
  expect(await decide({ ...blocks[4], transactions })).toBe('APPROVED');
});
