/** Runs a validator inside this program, and checks a decision with nothing but the genesis document. */
import { Agent, openVerifier, startNode } from 'photon-quasar';

const agent = new Agent();
agent.addModule('limit', ({ data: { amount } }) => ({
  verdict: typeof amount === 'number' && amount <= 10_000 ? 'approve' : 'reject',
  weight: 1,
}));
const node = await startNode({ agent });
const { id, decision, act } = await node.propose({ kind: 'order', data: { amount: 50 } });
console.log(decision, act);

const { proof = new Uint8Array() } = await node.get(id, { proof: true });
const verifier = await openVerifier(node.genesis);
const { commit } = await verifier.verifyProof(proof, id);
console.log(`final in commit ${commit.index}`);
await node.stop();
