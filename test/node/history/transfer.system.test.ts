import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { reach } from '../../../src/cli/reach.ts';
import { connectQzmq } from '../../../src/client.ts';
import { identityFromSeed } from '../../../src/crypto/identity.ts';
import { withConsensus } from '../../../src/home/new-genesis.ts';
import { Agent, createGenesis, initHome, openVerifier, startNode, validatorEntry } from '../../../src/index.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { addClient } from '../../../src/node/access/clients-file.ts';
import { checkStore } from '../../../src/node/check/check-store.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import { consentDigest, UPGRADE_CONTEXT } from '../../../src/protocol/committee/upgrade.ts';
import { GC_DEPTH_MS } from '../../../src/protocol/constants.ts';
import { devnetGenesis, devnetSeed } from '../../../src/validator/devnet.ts';
import { call } from '../../api/calls.ts';
import { makeUpgrade } from '../../support/upgrades.ts';
import { temporaryDirectory } from '../temporary.ts';
import { seedOf } from '../test-validator.ts';

const POLL = { timeout: 60_000 };
const kernels = loadKernels();

/** Real validators that approve everything, and keep hardly any history. */
function forgetful(genesis, seedAt) {
  const folder = temporaryDirectory();
  const [nodes, logs] = [[], []];
  const homeOf = (i: number) => join(folder, `${i}`);
  const start = async (i: number, peers, more = {}) => {
    if (logs[i] === undefined) await initHome(homeOf(i), { genesis, seed: seedAt(i), joining: true });
    logs[i] = [];
    const agent = new Agent();
    agent.addModule('approve', { verdict: 'approve', weight: 1 }, ['order', 'protocol/upgrade']);
    const settings = { retain: 10, snapshotEvery: 20, joining: true, peers: peers.map((j) => nodes[j].address) };
    const node = await startNode({
      home: homeOf(i),
      seed: seedAt(i),
      agent,
      log: (line) => logs[i].push(line),
      ...settings,
      ...more,
    });
    onTestFinished(() => node.stop());
    nodes[i] = node;
    return node;
  };
  const said = (i: number, code: string) => logs[i].findLast((line) => line.code === code);
  const order = (i: number, key = crypto.randomUUID()) => nodes[i].propose({ kind: 'order', key, data: { amount: 1 } });
  return { folder, nodes, homeOf, start, said, order };
}

test('a validator that was away for longer than anybody keeps history fetches a snapshot, proves old decisions, votes, and restarts', async () => {
  const genesis = withConsensus(devnetGenesis(4), 3);
  const { nodes, homeOf, start, said, order } = forgetful(genesis, devnetSeed);
  for (const i of [0, 1, 2, 3]) await start(i, i === 0 ? [] : [0]);
  await Promise.all(nodes.map((node) => node.ready()));
  const first = await order(3, 'first');
  await nodes[3].stop();
  const missed = await order(0);
  const oldest = () => Math.min(...[0, 1, 2].map((i) => said(i, 'PRUNED')?.data.first ?? 0));
  // The blocks of two seconds and of 60 rounds before the oldest commit stay too, and a round has up to four commits.
  let last = missed;
  for (const untilMs = Date.now() + 1.5 * GC_DEPTH_MS; Date.now() < untilMs;) last = await order(0);
  while (oldest() < last.commit + 4 * 70) await order(0);

  await start(3, [0]);
  await expect.poll(() => said(3, 'SNAPSHOT_INSTALLED'), POLL).toBeDefined();
  await nodes[3].ready();
  const verifier = await openVerifier(genesis);
  for (const node of nodes) {
    for (const { id, commit } of [first, missed]) {
      const proved = async () => verifier.verifyAnswer(await node.get(id, { proof: true }), { id });
      await expect.poll(proved, POLL).toMatchObject({ accepted: true, commit: { index: commit } });
    }
  }
  // Without validator 2, no decision is made unless validator 3 votes.
  await nodes[2].stop();
  await expect.poll(() => order(3), POLL).toMatchObject({ accepted: true });
  await expect(nodes[3].propose({ kind: 'order', key: 'first', data: {} })).rejects.toMatchObject({
    code: 'KEY_TAKEN',
  });

  await nodes[3].stop();
  expect(await checkStore({ home: homeOf(3), genesis })).toMatchObject({ ok: true, findings: [] });
  await (await start(3, [0])).ready();
  expect(await order(3)).toMatchObject({ accepted: true });
});

