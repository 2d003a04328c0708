import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, NeuralModel, SimpleModel, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seeded } from '../support/random.ts';

const random = seeded(1);
const blockOf = (total, more = {}) => ({ kind: 'block', data: { total, count: 1 + random.below(20), ...more } });
const PATIENT = { timeout: 200_000 };

function agentWith(model) {
  const agent = new Agent();
  agent.addModel(model);
  return agent;
}

test('a node of its own learns the model of its agent, approves nothing that it cannot read, and keeps the model', async () => {
  const model = NeuralModel.untrained({ kind: 'block', input: ['total', "equal(country, 'XX')"], layers: [8, 4] });
  const home = join(temporaryDirectory(), 'home');
  const agent = agentWith(model);
  const lines = [];
  const log = (line) => line.level !== 'info' && lines.push(line);
  const node = await startNode({ agent, home, log });
  onTestFinished(() => node.stop());
  for (let i = 0; i < 200; i++) {
    const country = i % 3 === 0 ? 'XX' : 'DE';
    agent.addTrainingData({ input: blockOf(random.below(1000), { country }), feedback: country === 'XX' ? -1 : 1 });
  }
  await agent.syncSharedMemory({ round: 30, ...PATIENT });
  const verdictOn = async (data) => (await agent.validateProposal({ kind: 'block', data })).verdict;
  expect(await verdictOn({ total: 500, country: 'XX' })).toBe('reject');
  expect(await verdictOn({ total: 500, country: 'DE' })).toBe('approve');
  expect(await verdictOn({ country: 'DE' })).toBe('abstain');
  expect(await verdictOn({ total: 'much', country: 'DE' })).toBe('abstain');
  expect(await verdictOn({ total: 500, country: ['XX'] })).toBe('abstain');

  for (let i = 0; i < 2; i++) {
    agent.addTrainingData({ input: { kind: 'other', data: { total: 1 } }, feedback: 1 });
    await node.status();
  }
  expect(lines).toMatchObject([{ code: 'TRAINING_UNUSED', message: expect.stringContaining('sharedModels') }]);
  await node.stop();

  const other = agentWith(SimpleModel.untrained({ kind: 'block', input: ['count'] }));
  await expect(startNode({ agent: other, home })).rejects.toMatchObject({ code: 'MODEL_UNSHARED' });
  const again = await startNode({ agent: agentWith(model), home, log });
  onTestFinished(() => again.stop());
  expect(again.sharedMemory().get('block').inForce.round).toBeGreaterThanOrEqual(100);
  expect(await again.propose(blockOf(500, { country: 'DE' }))).toMatchObject({ decision: 'EXPIRED' });
  expect(lines.map(({ code }) => code)).toEqual(['TRAINING_UNUSED', 'MODEL_UNCONFIRMED']);
});
