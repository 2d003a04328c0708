/** Runs the example's ledger at four members until the input ends. It prints the network, and the state after one transfer. */
import { Agent, Replica } from '../../build/index.js';
import { startTestNetwork } from '../../build/testing.js';
import { Ledger } from '../../examples/ledger/ledger.ts';

const agents = Array.from({ length: 4 }, () => new Agent());
for (const agent of agents) agent.addModule('all', { verdict: 'approve', weight: 1 });
const replicas = agents.map(
  (agent) => new Replica({ agent, kind: 'transfer', application: new Ledger(':memory:', 9) }),
);
const network = await startTestNetwork({ api: true, openMs: 10_000, agent: (i) => agents[i] });
for (const [i, replica] of replicas.entries()) void replica.run(network.node(i));
const outcome = await network.propose({ kind: 'transfer', data: { from: 'treasury', to: 'shop', amount: 2 } });
const state = await replicas[0].executed(outcome, { timeout: 90_000 });
console.log(JSON.stringify({ url: network.urls[0], genesis: network.genesis, state }));
process.stdin.on('end', () => network.stop()).resume();
