import { hash } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import {
  Agent,
  createGenesis,
  initHome,
  NeuralModel,
  SimpleModel,
  startNode,
  validatorEntry,
} from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seeded } from '../support/random.ts';

const random = seeded(1);
const blockOf = (total, more = {}) => ({ kind: 'block', data: { total, count: 1 + random.below(20), ...more } });
const PATIENT = { timeout: 200_000 };
const LONG = { timeout: 600_000 };

function agentWith(model) {
  const agent = new Agent();
  agent.addModel(model);
  return agent;
}

/** The quality of a live model depends on timing, so untrained-model.slow.test.ts asserts it offline. */
async function expectDecisionOfAgents(network, agents, record) {
  const opinions = await Promise.all(agents.map((agent) => agent.validateProposal(record)));
  const { decision } = await network.propose(record);
  const decisionOf = { approve: 'APPROVED', reject: 'REJECTED', abstain: 'EXPIRED' };
  for (const { verdict } of opinions) expect(decisionOf[verdict]).toBe(decision);
}

test('four agents abstain at first, learn their own kind, and then decide by one model', async () => {
  const model = SimpleModel.untrained({ kind: 'block', input: ['log1p(total)', 'count'] });
  const agents = [0, 1, 2, 3].map(() => agentWith(model));
  const warnings = [];
  const log = ({ level, code }) => level !== 'info' && warnings.push(code);
  const network = await startTestNetwork({ sharedModels: [model], agent: (i) => agents[i], consensus: 3, log });
  onTestFinished(() => network.stop());
  expect(await network.propose(blockOf(9000))).toMatchObject({ decision: 'EXPIRED', reason: 'SPLIT' });

  for (const agent of agents)
    for (let i = 0; i < 200; i++) {
      const total = random.below(10_000);
      agent.addTrainingData({ input: blockOf(total), feedback: total > 5000 ? -1 : 1 });
    }
  const { commit, inForce } = await agents[0].syncSharedMemory({ round: 30, ...PATIENT });
  expect(inForce.round).toBeGreaterThanOrEqual(100);
  await Promise.all(agents.map((agent) => agent.syncSharedMemory({ commit })));
  expect(new Set(agents.map((agent) => agent.getSharedHallucination().hash)).size).toBe(1);
  for (const total of [100, 9000]) await expectDecisionOfAgents(network, agents, blockOf(total));
  expect(warnings).toEqual([]);
});

/** A pair is bad if exactly one of its two fields is above 50. */
function pair() {
  const a = random.below(43) + 58 * random.below(2);
  const b = random.below(43) + 58 * random.below(2);
  return { input: { kind: 'pair', data: { a, b } }, feedback: a > 50 !== b > 50 ? -1 : 1 };
}

test.for([0, 1])('four agents agree on hidden layers while %i of them flip their labels', LONG, async (liars) => {
  const model = NeuralModel.untrained({ kind: 'pair', input: ['a', 'b'], layers: [16] });
  const agents = [0, 1, 2, 3].map(() => agentWith(model));
  for (const [i, agent] of agents.entries())
    for (const { input, feedback } of Array.from({ length: 200 }, pair))
      agent.addTrainingData({ input, feedback: i < 4 - liars ? feedback : -feedback });
  const network = await startTestNetwork({ sharedModels: [model], agent: (i) => agents[i], log: () => undefined });
  onTestFinished(() => network.stop());
  // On a busy machine, many rounds end with three gradients. The model is then still learning at round 100.
  const { commit, problem } = await agents[0].syncSharedMemory({ round: 300, timeout: 500_000 });
  expect(problem).toBeUndefined();
  const memories = await Promise.all(agents.map((agent) => agent.syncSharedMemory({ commit })));
  expect(new Set(memories.map(({ inForce }) => inForce.hash)).size).toBe(1);
  const bad = { kind: 'pair', data: { a: 90, b: 20 } };
  const good = { kind: 'pair', data: { a: 20, b: 20 } };
  for (const record of [bad, good]) await expectDecisionOfAgents(network, agents.slice(0, 4 - liars), record);
  expect((await agents[0].explain(bad, [good])).fields[0]).toMatchObject({ field: 'a' });
});

