import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import { withConsensus } from '../../src/home/new-genesis.ts';
import { Agent, initHome, type Model, OnnxModel, SimpleModel, startNode } from '../../src/index.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { torchMlp, write } from '../agent/fixtures.ts';
import { temporaryDirectory } from '../node/temporary.ts';

/** Approves orders below 50. */
const GOOD = SimpleModel.of({ kind: 'order', input: ['amount'], weights: [1], bias: -50 });

test('a model that hangs, crashes, says NaN or answers 10 s late costs its own validator the vote and nothing else', async () => {
  const pool = await ModelPool.start();
  const onnx = await OnnxModel.open(write(torchMlp('Sigmoid'), { kind: 'order', input: ['amount', 'amount'] }), {
    pool,
  });
  const nan = (count: number) => new Float64Array(count).fill(Number.NaN);
  const faults: Readonly<Record<string, Model['score']>> = {
    hangs: () => new Promise(() => undefined),
    crashes: (items, deadlineMs) => {
      // Stopped first, so that it cannot answer before it dies.
      for (const pid of pool.pids()) process.kill(pid, 'SIGSTOP');
      const scored = onnx.score(items, deadlineMs);
      for (const pid of pool.pids()) process.kill(pid, 'SIGKILL');
      return scored;
    },
    'says NaN': async (items) => nan(items.length),
    'is late': (items) => new Promise((resolve) => setTimeout(resolve, 10_000, nan(items.length)).unref()),
  };
  const bad: Model = {
    name: 'bad',
    kind: 'order',
    sha256: '00'.repeat(32),
    score: (items, deadlineMs) => faults[items[0]!.data.fault as string]!(items, deadlineMs),
  };
  const genesis = withConsensus(devnetGenesis(4), 3);
  const nodes = [];
  const agents = [GOOD, GOOD, GOOD, bad].map((model) => {
    const agent = new Agent();
    agent.addModel(model);
    return agent;
  });
  for (const [i, agent] of agents.entries()) {
    const home = join(temporaryDirectory(), 'home');
    await initHome(home, { genesis, seed: devnetSeed(i) });
    const peers = nodes.map(({ address }) => address);
    const node = await startNode({ agent, home, seed: devnetSeed(i), signer: 'wasm', peers, log: () => undefined });
    onTestFinished(() => node.stop());
    nodes.push(node);
  }
  onTestFinished(() => pool.close());
  await Promise.all(nodes.map((node) => node.ready()));
  for (const fault of Object.keys(faults)) {
    for (const [amount, decision] of [
      [10, 'APPROVED'],
      [90, 'REJECTED'],
    ] as const) {
      const { id, ...outcome } = await nodes[0]!.propose({ kind: 'order', data: { amount, fault } });
      expect(outcome, fault).toMatchObject({ state: 'FINAL', decision });
      const { votes = [] } = await nodes[0]!.get(id, { votes: true });
      const spoken = votes.filter(({ validator, verdict }) => validator === 'node-4' && verdict !== 'ABSTAIN');
      expect(spoken, fault).toEqual([]);
    }
  }
  await expect.poll(() => agents[3]!.stats().late, { timeout: 10_000 }).toBeGreaterThanOrEqual(4);
  const crashing = { kind: 'order', data: { amount: 10, fault: 'crashes' } };
  await expect.poll(() => pool.pids(), { timeout: 30_000 }).toHaveLength(1);
  expect(await agents[3]!.validateProposal(crashing)).toBeNull();
  expect(agents[3]!.stats().failed).toBeGreaterThanOrEqual(1);
  expect(agents[0]!.stats()).toMatchObject({ late: 0, failed: 0 });
});

test('labels that a node is given weigh the models of its agent', async () => {
  const agent = new Agent();
  const blind = SimpleModel.of({ kind: 'order', input: ['amount'], weights: [0], bias: 1 });
  for (const model of [GOOD, blind]) agent.addModel(model);
  const node = await startNode({ agent });
  onTestFinished(() => node.stop());
  for (let amount = 0; amount < 100; amount += 1)
    node.addTrainingData({ input: { kind: 'order', data: { amount } }, label: amount < 50 ? 'approve' : 'reject' });
  await expect.poll(() => agent.stats().models[0]?.labels, { timeout: 30_000 }).toBe(100);
  expect(agent.stats().models.map(({ weight }) => weight)).toEqual([expect.closeTo(0.7, 6), expect.closeTo(0.3, 6)]);
});
