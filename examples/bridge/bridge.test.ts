/** Each test has its own contracts and four real validators, on two anvil chains. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { inspect, promisify } from 'node:util';
import { createGenesis, type JsonRecord, type Outcome, validatorEntry } from 'photon-quasar';
import { openVerifier } from 'photon-quasar/verify';
import { type Address, createPublicClient, type Hash, http, parseEther, toHex } from 'viem';
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts';
import { type Deposit, type Route, recordOf } from './deposit.ts';
import { CONFIRMATIONS, guardAgent, MAX_HEAD_AGE_MS, WINDOW_LIMIT } from './guard.ts';
import { type BridgeOptions, type LocalBridge, startBridge } from './local-bridge.ts';
import { startChain } from './local-chain.ts';
import { confirmedRecord, decide, releaseArguments } from './relayer.ts';
import { type Member, signRelease, typedRelease } from './signer.ts';

const ETHER = parseEther('1');
/** The order of secp256k1. */
const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const [MAX_ATTEMPTS, RETRY_MS] = [40, 500];

const [source, target] = await Promise.all([startChain(1001), startChain(1002)]);
after(() => Promise.all([source.stop(), target.stop()]));

const newAddress = (): Address => toHex(randomBytes(20));
const newHash = (): Hash => toHex(randomBytes(32));
const balanceOf = (address: Address): Promise<bigint> => target.client.getBalance({ address });
const mine = (blocks: number): Promise<void> => source.client.mine({ blocks });
const signAll = (members: readonly Member[], answer: object) =>
  Promise.all(members.map((member) => signRelease(member, answer)));

async function bridgeFor(t: TestContext, options?: BridgeOptions): Promise<LocalBridge> {
  const bridge = await startBridge(source, target, options);
  t.after(() => bridge.network.stop());
  return bridge;
}

async function confirmedDeposit(bridge: LocalBridge, amount = ETHER): Promise<Deposit> {
  const deposit = await bridge.deposit(newAddress(), amount);
  await mine(CONFIRMATIONS);
  return deposit;
}

async function answerOn(bridge: LocalBridge, deposit: Deposit): Promise<Outcome> {
  return decide(bridge.network, await bridge.recordNow(deposit));
}

/** The whole way of a deposit, with the signatures of the first three members. */
async function assertPaid(bridge: LocalBridge, deposit: Deposit): Promise<void> {
  const answer = await answerOn(bridge, deposit);
  assert.equal(answer.act, 'YES');
  await bridge.pay(releaseArguments(await signAll(bridge.members.slice(0, 3), answer)));
  assert.equal(await balanceOf(deposit.recipient), deposit.amount);
}

/** The network rejects the record, and a member does not sign for it. */
async function assertRejected({ network, members }: LocalBridge, record: JsonRecord): Promise<void> {
  const { id, decision } = await network.propose(record, { reconsider: true });
  assert.equal(decision, 'REJECTED', JSON.stringify(record));
  const answer = await network.get(id, { proof: true, votes: true });
  await assert.rejects(signRelease(members[0]!, answer), { code: 'BRIDGE_NOT_APPROVED' });
}

test('an honest transfer pays the exact amount, also above 2^53 wei', async (t) => {
  const bridge = await bridgeFor(t);
  await assertPaid(bridge, await confirmedDeposit(bridge, 12_345_678_901_234_567_891n));
  await assert.rejects(bridge.deposit(newAddress(), WINDOW_LIMIT + 1n), /BadDeposit/);
});

test('an invented deposit is rejected, and so is a deposit in another vault', async (t) => {
  const bridge = await bridgeFor(t);
  const invented = { transaction: newHash(), logIndex: 0, recipient: newAddress(), amount: ETHER };
  await assertRejected(bridge, await bridge.recordNow(invented));
  await assertRejected(bridge, await bridge.recordNow(await confirmedDeposit(await bridgeFor(t))));
});

test('false records under the key of a real deposit are rejected, and do not block it', async (t) => {
  const bridge = await bridgeFor(t);
  const deposit = await confirmedDeposit(bridge);
  const record = await bridge.recordNow(deposit);
  const lies = [
    { recipient: newAddress() },
    { amount: String(ETHER - 1n) },
    { amount: 1e9 },
    { gwei: 1 },
    { route: String(record.data.route).toUpperCase() },
    { head: 'latest' },
    { note: 'another field' },
  ];
  await Promise.all(lies.map((lie) => assertRejected(bridge, { ...record, data: { ...record.data, ...lie } })));
  await assertPaid(bridge, deposit);
});

