/** A thief has a copy of a validator's home from before its first start. The true validator replaces its key, and the thief starts the copy. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Client } from '../../src/client/client.ts';
import { linkTo } from '../../src/client/qzmq-link.ts';
import { connectQzmq } from '../../src/client.ts';
import { identityFromSeed } from '../../src/crypto/identity.ts';
import {
  Agent,
  type Checkpoint,
  connect,
  createGenesis,
  initHome,
  openVerifier,
  startNode,
  validatorEntry,
} from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { consentDigest, UPGRADE_CONTEXT } from '../../src/protocol/committee/upgrade.ts';
import {
  decodeArchiveProof,
  encodeArchiveProof,
  isArchiveProof,
  SEAL_CONTEXT,
  sealDigest,
} from '../../src/protocol/proofs/seal.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { Running } from '../cli/running.ts';
import { seedOf } from '../node/test-validator.ts';
import { makeUpgrade } from '../support/upgrades.ts';

const POLL = { timeout: 60_000 };
const LOAN = { kind: 'loan', key: 'loan-17', data: { amount: 5000 } };
const kernels = loadKernels();
const TOKEN = 'a-token-of-some-length';
const validators = [validatorEntry(seedOf(0), { name: 'alice' })];
const { records, learning } = devnetGenesis(1).application.state;
const genesis = createGenesis({
  consensus: 3,
  chainName: 'bank',
  validators,
  application: { name: 'modules', state: { records, learning } },
});
const folder = mkdtempSync(join(tmpdir(), 'pq-stolen-'));
const path = (name: string) => join(folder, name);
const code = (name: string) => expect.objectContaining({ code: name });
const nodes = [];

async function start(name: string, key: number, verdict: string, settings = {}) {
  const [agent, lines] = [new Agent(), []];
  agent.addModule('loans', { verdict, weight: 1 }, ['loan']);
  agent.addModule('upgrades', { verdict: 'approve', weight: 1 }, ['protocol/upgrade']);
  const log = (line) => lines.push(line);
  const node = await startNode({
    agent,
    home: path(name),
    seed: seedOf(key),
    api: { port: 0, token: TOKEN },
    openApi: true,
    joining: true,
    log,
    ...settings,
  });
  nodes.push(node);
  return Object.assign(node, { said: (wanted: string) => lines.find((line) => line.code === wanted) });
}

/** Starts the new key in an empty home, with the checkpoint. */
async function newcomer(name: string, peer, settings = {}) {
  await initHome(path(name), { genesis, seed: seedOf(1), joining: true });
  return start(name, 1, 'reject', { peers: [peer.address], checkpoint: path('checkpoint.json'), ...settings });
}

/** Ends epoch 0 with a change that brings the new key in. Returns the chain of epochs. */
async function endEpoch(node, list: 'rotations' | 'joins', where, more = {}) {
  const { signing, ed25519, gate } = identityFromSeed(seedOf(1));
  const place = { ...where, publicKey: signing.publicKey, ed25519Key: ed25519.publicKey, gateKey: gate.publicKey };
  const committee = committeeOf(kernels, genesis);
  const consent = await signing.sign(consentDigest(kernels, committee, place), UPGRADE_CONTEXT);
  const changes = { [list]: [{ ...place, consent }], ...more };
  const client = await connectQzmq(node.address, genesis, { token: TOKEN });
  await client.submit([makeUpgrade(kernels, committee, changes, { expiryMs: Date.now() + 25_000 }).bytes])[0].certified;
  await vi.waitUntil(async () => (await client.status()).epoch === 1, POLL);
  return client.epochs(0).finally(() => client.close());
}

async function pq(...args: string[]) {
  const running = new Running(args, folder);
  return { exit: await running.code(), output: running.output };
}

const loan = (node) => node.propose({ kind: 'loan', data: { amount: 1 } });
const proofOf = async (node, id: string, options = {}) => (await node.get(id, { proof: true, ...options })).proof;
const sealedAt = (node) => vi.waitUntil(async () => isArchiveProof(await proofOf(node, id, { sealed: true })), POLL);

let alice: Awaited<ReturnType<typeof start>>;
let copy: typeof alice;
let id: string;
let chain: Uint8Array;
let checkpoint: Checkpoint;
let written: Awaited<ReturnType<typeof pq>>;
let forged: Record<string, Uint8Array>;

