/** One validator as a process of its own: `node node.ts WORKLOAD VALIDATORS INDEX SIGNER HOME PORT PEER`. Says when it is up. */
import { fileURLToPath } from 'node:url';
import { Agent } from '../../src/agent/agent.ts';
import { PAYMENT_DATA } from '../../src/app/payments-format.ts';
import { initHome } from '../../src/home/home.ts';
import { PROTOCOL_DATA } from '../../src/records/proposals.ts';
import { devnetSeed } from '../../src/validator/devnet.ts';
import { openNode } from '../../src/validator/node.ts';
import { openIdentity, signerNamed } from '../../src/validator/signer.ts';
import { genesisOf, type Workload } from './workload.ts';

/** The rule of a network without models: whatever passes the checks of the application. */
const APPROVE = { verdict: 'approve', weight: 1 } as const;

const [workload, validators, index, signer, home, port, peer] = process.argv.slice(2) as [Workload, ...string[]];
const genesis = genesisOf(workload, Number(validators));
const own = Number(index);
const agent = new Agent();
agent.configure({ maxProposalsPerSec: 1_000_000 });
if (workload === 'models') await agent.loadModel(shippedModel(own));
else agent.addModule('approve-all', APPROVE, [PROTOCOL_DATA.OTHER, PAYMENT_DATA]);
await initHome(home!, { genesis, seed: devnetSeed(own) });
const node = await openNode({
  home: home!,
  genesis,
  identity: openIdentity(devnetSeed(own), signerNamed(signer!)),
  listen: { host: '127.0.0.1', port: Number(port) },
  peers: peer === '' || peer === undefined ? [] : [peer],
  agent,
});
process.once('SIGTERM', () => void node.stop()).once('disconnect', () => void node.stop());
process.send?.({ address: node.address });
process.exitCode = await node.exited;
process.disconnect?.();

function shippedModel(validator: number): string {
  return fileURLToPath(new URL(`../../models/origin-${(validator % 4) + 1}.onnx`, import.meta.url));
}