test('a newcomer joins with a file of epochs and a checkpoint after the only key of genesis was replaced', async () => {
  const genesis = createGenesis({
    consensus: 3,
    chainName: 'keys',
    validators: [validatorEntry(seedOf(0), { name: 'first' })],
  });
  const { folder, nodes, homeOf, start, said, order } = forgetful(genesis, seedOf);
  const first = await start(0, []);
  const tokenAt = (i: number) => addClient(homeOf(i), 'operator', ['propose', 'read']);
  const client = await connectQzmq(first.address, genesis, { token: tokenAt(0) });
  onTestFinished(() => client.close());
  const change = async (list: 'rotations' | 'joins', epoch: number, i: number, what) => {
    const { signing, ed25519, gate } = identityFromSeed(seedOf(i));
    const place = { ...what, publicKey: signing.publicKey, ed25519Key: ed25519.publicKey, gateKey: gate.publicKey };
    const committee = { chainId: committeeOf(kernels, genesis).chainId, epoch };
    const consent = await signing.sign(consentDigest(kernels, committee, place), UPGRADE_CONTEXT);
    return makeUpgrade(kernels, committee, { [list]: [{ ...place, consent }] }, { expiryMs: Date.now() + 25_000 })
      .bytes;
  };
  const kept = await order(0, 'kept');
  await client.submit([await change('rotations', 0, 1, { author: 0 })])[0].certified;
  await (await start(1, [0], { api: 0, openApi: true })).ready();
  const apiTokenFile = join(folder, 'operator.token');
  writeFileSync(apiTokenFile, tokenAt(1));
  const epochs = join(folder, 'epochs.bin');
  writeFileSync(epochs, await client.epochs(0));
  await first.stop();
  const checkpoint = join(folder, 'checkpoint.json');
  const made = async () => (await call({ url: nodes[1].api }, 'Checkpoint', {})).json.checkpoint;
  const trusted = await vi.waitUntil(made, POLL);
  writeFileSync(checkpoint, JSON.stringify(trusted));
  const later = await reach({
    endpoint: nodes[1].address,
    genesis: join(homeOf(1), 'genesis.json'),
    epochs,
    apiTokenFile,
  });
  onTestFinished(() => later.client.close());
  await later.client.submit([await change('joins', 1, 2, { name: 'second', stake: 1 })])[0].certified;

  const damaged = join(folder, 'damaged.bin');
  writeFileSync(damaged, readFileSync(epochs).with(1000, readFileSync(epochs)[1000] ^ 1));
  for (const file of [damaged, join(folder, 'missing'), folder]) {
    await expect(start(2, [1], { epochs: file })).rejects.toMatchObject({ code: 'CONFIG_EPOCHS' });
  }
  await (await start(2, [1], { epochs, checkpoint })).ready();
  expect(said(2, 'SNAPSHOT_INSTALLED')).toBeDefined();
  // Each of the two members is needed for a quorum now.
  await expect.poll(() => order(2), POLL).toMatchObject({ accepted: true });
  expect(await order(2, 'kept')).toMatchObject({ id: kept.id, accepted: true });
  const verifier = await openVerifier(genesis, { checkpoint: trusted });
  await verifier.follow(await later.client.epochs(0));
  const { proof } = await nodes[2].get(kept.id, { checkpoint: trusted.range });
  expect(await verifier.verifyProof(proof, kept.id)).toMatchObject({ checkpoint: { covers: true } });
});
