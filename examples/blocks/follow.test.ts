/** Four validators, each a process with the plugin, follow anvil. BLOCKS=1000 gives a longer run. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connect } from 'photon-quasar/connect';
import { rpc } from './rpc.ts';

const BLOCKS = Number(process.env.BLOCKS ?? 60);
const PQ = join(import.meta.dirname, 'node_modules/photon-quasar/build/cli/pq.js');
const ANVIL = fileURLToPath(import.meta.resolve('@foundry-rs/anvil/bin.mjs'));
const USER = `0x${'1'.repeat(40)}`;
const TOKEN = `0x${'2'.repeat(40)}`;
const LISTED = '0xdeaddead00000000000000000000000000001300';

const callOf = (selector: string, ...words: string[]): string =>
  selector + words.map((word) => word.slice(2).padStart(64, '0')).join('');
const HARMLESS = [
  { value: '0x1' },
  { to: null, input: '0x00' },
  { input: callOf('0xa9059cbb', USER, LISTED) },
  { input: callOf('0x23b872dd', USER, TOKEN, '0x5') },
  { input: '0x23b872dd' },
  undefined,
];
const PLANTED = [
  { from: LISTED },
  { to: LISTED },
  { input: callOf('0xa9059cbb', LISTED, '0x5') },
  { input: callOf('0xa9059cbb', LISTED).slice(0, -2) },
  { input: callOf('0x23b872dd', LISTED, USER, '0x5') },
  { input: callOf('0x23b872dd', USER, LISTED, '0x5') },
  { input: callOf('0xe3ee160e', USER, LISTED, '0x5') },
  { input: callOf('0x4000aea0', LISTED, '0x5') },
];
const FORGERIES = [{ transactions: [] }, { Transactions: [] }, { withdrawals: [{ address: LISTED }] }];

async function startAnvil(folder: string, port = '0') {
  const flags = [
    '--host',
    '127.0.0.1',
    '--port',
    port,
    '--no-mining',
    '--auto-impersonate',
    '--prune-history',
    '--state',
    'chain.json',
  ];
  const anvil = spawn(process.execPath, [ANVIL, ...flags], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(anvil, 'close');
  const url = await new Promise<string>((resolve, reject) => {
    createInterface(anvil.stdout).on('line', (line) => {
      if (line.startsWith('Listening on ')) resolve(line.replace('Listening on ', 'http://'));
    });
    closed.then(() => reject(new Error('anvil did not start.')), reject);
  });
  async function stop(): Promise<void> {
    anvil.kill();
    await closed;
  }
  return { url, stop };
}

test('each block gets one decision through reorganisations, a SIGKILL and an outage', {
  timeout: 600_000 + 1000 * BLOCKS,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'pq-blocks-'));
  let anvil = await startAnvil(folder);
  const { url } = anvil;
  const env = { ...process.env, RPC_URL: url, FIRST_BLOCK: '1' };
  const testnet = (...args: string[]) =>
    promisify(execFile)(process.execPath, [PQ, 'testnet', ...args], { cwd: folder, env });
  const read = (file: string): string => readFileSync(join(folder, '.pq/testnet', file), 'utf8');
  const logs = (): string[] => [1, 2, 3, 4].map((node) => read(`node-${node}.log`));
  t.after(async () => {
    await Promise.all([testnet('stop'), anvil.stop()]);
    if (!t.passed) for (const log of logs()) console.error(log.slice(-2000));
    rmSync(folder, { recursive: true });
  });
  await testnet('init', '--max-record-bytes', '100000');
  await testnet(
    'start',
    '--timeout-phase',
    '1s',
    '--plugin',
    join(import.meta.dirname, 'follow.ts'),
    '--rules',
    join(import.meta.dirname, 'screening.yaml'),
  );
  const reach = () =>
    connect(`http://127.0.0.1:${JSON.parse(read('testnet.json')).apiPorts[3]}`, {
      genesis: JSON.parse(read('genesis.json')),
    });
  let network = await reach();
  for (const account of [USER, LISTED]) await rpc(url, 'anvil_setBalance', account, `0x${'f'.repeat(20)}`);

  const expected = new Map<string, string[]>();
  const hashAt = async (number: string) =>
    (await rpc<{ hash: string }>(url, 'eth_getBlockByNumber', number, false)).hash;
  const height = async () => Number(await rpc(url, 'eth_blockNumber'));

  async function mine(transaction: object | undefined, ...decisions: string[]): Promise<void> {
    if (transaction) await rpc(url, 'eth_sendTransaction', { from: USER, to: TOKEN, gas: '0x100000', ...transaction });
    await rpc(url, 'evm_mine');
    expected.set(await hashAt('latest'), decisions);
  }

  async function mineUpTo(share: number): Promise<void> {
    for (let i = await height(); i < share * BLOCKS; i++) {
      if (i % 7 === 3) await mine(PLANTED[i % PLANTED.length], 'REJECTED');
      else await mine(HARMLESS[i % HARMLESS.length], 'APPROVED');
    }
  }

  async function until(holds: () => unknown): Promise<void> {
    while (!(await holds())) {
      assert.doesNotMatch(logs().join(), /PLUGIN_STOPPED/);
      await delay(200, null, { signal: t.signal });
    }
  }

  async function caughtUp(): Promise<void> {
    const key = await hashAt('latest');
    await until(async () => (await network.get({ kind: 'block', key }).catch(() => undefined))?.reason === 'QUORUM');
  }

  async function reorganise(depth: number, planted: readonly object[]): Promise<void> {
    const fork = await rpc(url, 'evm_snapshot');
    for (let i = 0; i < depth; i++) await mine(HARMLESS[0], 'APPROVED');
    await caughtUp();
    assert.equal(await rpc(url, 'evm_revert', fork), true);
    for (const transaction of planted) await mine(transaction, 'REJECTED');
    await caughtUp();
  }

  await mineUpTo(0.2);
  await reorganise(3, PLANTED);
  await mineUpTo(0.4);
  await reorganise(5, PLANTED.slice(0, 2));

  // Another member takes the turn.
  await mineUpTo(0.6);
  await testnet('kill', '1');
  await mineUpTo(0.7);
  await caughtUp();
  await testnet('start');

  await anvil.stop();
  await until(() => logs().join().includes('fetch failed'));
  anvil = await startAnvil(folder, new URL(url).port);
  await mineUpTo(0.9);
  await caughtUp();

  // Without their stored places, the members would skip the blocks that are mined meanwhile.
  await testnet('stop');
  env.FIRST_BLOCK = '';
  await mineUpTo(1);
  await mine({ input: `0x${'00'.repeat(60_000)}` });
  await mine(undefined, 'APPROVED');
  await mine(PLANTED[0], 'REJECTED');
  for (const _ of FORGERIES.slice(1)) await mine(HARMLESS[0], 'APPROVED');
  await testnet('start');
  network = await reach();
  // A client is quicker than the members, and changes the last blocks.
  const forgeries: string[] = [];
  for (const [i, key] of [...expected.keys()].slice(-FORGERIES.length).entries()) {
    const data = { ...(await rpc<object>(url, 'eth_getBlockByHash', key, true)), ...FORGERIES[i] };
    const outcome = await network.propose({ kind: 'block', key, data }).catch((error) => {
      assert.equal(error.code, 'KEY_TAKEN');
    });
    assert.notEqual(outcome?.act, 'YES');
    if (outcome) forgeries.push(outcome.id);
  }
  await mine(undefined, 'APPROVED');
  await caughtUp();
  assert.match(logs().join(), /is skipped. RECORD_/);

  const rows = await Array.fromAsync(network.list({ kind: 'block', after: '0' }));
  const judged = Map.groupBy(
    rows.filter(({ id, decision }) => decision !== 'EXPIRED' && !forgeries.includes(id)),
    ({ key }) => key,
  );
  for (let number = await height(); number > 0; number--) {
    const hash = await hashAt(`0x${number.toString(16)}`);
    const decisions = new Set(judged.get(hash)?.map(({ decision }) => decision));
    // The killed member sends its last proposal again after its restart. Another member's proposal may have won by then.
    decisions.delete('CONFLICT');
    assert.deepEqual([...decisions], expected.get(hash), `block ${number}`);
  }
  // Two members may propose the same block while the turn changes.
  const repeated = [...judged.values()].filter(({ length }) => length > 1).length;
  assert.ok(repeated < PLANTED.length);
  t.diagnostic(`${await height()} blocks in the chain, ${judged.size} decided, ${repeated} of them repeatedly`);
});
