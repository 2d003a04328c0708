/** A member of a network in a process of its own, to be killed. The argument is JSON; it says `{ address, api }` when it runs. */
import { Agent, startNode } from '../../../src/index.ts';

const { seed, ...options } = JSON.parse(process.argv[2]!) as { seed: string; home: string; peers: readonly string[] };
const agent = new Agent();
agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
const node = await startNode({ agent, ...options, seed: Buffer.from(seed, 'hex') });
process.once('disconnect', () => void node.stop());
process.send?.({ address: node.address, api: node.api });
