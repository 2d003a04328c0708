/**
 * Accounts for every record on a crowded machine: `npm run test:crowded -- [--records N] [--rate N] [--loops N]`. Four built validators get
 * more load than they can take, beside busy loops. Afterwards, each is asked for every id that it has acknowledged. The exit code is 1
 * if an id has no final answer.
 */
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { RecordsClient } from '../bench/consensus/records/load.ts';
import { RecordsNetwork } from '../bench/consensus/records/network.ts';
import { THIS_BUILD, wholePolicy } from '../bench/pace/setup.ts';
import { connect } from '../src/connect.ts';

const CALLS_AT_ONCE = 16;
const WAIT_MS = 60_000;

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '96000' },
    rate: { type: 'string', default: '1600' },
    loops: { type: 'string', default: '8' },
  },
});

const counts: Record<string, number> = {};

async function askFor(ids: IterableIterator<string>, port: number): Promise<void> {
  const node = await connect(`http://127.0.0.1:${port}`);
  const ask = async (): Promise<void> => {
    for (const id of ids) {
      const answer = await node.get(id, { timeout: WAIT_MS }).then(
        (outcome) => `${outcome?.state} ${outcome?.commit === 0 ? 'lapsed' : outcome?.decision}`,
        (error: Error & { code?: string }) => error.code ?? error.message,
      );
      counts[answer] = (counts[answer] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: CALLS_AT_ONCE }, ask));
}

await RecordsNetwork.run(wholePolicy(THIS_BUILD, 4), async (network) => {
  const client = await RecordsClient.connect(network, 'crowded');
  const acknowledged = new Map(network.ports.map((port): [number, string[]] => [port, []]));
  client.onAcknowledged = (id, port) => acknowledged.get(port)!.push(id);
  const loops = Array.from({ length: Number(options.loops) }, () => new Worker('for (;;);', { eval: true }));
  const { decisions, failed } = await client
    .load(Number(options.rate), Number(options.records) / Number(options.rate))
    .finally(() => Promise.all(loops.map((loop) => loop.terminate())));
  console.log('Not acknowledged:', failed, '\nDecision events:', decisions);
  await Promise.all(Array.from(acknowledged, ([port, ids]) => askFor(ids.values(), port)));
});
console.log('Answers for the acknowledged ids:', counts);
const answers = Object.keys(counts);
process.exitCode = answers.length > 0 && answers.every((answer) => answer.startsWith('FINAL')) ? 0 : 1;