test('a deposit that is proposed too early is rejected, and paid after its confirmations', async (t) => {
  const bridge = await bridgeFor(t);
  const deposit = await bridge.deposit(newAddress(), ETHER);
  await mine(CONFIRMATIONS - 1);
  await assertRejected(bridge, await bridge.recordNow(deposit));
  await mine(1);
  await assertPaid(bridge, deposit);
});

test('relayers wait for the confirmations, and their four proposals of a deposit count once', async (t) => {
  const bridge = await bridgeFor(t);
  const deposit = await bridge.deposit(newAddress(), (WINDOW_LIMIT * 6n) / 10n);
  const records = [];
  for (let blocks = 0; blocks < CONFIRMATIONS + 4; blocks++) {
    records.push(await confirmedRecord(source.client, bridge.route, deposit));
    await mine(1);
  }
  assert.deepEqual(records.splice(0, CONFIRMATIONS), new Array(CONFIRMATIONS).fill(undefined));
  const answers = await Promise.all(records.map((record, i) => decide(bridge.network.node(i), record!)));
  assert.ok(answers.some(({ act }) => act === 'YES'));
  await assertPaid(bridge, await confirmedDeposit(bridge, (WINDOW_LIMIT * 4n) / 10n));
});

test('a deposit with all its confirmations is paid only when the chain has finalized it', async (t) => {
  const slow = await startChain(source.id, [], 8);
  t.after(slow.stop);
  const bridge = await startBridge(slow, target);
  t.after(() => bridge.network.stop());
  const deposit = await bridge.deposit(newAddress(), ETHER);
  await slow.client.mine({ blocks: 15 });
  assert.equal(await confirmedRecord(slow.client, bridge.route, deposit), undefined);
  assert.equal((await answerOn(bridge, deposit)).reason, 'SPLIT');
  await slow.client.mine({ blocks: 1 });
  assert.ok(await confirmedRecord(slow.client, bridge.route, deposit));
  await assertPaid(bridge, deposit);
});

test("an error does not show the key in the chain node's URL", async (t) => {
  const server = createServer(({ url }, response) => response.writeHead(429).end(`Too many calls of ${url}`));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const route = { sourceChainId: source.id, vault: newAddress(), targetChainId: target.id, payout: newAddress() };
  const deposit = { transaction: newHash(), logIndex: 0, recipient: newAddress(), amount: ETHER };
  const record = recordOf(route, deposit, { number: 1n, hash: newHash() });
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const url of [`http://${host}/v2/SECRET`, `http://${host}/?key=SECRET`, `${host}/SECRET`]) {
    const told = JSON.stringify(await guardAgent(route, url).explain(record));
    assert.match(told, /HTTP request failed/);
    assert.doesNotMatch(told, /SECRET/);
    const chain = createPublicClient({ transport: http(url, { retryCount: 0 }) });
    const thrown = inspect(await confirmedRecord(chain, route, deposit).catch((error: unknown) => error));
    assert.match(thrown, /HTTP request failed/);
    assert.doesNotMatch(thrown, /SECRET/);
  }
});

test('the transfer prints what the page shows', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [join(import.meta.dirname, 'transfer.ts')]);
  assert.ok(readFileSync(join(import.meta.dirname, 'README.md'), 'utf8').includes(`--silent\n${stdout}\`\`\``), stdout);
});

test('a replay pays nothing: not with the same signatures, a new head, or another spelling of the key', async (t) => {
  const bridge = await bridgeFor(t);
  const deposit = await confirmedDeposit(bridge);
  await assertPaid(bridge, deposit);
  const first = await answerOn(bridge, deposit);
  await mine(1);
  const again = await answerOn(bridge, deposit);
  assert.equal(again.id, first.id);
  for (const signers of [bridge.members.slice(0, 3), bridge.members.slice(1)])
    await assert.rejects(bridge.pay(releaseArguments(await signAll(signers, again))), /AlreadyPaid/);

  const { key, ...keyless } = await bridge.recordNow(deposit);
  const { transaction } = deposit;
  const keys = [`0x${key.slice(2).toUpperCase()}`, key.slice(2), `${transaction}:00`, `${transaction}:1`];
  const copies = [keyless, ...keys.map((other) => ({ ...keyless, key: other }))];
  await Promise.all(copies.map((copy) => assertRejected(bridge, copy)));
  assert.equal(await balanceOf(deposit.recipient), ETHER);
});

