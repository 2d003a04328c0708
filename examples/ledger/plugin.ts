/** The ledger as a plugin. Run `./pq testnet start --plugin examples/ledger`, or give that flag to each member's `pq start`. */
import { join } from 'node:path';
import { type Plugin, Replica } from 'photon-quasar';
import { Ledger } from './ledger.ts';

const plugin: Plugin = async ({ agent, dataFolder }) => {
  await agent.loadModel(join(import.meta.dirname, 'transfers.json'));
  const ledger = new Ledger(join(dataFolder, 'ledger.sqlite'), 100);
  const replica = new Replica({ agent, kind: 'transfer', application: ledger });
  return { run: (node) => replica.run(node), close: () => ledger.close() };
};

export default plugin;
