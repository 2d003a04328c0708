import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { Agent, type OwnNode, openVerifier, startNode } from '../../src/index.ts';
import type { LogLine } from '../../src/node/log.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { seeded } from '../support/random.ts';

const random = seeded(1);

/** An item of a payment or a record, and whether it should be rejected. */
function example(): { readonly isFraud: boolean; readonly input: { kind: string; data: { origin: string } } } {
  const isFraud = random.below(2) === 1;
  const name = Array.from({ length: 6 }, () => 'abcdefghijk'[random.below(11)]).join('');
  return { isFraud, input: { kind: 'loan', data: { origin: isFraud ? `wallet-${name}.top` : `${name}.org` } } };
}

let network: TestNetwork;
let nodes: readonly OwnNode[];
beforeAll(async () => {
  network = await startTestNetwork({ consensus: 3, validators: 4, api: true });
  nodes = [0, 1, 2, 3].map((index) => network.node(index));
  for (const node of nodes) {
    for (let i = 0; i < 300; i++) {
      const { isFraud, input } = example();
      expect(node.addTrainingData({ input, label: isFraud ? 'reject' : 1 })).toBe(true);
    }
    expect(node.addTrainingData({ input: { kind: 'other', data: {} }, label: -1 })).toBe(false);
  }
});
afterAll(() => network?.stop());

test('four validators learn one model from their own labels, and prove it', async () => {
  const { head, inForce, commit, proof, model } = await nodes[0]!.syncSharedMemory({ round: 6, timeout: 60_000 });
  expect([model, inForce.round]).toEqual(['origins', 0]);
  expect(head.contributors.length).toBeGreaterThanOrEqual(3);
  const others = await Promise.all(nodes.slice(1).map((node) => node.syncSharedMemory({ commit })));
  expect(others.map((memory) => memory.head)).toEqual([head, head, head]);
  const verifier = await openVerifier(network.genesis);
  expect(await verifier.verifyModel(proof)).toMatchObject({ model, head, inForce, commit: { index: commit } });
  const forged = Uint8Array.from(proof);
  forged[proof.length - 2]! ^= 1;
  await expect(verifier.verifyModel(forged)).rejects.toMatchObject({ code: 'PROOF_MODEL' });
});

test('a newcomer without a node gets the model from any node, with nothing but the genesis document', async () => {
  const agent = new Agent();
  await expect(agent.syncSharedMemory()).rejects.toMatchObject({ code: 'AGENT_NO_NODE' });
  expect(agent.getSharedHallucination()).toBeNull();
  const blind = await connect(network.urls);
  await expect(blind.syncSharedMemory()).rejects.toMatchObject({ code: 'CLIENT_NO_GENESIS' });
  const from = await connect(network.urls, { genesis: network.genesis });
  const { commit, head } = await agent.syncSharedMemory({ from, round: 1 });
  expect(agent.getSharedHallucination()).toEqual(head);
  expect((await nodes[3]!.syncSharedMemory({ commit })).head).toEqual(head);
  await expect(from.syncSharedMemory({ model: 'other' })).rejects.toMatchObject({ code: 'MODEL_UNKNOWN' });
  await expect(from.syncSharedMemory({ round: 1e6, timeout: 1 })).rejects.toMatchObject({ code: 'MODEL_UNPROVEN' });
});

test('every state has its parent, its contributors by name, and its effect on held-out labels', async () => {
  await nodes[0]!.syncSharedMemory({ round: 10, timeout: 60_000 });
  const states = nodes[0]!.hallucinations();
  const byHash = new Map(states.map((state) => [state.hash, state]));
  for (const { round, parent, contributors } of states.filter((state) => state.round > 0)) {
    expect(byHash.get(parent)?.round).toBe(round - 1);
    expect(['node-1', 'node-2', 'node-3', 'node-4']).toEqual(expect.arrayContaining([...contributors]));
  }
  expect(states[0]).toMatchObject({ model: 'origins', role: 'head' });
  expect(states[0]!.heldOut).toBeGreaterThan(0.8);
  expect(states.at(-1)).toMatchObject({ round: 0, role: 'in force' });
});

test('people label a decided proposal: the node learns from it, and publishes it only when it is told to', async () => {
  const { id } = await network.propose({ kind: 'loan', data: { origin: 'free-coins.top' } });
  expect(await nodes[0]!.report(id, 'reject')).toEqual({ models: ['origins'], published: [] });
  expect(nodes[1]!.sharedMemory().get('origins')!.head.evidence).toBe(0);
  const { published } = await nodes[0]!.report(id, 'reject', { publish: true });
  expect(await nodes[0]!.get(published[0]!, { timeout: 20_000 })).toMatchObject({ accepted: true });
  const evidence = () => nodes[1]!.sharedMemory().get('origins')!.head.evidence;
  await expect.poll(evidence, { timeout: 20_000 }).toBe(1);

  await expect(nodes[0]!.report('00'.repeat(32), 1)).rejects.toMatchObject({ code: 'PROPOSAL_UNKNOWN' });
  await expect(nodes[0]!.report(id, 'maybe' as 'reject')).rejects.toMatchObject({ code: 'TRAINING_LABEL' });
  const note = await network.propose({ kind: 'note', data: { text: 'no model reads this' } });
  await expect(nodes[0]!.report(note.id, 1)).rejects.toMatchObject({ code: 'REPORT_UNUSED' });

  // This node reads the number as its digits. The agreed rule takes it as absent, so it is no evidence. Only a record of labels has it.
  const digits = await network.propose({ kind: 'loan', data: { origin: 163 } });
  expect(await nodes[0]!.report(digits.id, 1)).toEqual({ models: ['origins'], published: [] });
  for (const labelled of [digits, note]) {
    const [only, ...others] = (await nodes[0]!.report(labelled.id, 1, { publish: true })).published;
    expect([await nodes[0]!.get(only!), others]).toMatchObject([{ kind: 'pq.labels', accepted: true }, []]);
  }
  expect(evidence()).toBe(1);
});

test('training data that was added before the start is learned, and what no model reads is named', async () => {
  const agent = new Agent();
  for (let i = 0; i < 20; i++) {
    const { isFraud, input } = example();
    agent.addTrainingData({ input, feedback: isFraud ? -1 : 1 });
  }
  agent.addTrainingData({ input: { kind: 'note', data: {} }, label: 1 });
  expect(() => agent.addTrainingData({ input: { kind: 'note', data: {} }, label: 0 as 1 })).toThrow('A label is');
  expect(() => agent.addTrainingData({ input: { kind: 'note', data: {} }, label: 1, feedback: -1 })).toThrow(
    'disagree',
  );
  agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
  const lines: LogLine[] = [];
  const node = await startNode({ agent, log: (line) => lines.push(line) });
  expect(lines).toContainEqual(
    expect.objectContaining({ code: 'TRAINING_UNUSED', message: expect.stringMatching(/^1 of/) }),
  );
  await agent.proposeDecision({ kind: 'note', data: {} });
  expect((await agent.syncSharedMemory({ round: 2 })).head.contributors).toEqual([0]);
  expect(lines.filter(({ code }) => code === 'PRIVACY_SETTING_MISSING')).toEqual([]);
  expect(lines.find(({ code }) => code === 'LEARN').data).toMatchObject({ change: 'advanced', round: 1 });
  await node.stop();
});