test('a deposit that a reorganisation removes is not approved, with a head of either branch', async (t) => {
  const bridge = await bridgeFor(t);
  const fork = await source.client.snapshot();
  const deposit = await confirmedDeposit(bridge);
  const ofOldBranch = await bridge.recordNow(deposit);
  await source.client.revert({ id: fork });
  await mine(CONFIRMATIONS + 2);
  assert.equal((await decide(bridge.network, ofOldBranch)).reason, 'SPLIT');
  await assertRejected(bridge, await bridge.recordNow(deposit));
});

test('a drain stops at the limit, whatever the recipients', async (t) => {
  const bridge = await bridgeFor(t);
  for (let i = 0; i < 4; i++) await assertPaid(bridge, await confirmedDeposit(bridge, WINDOW_LIMIT / 4n));
  const record = await bridge.recordNow(await confirmedDeposit(bridge, 1n));
  await assertRejected(bridge, record);
  await assertRejected(bridge, { ...record, data: { ...record.data, gwei_sum: 0 } });
});

test('an invented negative amount makes no room for a drain', async (t) => {
  const bridge = await bridgeFor(t);
  await assertPaid(bridge, await confirmedDeposit(bridge, WINDOW_LIMIT));
  const record = await bridge.recordNow(await confirmedDeposit(bridge));
  const negative = { ...record, data: { ...record.data, gwei: -1e15 } };
  await assert.rejects(bridge.network.propose(negative), { code: 'RECORD_SCHEMA' });
  await assertRejected(bridge, record);
});

test('a record with an old head is rejected, so it cannot wait for an empty window', async (t) => {
  const timestamp = Math.floor((Date.now() - 2 * MAX_HEAD_AGE_MS) / 1000);
  const past = await startChain(source.id, ['--timestamp', String(timestamp)]);
  t.after(past.stop);
  const bridge = await startBridge(past, target);
  t.after(() => bridge.network.stop());
  const deposit = await bridge.deposit(newAddress(), ETHER);
  await past.client.mine({ blocks: CONFIRMATIONS });
  await assertRejected(bridge, await bridge.recordNow(deposit));
  await past.client.setNextBlockTimestamp({ timestamp: BigInt(Math.floor(Date.now() / 1000)) });
  await past.client.mine({ blocks: 1 });
  await assertPaid(bridge, deposit);
});

test('an invented deposit above the limit pauses the bridge', async (t) => {
  const bridge = await bridgeFor(t);
  const deposit = await confirmedDeposit(bridge);
  await assertRejected(bridge, await bridge.recordNow({ ...deposit, amount: WINDOW_LIMIT }));
  await assertRejected(bridge, await bridge.recordNow(deposit));
});

test('a paused bridge pays again when the window has passed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'pq-bridge-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const short = join(folder, 'windows.json');
  writeFileSync(short, readFileSync(new URL('windows.json', import.meta.url), 'utf8').replaceAll('"1h"', '"2s"'));
  const bridge = await bridgeFor(t, { windows: [short] });
  const deposit = await confirmedDeposit(bridge);
  await assertRejected(bridge, await bridge.recordNow({ ...deposit, amount: WINDOW_LIMIT }));
  for (let i = 0; i < MAX_ATTEMPTS && (await answerOn(bridge, deposit)).act !== 'YES'; i++) {
    await delay(RETRY_MS);
    await mine(1);
  }
  await assertPaid(bridge, deposit);
});

test('three members pay a deposit while the fourth is down', async (t) => {
  const bridge = await bridgeFor(t);
  await bridge.network.stop(3);
  await assertPaid(bridge, await confirmedDeposit(bridge));
});

