/** Four agents choose a way to ship goods. Run `npx node examples/choice/main.ts`. choice.ts states the limits. */
import { Agent } from 'photon-quasar';
import { startTestNetwork } from 'photon-quasar/testing';
import { choose, nearlyBest } from './choice.ts';

/** These tables stand for each member's own model. */
const SCORES: readonly Record<string, number>[] = [
  { air: 0.9, sea: 0.2, rail: 0.85 },
  { air: 0.8, sea: 0.3, rail: 0.75 },
  { air: 0.1, sea: 0.9, rail: 0.85 },
  { air: 0.2, sea: 0.7, rail: 0.8 },
];

function agentOf(member: number): Agent {
  const agent = new Agent();
  const judge = nearlyBest((option) => SCORES[member]![String(option)] ?? 0, 0.1);
  agent.addModule('choice', judge, ['choice']);
  return agent;
}

const network = await startTestNetwork({ consensus: 3, agent: agentOf });
console.log('Of air, sea and rail:', await choose(network, 'shipment-1', ['air', 'sea', 'rail']));
console.log('Asked again:', await choose(network, 'shipment-1', ['air', 'sea', 'rail']));
console.log('Of air and sea:', (await choose(network, 'shipment-2', ['air', 'sea'])) ?? 'no agreement');
await network.stop();
