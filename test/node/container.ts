/** A process that starts and stops a validator when its parent asks. The argument is JSON: options of `startNode`. */
import { Agent, startNode } from '../../src/index.ts';
import { devnetSeed } from '../../src/validator/devnet.ts';

const options = JSON.parse(process.argv[2]);
let node = null;

const COMMANDS = {
  async start() {
    const agent = new Agent();
    agent.addModule('all', { verdict: 'approve', weight: 1 });
    node = await startNode({ ...options, agent, seed: devnetSeed(3), signer: 'wasm', log: () => {} });
    return 'started';
  },
  async propose() {
    return (await node.propose({ kind: 'order', data: { at: `${process.hrtime.bigint()}` } })).decision;
  },
  async stop() {
    await node.stop();
    return 'stopped';
  },
};

process.on('message', async (command) => process.send(await COMMANDS[command]().catch(({ code }) => code)));
process.once('disconnect', () => process.exit());
process.send('up');