beforeAll(async () => {
  await initHome(path('alice'), { genesis, seed: seedOf(0) });
  cpSync(path('alice'), path('copy'), { recursive: true });
  const old = await start('alice', 0, 'reject');
  copy = await start('copy', 0, 'approve');
  const same = { salt: new Uint8Array(16), expiryMs: Date.now() + 25_000 };
  const [rejected, approved] = await Promise.all([old.propose(LOAN, same), copy.propose(LOAN, same)]);
  expect([rejected.decision, approved.decision, approved.id]).toEqual(['REJECTED', 'APPROVED', rejected.id]);
  id = rejected.id;
  // The certificate of the copy's decision must lie within the true epoch, however many rounds each node has made.
  const early = await proofOf(copy, id);
  const later = await loan(copy);
  while ((await loan(old)).commit <= later.commit);
  chain = await endEpoch(old, 'rotations', { author: 0 });
  await initHome(path('alice-2'), { genesis, seed: seedOf(1), joining: true });
  alice = await start('alice-2', 1, 'reject', { peers: [old.address] });
  await alice.ready();
  await old.stop();
  // The new key seals the last segment of epoch 0.
  await sealedAt(alice);
  written = await pq('checkpoint', '--api', alice.api, '--out', 'checkpoint.json');
  checkpoint = JSON.parse(readFileSync(path('checkpoint.json'), 'utf8'));

  let late = await loan(copy);
  while (late.commit <= checkpoint.epochs[0].lastCommit) late = await loan(copy);
  const client = await connectQzmq(copy.address, genesis, { token: TOKEN });
  forged = {
    early,
    late: await proofOf(copy, late.id),
    certificate: await client.certificate(late.commit),
    model: (await copy.syncSharedMemory()).proof,
  };
  await client.close();
  forged.chain = await endEpoch(copy, 'joins', { name: 'bob', stake: 1 }, { stakes: [{ author: 0, stake: 9 }] });
  await sealedAt(copy);
  // The copy has sealed this segment in its next epoch. The thief can sign it in epoch 0 too.
  const { seal, ...paths } = decodeArchiveProof(await proofOf(copy, late.id, { sealed: true }));
  const head = { ...seal.head, signingEpoch: 0 };
  const signature = await identityFromSeed(seedOf(0)).signing.sign(sealDigest(kernels, head), SEAL_CONTEXT);
  forged.sealed = encodeArchiveProof({ ...paths, seal: { head, signatures: [{ author: 0, signature }] } });
  forged.nextEpoch = await proofOf(copy, (await loan(copy)).id);
  writeFileSync(path('genesis.json'), JSON.stringify(genesis));
  for (const [name, bytes] of Object.entries({ epochs: chain, ...forged })) writeFileSync(path(`${name}.bin`), bytes);
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(folder, { recursive: true, force: true });
});

test('no kind of proof verifies after the end of its epoch, whether the chain of epochs or a checkpoint shows the end', async () => {
  const following = await openVerifier(genesis);
  await following.verifyProof(forged.late);
  await following.follow(chain);
  for (const verifier of [following, await openVerifier(genesis, { checkpoint })]) {
    await expect(verifier.verifyProof(forged.late)).rejects.toEqual(code('CERTIFICATE_OUTSIDE_EPOCH'));
    await expect(verifier.verifyCertificate(forged.certificate)).rejects.toEqual(code('CERTIFICATE_OUTSIDE_EPOCH'));
    await expect(verifier.verifyModel(forged.model)).rejects.toEqual(code('CERTIFICATE_OUTSIDE_EPOCH'));
    await expect(verifier.verifyProof(forged.sealed)).rejects.toEqual(code('PROOF_SEAL_RANGE'));
  }
});

test("a checkpoint refuses the copy's early decision and its later epoch, and accepts the true decisions", async () => {
  const verifier = await openVerifier(genesis, { checkpoint });
  await expect(verifier.follow(forged.chain)).rejects.toEqual(code('CHECKPOINT_CONFLICT'));
  await verifier.follow(chain);
  await expect(verifier.verifyProof(forged.early)).rejects.toEqual(code('PROOF_UNCOVERED'));
  await expect(verifier.verifyProof(forged.nextEpoch)).rejects.toEqual(code('CERTIFICATE_COMMITTEE'));
  expect(await verifier.verifyProof(await proofOf(alice, id, { checkpoint: checkpoint.range }), id)).toMatchObject({
    decision: { decision: 'REJECTED' },
    checkpoint: { covers: true },
  });
  const later = await verifier.verifyProof(await proofOf(alice, (await loan(alice)).id));
  expect(later).toMatchObject({ epoch: 1, checkpoint: { covers: false } });
});