test('an agent says why no state is adopted, before learning begins and after it fails', async () => {
  const agent = agentWith(SimpleModel.untrained({ kind: 'pair', input: ['a', 'b'] }));
  const warnings = [];
  const node = await startNode({ agent, log: ({ level, code }) => level !== 'info' && warnings.push(code) });
  onTestFinished(() => node.stop());
  expect(agent.stats().problems).toEqual([]);
  await expect(agent.syncSharedMemory({ round: 30, timeout: 100 })).rejects.toMatchObject({ code: 'MODEL_UNPROVEN' });
  expect(agent.stats().problems).toEqual([expect.stringContaining('records of both labels')]);
  for (let i = 0; i < 200; i++) {
    const data = { a: i % 2, b: (i >> 1) % 2 };
    agent.addTrainingData({ input: { kind: 'pair', data }, feedback: data.a === data.b ? 1 : -1 });
  }
  const { inForce, problem } = await agent.syncSharedMemory({ round: 30, ...PATIENT });
  expect(inForce.round).toBe(0);
  expect(problem).toMatch(/no better than guessing.*NeuralModel/);
  expect(agent.stats().problems).toEqual([expect.stringContaining('no better than guessing')]);
  expect(warnings).toEqual(['MODEL_UNADOPTED']);
});

test('a home keeps the NeuralModel of release 0.5.0, also if the program asks for too many units', async () => {
  const modelWith = (layers) => NeuralModel.untrained({ kind: 'block', input: ['total'], layers });
  const model = modelWith([16]);
  // The model's sha256 in that release.
  expect(hash('sha256', JSON.stringify(model.linearSpec))).toBe(
    'f179f3e0e662a5e5cd1ca413d929d9d4aa41311f6d238d7dd109a623dd4ab078',
  );
  const seed = random.bytes(32);
  const validators = [validatorEntry(seed, { name: 'alice' })];
  const genesis = createGenesis({ chainName: 'blocks', validators, sharedModels: [model] });
  const earlier = structuredClone(genesis);
  earlier.application.state.learning.models = [model.linearSpec];
  const options = { home: temporaryDirectory(), seed, plainGradients: true, log: () => undefined };
  await initHome(options.home, { genesis: earlier, seed });
  await (await startNode({ ...options, agent: agentWith(modelWith([128, 64])) })).stop();
  const agent = agentWith(model);
  const node = await startNode({ ...options, agent });
  onTestFinished(() => node.stop());
  for (let total = 50; total <= 10_000; total += 50)
    agent.addTrainingData({ input: blockOf(total), feedback: total > 5000 ? -1 : 1 });
  await agent.syncSharedMemory({ round: 30, ...PATIENT });
  expect(await node.propose(blockOf(9000))).toMatchObject({ decision: 'REJECTED' });
});

test.for([
  ['cut', 'APPROVED'],
  [undefined, 'EXPIRED'],
])('with longText %s, a good text that a shared model reads in part is %s', LONG, async ([longText, decision]) => {
  const parameters = { field: 'text', longText };
  const agent = agentWith(SimpleModel.untrained({ kind: 'note', input: 'text-ngrams/1', parameters }));
  const noteOf = (i) => ({ kind: 'note', data: { text: `${i % 2 ? 'win a prize' : 'our invoice'} ${i} `.repeat(25) } });
  for (let i = 0; i < 200; i++) agent.addTrainingData({ input: noteOf(i), feedback: i % 2 ? -1 : 1 });
  const node = await startNode({ agent, log: () => undefined });
  onTestFinished(() => node.stop());
  await agent.syncSharedMemory({ round: 30, ...PATIENT });
  expect(await node.propose(noteOf(201))).toMatchObject({ decision: 'REJECTED' });
  expect(await node.propose(noteOf(200))).toMatchObject({ decision });
});
