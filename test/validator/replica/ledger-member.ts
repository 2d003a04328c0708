/** A member with the example's ledger, in a process of its own. With `kill`, it sends itself SIGKILL at its first block with records. */
import { join } from 'node:path';
import { Ledger } from '../../../examples/ledger/ledger.ts';
import { Agent, Replica, startNode } from '../../../src/index.ts';
import { devnetSeed } from '../../../src/validator/devnet.ts';

const { index, home, peers, kill } = JSON.parse(process.argv[2]);
const ledger = new Ledger(join(home, 'ledger.db'), 1000);

function* dyingAfterFirst([first]) {
  yield first;
  process.kill(process.pid, 'SIGKILL');
}

function execute(block) {
  if (!kill || block.records.length === 0) return ledger.execute(block);
  ledger.execute(kill === 'inside' ? { ...block, records: dyingAfterFirst(block.records) } : block);
  process.kill(process.pid, 'SIGKILL');
}

const agent = new Agent();
agent.addModule('all', { verdict: 'approve', weight: 1 });
const replica = new Replica({ agent, kind: 'transfer', application: { info: () => ledger.info(), execute } });
const node = await startNode({ agent, home, peers, seed: devnetSeed(index), signer: 'wasm', api: 0, log() {} });
process.once('disconnect', () => process.exit());
process.on('message', async (outcome) => {
  const { hash } = await replica.executed(outcome, { timeout: 90_000 });
  process.send({ hash, balances: ledger.balances() });
});
await new Promise((resolve) => process.send({ address: node.address, api: node.api }, resolve));
await replica.run(node);
