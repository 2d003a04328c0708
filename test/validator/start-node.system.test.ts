import { existsSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, createGenesis, initHome, type OwnNode, startNode, validatorEntry } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { Verifier } from '../../src/protocol/proofs/verifier.ts';
import { temporaryDirectory } from '../node/temporary.ts';

/** Approves orders of up to 100. */
function limitingAgent(): Agent {
  const agent = new Agent();
  agent.addModule('limit', ({ data }) => ({ verdict: Number(data.amount) > 100 ? 'reject' : 'approve', weight: 1 }), [
    'order',
  ]);
  return agent;
}

async function started(options: Parameters<typeof startNode>[0]): Promise<OwnNode> {
  const node = await startNode(options);
  onTestFinished(() => node.stop());
  return node;
}

const trialFolders = () => readdirSync(tmpdir()).filter((name) => name.startsWith(`pq-trial-${process.pid}-`));

test('a node that is started without an agent says how to give it one', async () => {
  for (const options of [undefined, { api: 0 }]) {
    await expect(startNode(options as never)).rejects.toMatchObject({ code: 'AGENT_MISSING' });
  }
});

test('a node whose API port is no number is refused, and no other port is opened', async () => {
  const options = { agent: limitingAgent(), api: '8101' as unknown as number };
  await expect(startNode(options)).rejects.toMatchObject({ code: 'API_PORT_NUMBER' });
});

test('a node in a version of Node.js that is too old names the version that it needs', async () => {
  const { versions } = process;
  Object.defineProperty(process, 'versions', { value: { node: '24.11.0' } });
  const started = startNode({ agent: limitingAgent() });
  Object.defineProperty(process, 'versions', { value: versions });
  await expect(started).rejects.toMatchObject({ code: 'NODE_VERSION' });
});

test('a node alone decides on records, proves it, and leaves no files', async () => {
  const agent = limitingAgent();
  await expect(agent.proposeDecision({ kind: 'order', data: {} })).rejects.toMatchObject({ code: 'AGENT_NO_NODE' });
  expect(await agent.validateProposal({ kind: 'order', data: { amount: 500 } })).toEqual({
    verdict: 'reject',
    confidence: 1,
    p: 1,
  });
  const node = await started({ agent });
  await node.ready();
  expect(trialFolders()).toHaveLength(1);
  const events = node.watch(['prism']);
  const firstEvent = events[Symbol.asyncIterator]().next();
  const approved = await agent.proposeDecision({ kind: 'order', data: { amount: 50 } });
  expect(approved).toMatchObject({ state: 'FINAL', accepted: true, decision: 'APPROVED' });
  expect(await node.propose({ kind: 'order', data: { amount: 500 } })).toMatchObject({ decision: 'REJECTED' });
  const wait = { timeout: '10s' as unknown as number };
  await expect(node.propose({ kind: 'order', data: {} }, wait)).rejects.toMatchObject({ code: 'TIMEOUT_INVALID' });
  await expect(node.submit({ kind: 'loan', data: {} })).rejects.toMatchObject({ code: 'KIND_UNJUDGED' });
  expect((await firstEvent).value).toMatchObject({ type: 'prism' });

  const { proof, votes } = await node.get(approved.id, { proof: true, votes: true });
  expect(votes).toMatchObject([{ validator: 'node-1', verdict: 'APPROVE' }]);
  const { decision } = await new Verifier(loadKernels(), node.genesis).verifyProof(proof!, approved.id);
  expect(decision.decision).toBe('APPROVED');

  const rest = (async () => {
    for await (const _ of node.watch());
  })();
  await node.stop();
  await rest;
  expect(await node.exited).toBe(0);
  expect(trialFolders()).toEqual([]);
  await expect(startNode({ agent })).rejects.toMatchObject({ code: 'AGENT_IN_USE' });
});

test('a node that is started again in its folder knows what was decided', async () => {
  const home = join(temporaryDirectory(), 'home');
  const first = await started({ agent: limitingAgent(), home });
  const { id } = await first.propose({ kind: 'order', key: 'order-1', data: { amount: 50 } });
  await first.stop();
  const second = await started({ agent: limitingAgent(), home });
  expect(await second.get(id)).toMatchObject({ state: 'FINAL', accepted: true });
  const other = second.submit({ kind: 'order', key: 'order-1', data: { amount: 51 } });
  await expect(other).rejects.toMatchObject({ code: 'KEY_TAKEN', data: { winner: id } });
});

test('a member of a real network starts from the home that initHome made, with its password', async () => {
  const home = temporaryDirectory();
  const seed = crypto.getRandomValues(new Uint8Array(32));
  const genesis = createGenesis({
    consensus: 3,
    chainName: 'orders',
    validators: [validatorEntry(seed, { name: 'alice' })],
  });
  const start = (options: object) => startNode({ agent: limitingAgent(), home, genesis, ...options });
  await expect(start({ seed })).rejects.toMatchObject({ code: 'HOME_MISSING' });
  await initHome(home, { genesis, seed, password: 'correct horse' });
  await expect(start({})).rejects.toMatchObject({ code: 'NODE_NO_KEY' });
  await expect(start({ password: 'wrong' })).rejects.toMatchObject({ code: 'KEYSTORE_PASSWORD' });
  const other = createGenesis({ ...genesis, chainName: 'other' });
  await expect(start({ seed, genesis: other })).rejects.toMatchObject({ code: 'NODE_OTHER_CHAIN' });
  const node = await started({ agent: limitingAgent(), home, password: 'correct horse' });
  expect(node.genesis).toEqual(genesis);
  expect(await node.propose({ kind: 'order', data: { amount: 50 } })).toMatchObject({ accepted: true });
});

test.each([
  ['QZMQ_BAD_ADDRESS', { listen: 'nowhere' }],
  ['QZMQ_BAD_ADDRESS', { peers: ['127.0.0.1'] }],
  ['DEVNET_LOOPBACK', { listen: '0.0.0.0:21100' }],
  ['HOME_MISSING', { genesis: {} }],
  ['HOME_MISSING', { genesis: {}, home: join(tmpdir(), 'pq-no-such-home') }],
])('%s: a start with %j fails and leaves nothing behind', async (code, options) => {
  await expect(startNode({ agent: limitingAgent(), ...options })).rejects.toMatchObject({ code });
  expect(trialFolders()).toEqual([]);
  expect(existsSync(join(tmpdir(), 'pq-no-such-home'))).toBe(false);
});
