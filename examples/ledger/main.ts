/** Four members run a token ledger, whose transfers a model judges. Run `npx node examples/ledger/main.ts`. */
import { join } from 'node:path';
import { Agent, connect, Replica } from 'photon-quasar';
import { startTestNetwork } from 'photon-quasar/testing';
import { Ledger } from './ledger.ts';

async function newMember(): Promise<{ agent: Agent; ledger: Ledger; replica: Replica }> {
  const agent = new Agent();
  await agent.loadModel(join(import.meta.dirname, 'transfers.json'));
  // A real member names a file here.
  const ledger = new Ledger(':memory:', 100);
  return { agent, ledger, replica: new Replica({ agent, kind: 'transfer', application: ledger }) };
}

const members = await Promise.all(Array.from({ length: 4 }, newMember));
const network = await startTestNetwork({ consensus: 3, api: true, agent: (i) => members[i]!.agent });
const running = Promise.all(members.map(({ replica }, i) => replica.run(network.node(i))));
const client = await connect(network.urls, { genesis: network.genesis });
const { ledger } = members[0]!;

let height = 0;
for (const [to, amount] of Object.entries({ shop: 80, cafe: 80, stranger: 90_000 })) {
  const outcome = await client.propose({ kind: 'transfer', key: to, data: { from: 'treasury', to, amount } });
  if (outcome.act === 'YES') for (const { replica } of members) ({ height } = await replica.executed(outcome));
  console.log(
    `${amount} to ${to}: the agents say ${outcome.act}, the ledger says ${ledger.receipt(outcome.id) ?? 'nothing'}`,
  );
}
console.log('Balances:', JSON.stringify(ledger.balances()));

// The client trusts only the genesis document, and checks the proof of this answer.
const { act, verified, record } = await client.get({ kind: 'transfer.state', key: String(height) }, { votes: true });
if (act !== 'YES' || !verified) throw new Error('The state has no proof.');
const equal = members.filter((member) => member.ledger.info().hash === record?.data.hash);
console.log(`Verified: the hash after block ${height} is ${record?.data.hash}, and ${equal.length} members have it`);

await network.stop();
await running;
