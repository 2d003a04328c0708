/** Four agents judge blocks, decide on them together, and learn one model from the outcomes that each of them knows. */
import { Agent, SimpleModel } from 'photon-quasar';
import { startTestNetwork } from 'photon-quasar/testing';

// Create an agent with a model, and configure it. This model rejects blocks that move too much money.
function createAgent(): Agent {
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: 'block', input: ['total'], weights: [0.01], bias: -10 }));
  agent.configure({ confidenceThreshold: 0.8 });
  return agent;
}
const agents = [createAgent(), createAgent(), createAgent(), createAgent()] as const;
const [alice, bob] = agents;
const network = await startTestNetwork({ agent: (validator) => agents[validator]! });

// Propose a block with its transactions. All agents vote, and the decision is certified by a quorum.
const lunch = blockOf('bakery.example', [12, 30]);
const outcome = await alice.proposeDecision(lunch);
console.log(`Block of ${lunch.data.origin}: ${outcome.decision} in commit ${outcome.commit}`);

// Validate a peer's proposal. This casts no vote.
const prize = blockOf('claim-your-prize.top', [9000, 4000]);
const opinion = await bob.validateProposal(prize);
console.log(`Block of ${prize.data.origin}: Bob's model says ${opinion?.verdict}`);

// Each agent later finds out what was right: 1 for a good block, -1 for a bad one. The network's own verdicts would teach nothing new.
for (const [i, agent] of agents.entries()) {
  agent.addTrainingData({ input: blockOf(`shop-${i}.example`, [25]), feedback: 1 });
  // The models approved this small amount, but it was fraud.
  agent.addTrainingData({ input: blockOf(`free-coins-${i}.top`, [40]), feedback: -1 });
}

// The agents learn in rounds. Each sends one gradient a round, which can reveal its records: see the setting `privacy`.
const { head, commit } = await alice.syncSharedMemory({ round: 5 });
console.log(`Model weights updated: ${head.round} rounds, ${head.contributors.length} agents in the last`);

// Every agent gets the state after the same commit, with a proof, and checks it.
await Promise.all(agents.map((agent) => agent.syncSharedMemory({ commit })));
const hashes = new Set(agents.map((agent) => agent.getSharedHallucination()?.hash));
console.log(`Shared hallucination synchronized: ${agents.length} agents, ${hashes.size} hash, ${[...hashes]}`);
await network.stop();

function blockOf(origin: string, amounts: number[]) {
  const total = amounts.reduce((sum, amount) => sum + amount, 0);
  return { kind: 'block', data: { origin, total, transactions: amounts.map((amount) => ({ amount })) } };
}
