/** Four agents know nothing about blocks at first. They learn one model together, and then reject a bad block. */
import { Agent, SimpleModel } from 'photon-quasar';
import { startTestNetwork } from 'photon-quasar/testing';

// The model has no weights yet. The network learns them, and each agent votes with them.
const model = SimpleModel.untrained({ kind: 'block', input: ['log1p(total)', 'count'] });
function createAgent(): Agent {
  const agent = new Agent();
  agent.addModel(model);
  agent.configure({ confidenceThreshold: 0.8 });
  return agent;
}
const agents = [createAgent(), createAgent(), createAgent(), createAgent()] as const;
const [alice, bob] = agents;
const network = await startTestNetwork({ consensus: 3, sharedModels: [model], agent: (i) => agents[i]! });

// Propose a block. All agents abstain, so the network neither approves nor rejects it.
const large = blockOf(9000, 2);
const before = await alice.proposeDecision(large);
console.log(`Before learning, a block of ${large.data.total} is ${before.decision}`);

// Each agent knows what was right for blocks of its own: 1 for a good block, -1 for a bad one. Here, large totals were bad.
for (const agent of agents) {
  for (let i = 0; i < 200; i++) {
    const total = Math.round(10 * 2000 ** Math.random());
    agent.addTrainingData({ input: blockOf(total, 1 + (i % 10)), feedback: total > 2000 ? -1 : 1 });
  }
}

// The agents learn in rounds. Each sends one gradient a round, which can reveal its records: see the setting `privacy`.
// The call also waits until the agents have adopted the learned state, which they do every 100 rounds.
const { inForce, commit } = await alice.syncSharedMemory({ round: 30, timeout: 300_000 });
console.log(`Model weights updated: the state of round ${inForce.round} is in force`);

// Every agent gets the state after the same commit, with a proof, and checks it.
await Promise.all(agents.map((agent) => agent.syncSharedMemory({ commit })));
const hashes = new Set(agents.map((agent) => agent.getSharedHallucination()?.hash));
console.log(`Shared hallucination synchronized: ${agents.length} agents, ${hashes.size} hash, ${[...hashes]}`);

// Validate a peer's proposal. This casts no vote.
const small = blockOf(42, 2);
console.log(`Bob's opinion on a block of ${small.data.total}: ${(await bob.validateProposal(small))?.verdict}`);

const after = await alice.proposeDecision(large);
console.log(`After learning, a block of ${large.data.total} is ${after.decision}`);
await network.stop();

function blockOf(total: number, count: number) {
  return { kind: 'block', data: { total, count } };
}