test('a chain node that is down or behind does not help to approve', async (t) => {
  const down = await startChain(source.id);
  await down.stop();
  const behind = await startChain(source.id, ['--fork-url', source.url, '--no-storage-caching']);
  t.after(behind.stop);
  for (const faulty of [down.url, behind.url]) {
    const codes: string[] = [];
    // Two members approve, so the deposit would pass if a faulty node gave one more approval.
    const bridge = await bridgeFor(t, { chainNodes: [faulty, faulty], log: ({ code }) => void codes.push(code) });
    const answer = await answerOn(bridge, await confirmedDeposit(bridge));
    assert.deepEqual([answer.decision, answer.reason], ['EXPIRED', 'SPLIT']);
    await assert.rejects(signRelease(bridge.members[2]!, answer), { code: 'BRIDGE_NOT_APPROVED' });
    assert.equal(codes.includes('MODEL_PROBLEM'), faulty === down.url);
  }
  const bridge = await bridgeFor(t, { chainNodes: [behind.url] });
  await assertPaid(bridge, await confirmedDeposit(bridge));
});

test('a member signs only for the proved record, of its own network and route', async (t) => {
  const bridge = await bridgeFor(t);
  const member = bridge.members[0]!;
  const deposit = await confirmedDeposit(bridge);
  const answer = await answerOn(bridge, deposit);
  const stolen = await bridge.recordNow({ ...deposit, recipient: newAddress() });
  await assert.rejects(signRelease(member, { ...answer, record: stolen }), { code: 'PROOF_MISMATCH' });
  await assert.rejects(signRelease(member, { ...answer, proof: undefined }), { code: 'PROOF_NONE' });
  await assert.rejects(signRelease(member, { ...answer, record: undefined }), { code: 'BRIDGE_OTHER_RECORD' });
  const route = { ...member.route, payout: newAddress() };
  await assert.rejects(signRelease({ ...member, route }, answer), { code: 'BRIDGE_OTHER_RECORD' });
  const validators = ['a', 'b', 'c', 'd'].map((name) =>
    validatorEntry(randomBytes(32), { name, endpoint: `${name}.example:5001` }),
  );
  const verifier = await openVerifier(createGenesis({ chainName: 'other', validators }));
  await assert.rejects(signRelease({ ...member, verifier }, answer), { code: /^CERTIFICATE_/ });
});

test('the contract wants three different members, each with its canonical signature on this release', async (t) => {
  const bridge = await bridgeFor(t);
  const [alice, bob, carol] = bridge.members as [Member, Member, Member];
  const stranger = { ...carol, account: privateKeyToAccount(generatePrivateKey()) };
  const answer = await answerOn(bridge, await confirmedDeposit(bridge));
  const signedBy = async (...members: Member[]) => releaseArguments(await signAll(members, answer));
  await assert.rejects(bridge.pay(await signedBy(alice, bob)), /TooFewSignatures/);
  await assert.rejects(bridge.pay(await signedBy(alice, bob, bob)), /SignersNotAscending/);
  await assert.rejects(bridge.pay(await signedBy(alice, bob, stranger)), /NotAMember/);

  const [id, recipient, amount, signatures] = await signedBy(alice, bob, carol);
  const twins = signatures.map(({ v, r, s }) => ({ v: 55 - v, r, s: toHex(CURVE_ORDER - BigInt(s), { size: 32 }) }));
  await assert.rejects(bridge.pay([id, recipient, amount, twins]), /MalleableSignature/);
  await assert.rejects(bridge.pay([newHash(), recipient, amount, signatures]), /NotAMember/);
  await assert.rejects(bridge.pay([id, newAddress(), amount, signatures]), /NotAMember/);
  await assert.rejects(bridge.pay([id, recipient, amount + 1n, signatures]), /NotAMember/);
  assert.equal((await bridge.pay([id, recipient, amount, signatures])).status, 'success');
});

test('signatures for another chain or contract are worthless', async (t) => {
  const bridge = await bridgeFor(t);
  const release = { depositId: newHash(), recipient: newAddress(), amount: ETHER };
  const signedFor = async (change: Partial<Route>) => {
    const message = typedRelease({ ...bridge.route, ...change }, release);
    const signed = bridge.members.map(async ({ account }) => ({
      release,
      signer: account.address,
      signature: await account.signTypedData(message),
    }));
    return releaseArguments(await Promise.all(signed));
  };
  for (const change of [{ sourceChainId: 1 }, { targetChainId: 1 }, { vault: newAddress() }, { payout: newAddress() }])
    await assert.rejects(bridge.pay(await signedFor(change)), /NotAMember/);
  assert.equal((await bridge.pay(await signedFor({}))).status, 'success');
});