test('a connection with the checkpoint passes over the copy, and fetches the covered proof by itself', async () => {
  const network = await connect([copy.api, alice.api], { genesis, checkpoint });
  const { decision, verified, proof } = await network.get(id, { proof: true });
  expect([decision, verified, proof]).toEqual([
    'REJECTED',
    true,
    await proofOf(alice, id, { checkpoint: checkpoint.range }),
  ]);
});

test('pq verify refuses both forgeries, and its advice leads to the true decision', async () => {
  expect(written).toMatchObject({ exit: 0, output: expect.stringContaining(`commits ${checkpoint.range}`) });
  const digest = /digest +((?:[0-9a-f]{4} ?){10})/.exec(written.output)[1];
  const trusted = ['--genesis', 'genesis.json', '--epochs', 'epochs.bin'];
  const pinned = ['--checkpoint', 'checkpoint.json'];
  const said = (exit: number, pattern: RegExp) => ({ exit, output: expect.stringMatching(pattern) });
  expect(await pq('verify', 'late.bin', ...trusted)).toEqual(said(1, /^REFUSED +CERTIFICATE_OUTSIDE_EPOCH/));
  expect(await pq('verify', 'early.bin', ...trusted, ...pinned)).toEqual(
    said(1, /^REFUSED +PROOF_UNCOVERED.*pq proof ID --checkpoint FILE/s),
  );
  expect(await pq('proof', id, ...pinned, '--votes', '--api', alice.api, '--out', 'true.json')).toMatchObject({
    exit: 0,
  });
  expect(await pq('verify', 'true.json', ...trusted, ...pinned, '--id', id)).toEqual(
    said(0, new RegExp(`REJECTED.*loan-17.*${digest} +covers this decision`, 's')),
  );
});

test('a validator with the checkpoint starts on the true history, and refuses the chain of epochs of the copy', async () => {
  await expect(newcomer('misled', copy, { epochs: path('chain.bin') })).rejects.toEqual(code('CONFIG_EPOCHS'));
  await expect(newcomer('mistaken', copy, { checkpoint: path('missing') })).rejects.toEqual(code('CONFIG_CHECKPOINT'));
  await alice.stop();
  alice = await start('alice-2', 1, 'reject', { checkpoint: path('checkpoint.json') });
  await alice.ready();
  expect(await loan(alice)).toMatchObject({ decision: 'REJECTED' });
});

test('a validator tells no decision before it has reached its checkpoint', async () => {
  // A thief can stop a false history before the commit that would give it away.
  writeFileSync(path('later.json'), JSON.stringify({ ...checkpoint, range: '1-1000000' }));
  await alice.stop();
  alice = await start('alice-2', 1, 'reject', { checkpoint: path('later.json') });
  const renewed = committeeOf(kernels, { ...genesis, validators: [validatorEntry(seedOf(1), { name: 'alice' })] });
  const client = await Client.connect({
    connect: linkTo(alice.address, committeeOf(kernels, genesis), [renewed], TOKEN),
  });
  onTestFinished(() => client.close());
  const bytes = Buffer.from(id, 'hex');
  const overQzmq = [() => client.decision(bytes), () => client.proof(bytes), () => client.certificate(0)];
  for (const call of [
    () => alice.get(id),
    () => alice.propose(LOAN),
    () => Array.fromAsync(alice.list()),
    ...overQzmq,
  ]) {
    await expect(call()).rejects.toMatchObject({ code: 'NODE_STARTING', message: expect.stringMatching(/checkpoint/) });
  }
});

test("a validator with the checkpoint stops when it replays the copy's commits, and does not start again", async () => {
  const node = await newcomer('replaying', copy);
  expect(await node.exited).toBe(1);
  expect(node.said('CONFIG_CHECKPOINT')).toBeDefined();
  const again = start('replaying', 1, 'reject', { checkpoint: path('checkpoint.json') });
  await expect(again).rejects.toEqual(code('CONFIG_CHECKPOINT'));
});

test("a validator with the checkpoint does not fetch the copy's snapshot", async () => {
  await copy.stop();
  copy = await start('copy', 0, 'approve', { retain: 10, snapshotEvery: 20 });
  while (copy.said('PRUNED') === undefined) await loan(copy);
  const node = await newcomer('stranded', copy);
  await expect.poll(() => node.said('SNAPSHOT_UNAVAILABLE'), POLL).toBeDefined();
  expect(node.said('SNAPSHOT_WRONG_ANSWER').data.reason).toBe('CHECKPOINT_CONFLICT');
  expect(node.said('SNAPSHOT_FETCHING')).toBeUndefined();
  expect(await node.status()).toMatchObject({ ready: false, commit: 0 });
});
