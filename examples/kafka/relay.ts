/**
 * Proposes the records of one topic, and writes each decision exactly once to another. Any unexpected error ends the process, so run it
 * under a supervisor.
 */
import { readFileSync } from 'node:fs';
import { connect } from 'photon-quasar/connect';
import { writeDecisions } from './decisions.ts';
import { proposeRecords } from './records.ts';

const [kind, brokers, url, genesisFile] = process.argv.slice(2);
const token = process.env.PQ_TOKEN;
if (!kind || !brokers || !url || !genesisFile || !token) {
  console.error('Usage: PQ_TOKEN=… node relay.ts KIND BROKERS URL GENESIS');
  process.exit(2);
}

// Add the options `tls` and `sasl` of your cluster here.
const kafka = { clientId: `pq-relay-${kind}`, bootstrapBrokers: brokers.split(','), retries: 30 };
const network = await connect(url, { token, genesis: JSON.parse(readFileSync(genesisFile, 'utf8')) });
await Promise.race([proposeRecords(network, kafka, kind), writeDecisions(network, kafka, kind)]);
throw new Error('A stream has ended: start the relay again.');
