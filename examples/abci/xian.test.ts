/** Four members run Xian. XIAN_PYTHON names the Python that install-xian.sh has made. Each test continues the previous one. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent, type Outcome, Replica, SimpleModel } from 'photon-quasar';
import { startTestNetwork, type TestNetwork } from 'photon-quasar/testing';
import { AbciApplication, dataOf, type FieldReader } from './adapter.ts';
import { AbciSocket } from './socket.ts';

const PYTHON = process.env.XIAN_PYTHON ?? assert.fail('Set XIAN_PYTHON, as README.md shows.');
const CHAIN = 'tokens';
const WAIT = { timeout: 180_000 };

const folder = mkdtempSync(join(tmpdir(), 'pq-xian-'));
const { publicKey, privateKey } = generateKeyPairSync('ed25519');
const sender = publicKey.export({ type: 'spki', format: 'der' }).subarray(-32).toString('hex');
const genesis = execFileSync(PYTHON, [join(import.meta.dirname, 'xian-genesis.py'), CHAIN, sender], {
  env: { HOME: folder },
});
const fieldsOf: FieldReader = (tx) => JSON.parse(Buffer.from(tx.toString(), 'hex').toString()).payload.kwargs;

/** Xian takes JSON with sorted names, in hex. */
function transfer(nonce: number, amount: number): Buffer {
  const call = { contract: 'currency', function: 'transfer', kwargs: { amount, to: 'shop' } };
  const payload = { chain_id: CHAIN, chi_supplied: 1000, ...call, nonce, sender };
  const signature = sign(null, Buffer.from(JSON.stringify(payload)), privateKey).toString('hex');
  return Buffer.from(Buffer.from(JSON.stringify({ metadata: { signature }, payload })).toString('hex'));
}

const copies: ChildProcess[] = [];

async function startXian(index: number): Promise<AbciSocket> {
  const home = join(folder, `${index}`);
  const config = join(home, '.cometbft/config');
  const path = join(home, 'abci.sock');
  const log = join(home, 'log');
  mkdirSync(config, { recursive: true });
  writeFileSync(join(config, 'genesis.json'), genesis);
  writeFileSync(join(config, 'config.toml'), `proxy_app = "unix://${path}"\n`);
  writeFileSync(join(config, 'xian.toml'), 'metrics_enabled = false\ntx_fee_mode = "free_metered"\n');
  const copy = spawn(PYTHON, ['-m', 'xian.xian_abci'], {
    env: { HOME: home },
    stdio: ['ignore', 'ignore', openSync(log, 'w')],
  });
  copies[index] = copy;
  for (; copy.exitCode === null && copy.signalCode === null; await delay(100)) {
    const socket = new AbciSocket({ path });
    if (await socket.call('info', {}).catch(() => socket.close())) return socket;
  }
  assert.fail(readFileSync(log, 'utf8'));
}

async function kill(copy: ChildProcess): Promise<void> {
  if (copy.kill('SIGKILL')) await once(copy, 'exit');
}

async function newMember(index: number) {
  const results = new Map<string, number | 'DROPPED'>();
  const application = new AbciApplication({
    socket: await startXian(index),
    genesis: { chainId: CHAIN, timeMs: 1_700_000_000_000 },
    proposerAddress: Buffer.alloc(20, 1),
    fieldsOf,
    onResult: (id, result) => results.set(id, result === 'DROPPED' ? result : result.code),
  });
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: 'tx', input: ['log1p(fields.amount)'], weights: [2], bias: -15 }));
  agent.addModule('fields', application.module, ['tx']);
  return { agent, application, results, replica: new Replica({ agent, kind: 'tx', application }) };
}

let members: Awaited<ReturnType<typeof newMember>>[];
let network: TestNetwork;
const ended: Promise<unknown>[] = [];

function run(index: number): void {
  ended[index] = members[index]!.replica.run(network.node(index)).catch(String);
}

async function restart(index: number): Promise<void> {
  members[index] = await newMember(index);
  await network.restart(index);
  run(index);
}

const send = (tx: Buffer, forged = {}): Promise<Outcome> =>
  network.propose({ kind: 'tx', data: { ...dataOf(tx, fieldsOf), ...forged } });

async function assertAgreement(outcome: Outcome, balance: string): Promise<void> {
  const states = await Promise.all(members.map(({ replica }) => replica.executed(outcome, WAIT)));
  for (const [index, { application }] of members.entries()) {
    assert.match(states[index]!.hash, /^[0-9a-f]{64}$/);
    assert.equal(states[index]!.hash, states[0]!.hash);
    assert.equal(Buffer.from((await application.query('/get/currency.balances:shop')).value).toString(), balance);
  }
}

before(async () => {
  members = await Promise.all([0, 1, 2, 3].map(newMember));
  network = await startTestNetwork({ consensus: 3, openMs: 10_000, agent: (index) => members[index]!.agent });
}, WAIT);
after(async () => {
  await network?.stop();
  await Promise.all(copies.map(kill));
  rmSync(folder, { recursive: true });
});

test('of one block, Xian executes two transfers, drops a used nonce and refuses an overdraft', WAIT, async () => {
  const outcomes = [];
  for (const tx of [transfer(0, 60), transfer(0, 5), transfer(1, 60), transfer(2, 10)]) outcomes.push(await send(tx));
  for (const index of members.keys()) run(index);
  await assertAgreement(outcomes.at(-1)!, '70');
  for (const { results } of members)
    assert.deepEqual(
      outcomes.map(({ id }) => results.get(id)),
      [0, 'DROPPED', 1, 0],
    );
});

test('the agents reject a large transfer, also if its fields say that it is small', WAIT, async () => {
  assert.equal((await send(transfer(3, 90_000))).decision, 'REJECTED');
  assert.equal((await send(transfer(3, 90_000), { fields: { amount: 1, to: 'shop' } })).decision, 'REJECTED');
  assert.equal((await send(transfer(3, 1), { tx: 'no transaction' })).decision, 'REJECTED');
});

test('a killed copy stops its replica, and resumes from its height', WAIT, async () => {
  await kill(copies[3]!);
  const missed = await send(transfer(3, 1));
  assert.match(String(await ended[3]), /socket of the application has failed/);
  await restart(3);
  await assertAgreement(missed, '71');
  assert.deepEqual([...members[3]!.results.keys()], [missed.id]);
});

test('an emptied copy replays all blocks', WAIT, async () => {
  await kill(copies[2]!);
  rmSync(join(folder, '2'), { recursive: true });
  await restart(2);
  await assertAgreement(await send(transfer(4, 1)), '72');
  assert.deepEqual(members[2]!.results, members[0]!.results);
});
