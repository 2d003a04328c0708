/**
 * The cost of large records: `npm run build && npm run bench -- blocks [--filter ROW,…] [--records N] [--validators N]`. Validators judge the
 * generated blocks of examples/blocks with its model and its sum. The rows are `cost`, `flood` and `memory`. The last one needs Linux, and about 10 GB of disk.
 * In `cost`, a run gives the mean of 15 records.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { blockAt } from '../examples/blocks/blocks.ts';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { HttpNode } from '../src/client/http/http-node.ts';
import { type Connection, connect, type JsonRecord } from '../src/index.ts';
import { medianOf } from './consensus/records/marks.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { spreadOf } from './figures/spread.ts';
import { THIS_BUILD } from './pace/setup.ts';

const RULES = {
  block: [
    { when: 'transactions.map(t, number(t.value)).sum() > 1e21', verdict: 'reject' },
    { when: 'has(disputed)', verdict: 'review' },
  ],
  note: [{ otherwise: 'approve' }],
};
const WAIT = { timeout: 300_000 };
const TURNS = 3;
const TURN_RECORDS = 15;
const SMALL_RECORDS = 100;
const FLOOD_CALLS = 32;
const STEP_RECORDS = 200;
const SENDERS = 4;
const REVIEW_EVERY = 10;

const { values: options } = parseArgs({
  options: {
    filter: { type: 'string', default: 'cost,flood,memory' },
    records: { type: 'string', default: '2000' },
    validators: { type: 'string', default: '4' },
  },
});
let height = 0;

/** Returns a source of records of about this size. Only their heights differ, so that making them costs nothing. */
function blocksOf(kilobytes: number): (more?: object) => JsonRecord {
  const block = blockAt(0, Math.round(kilobytes / 1.018));
  return (more) => ({ kind: 'block', key: String(++height), data: { ...block, number: height, ...more } });
}

async function cpuMsOf({ meters }: RecordsNetwork): Promise<number> {
  const all = await Promise.all(meters.map((meter) => meter.stats()));
  return all.reduce((sum, { cpuMs, aiCpuMs }) => sum + cpuMs + aiCpuMs, 0) / all.length;
}

/** The times are means for one record. */
interface Turn {
  readonly cpuMs: number;
  readonly latencyMs: number;
}

async function turnOf(network: RecordsNetwork, client: Connection, next: () => JsonRecord): Promise<Turn> {
  const beforeMs = await cpuMsOf(network);
  const startMs = performance.now();
  for (let i = 0; i < TURN_RECORDS; i++) {
    const { accepted } = await client.propose(next(), WAIT);
    if (!accepted) throw new Error('A valid block was not approved. Run the benchmark on an idle machine.');
  }
  const latencyMs = (performance.now() - startMs) / TURN_RECORDS;
  return { latencyMs, cpuMs: ((await cpuMsOf(network)) - beforeMs) / TURN_RECORDS };
}

async function cost(network: RecordsNetwork, [client]: readonly Connection[]): Promise<void> {
  const sizes = [9, 90, 900].map((kilobytes) => ({ kilobytes, next: blocksOf(kilobytes), turns: [] as Turn[] }));
  // These turns are not counted, because V8 still compiles the code.
  for (const { next } of sizes) await turnOf(network, client!, next);
  for (let turn = 0; turn < TURNS; turn++) {
    for (const { next, turns } of sizes) turns.push(await turnOf(network, client!, next));
  }
  const rows = sizes.map(({ kilobytes, turns }, i) => {
    const smaller = sizes[i - 1]?.turns;
    const ratios = smaller?.map(({ cpuMs }, turn) => turns[turn]!.cpuMs / cpuMs);
    return [
      `${kilobytes} KB`,
      spreadOf(turns.map(({ latencyMs }) => latencyMs)),
      spreadOf(turns.map(({ cpuMs }) => cpuMs)),
      ratios === undefined ? '' : spreadOf(ratios, 1),
    ];
  });
  console.log(table(['record', 'latency ms', "a validator's CPU ms", 'CPU against the row above'], rows).join('\n'));
}

async function smallRecords(client: Connection): Promise<string> {
  const times = await Promise.all(
    Array.from({ length: SMALL_RECORDS }, async (_, i) => {
      await delay(300 * i);
      const startMs = performance.now();
      const { accepted } = await client.propose({ kind: 'note', data: { i } }, WAIT);
      return accepted ? performance.now() - startMs : Number.POSITIVE_INFINITY;
    }),
  );
  return `${times.filter(Number.isFinite).length} of ${SMALL_RECORDS} approved, median ${Math.round(medianOf(times))} ms`;
}

async function flood(_: RecordsNetwork, [client]: readonly Connection[]): Promise<void> {
  console.log(`small records alone: ${await smallRecords(client!)}`);
  const next = blocksOf(500);
  const accepted: boolean[] = [];
  let isOver = false;
  const callers = Array.from({ length: FLOOD_CALLS }, async () => {
    while (!isOver) accepted.push((await client!.propose(next(), WAIT)).accepted);
  });
  console.log(`small records beside the same client's flood: ${await smallRecords(client!)}`);
  isOver = true;
  await Promise.all(callers);
  console.log(`the flood: ${accepted.filter(Boolean).length} of ${accepted.length} records of 500 KB approved`);
}

async function memory(network: RecordsNetwork, clients: readonly Connection[]): Promise<void> {
  const next = blocksOf(500);
  const first = new HttpNode(`http://127.0.0.1:${network.ports[0]}`, undefined);
  for (let sent = STEP_RECORDS; sent <= Number(options.records); sent += STEP_RECORDS) {
    const labels: object[] = [];
    const counts = { approved: 0, reviewed: 0, peakMb: 0 };
    const send = async (client: Connection): Promise<void> => {
      for (let i = 0; i < STEP_RECORDS / SENDERS; i++) {
        const { id, accepted, review } = await client.propose(next(i % REVIEW_EVERY ? {} : { disputed: true }), WAIT);
        labels.push({ id, label: 'APPROVE' });
        counts.approved += Number(accepted);
        counts.peakMb = Math.max(counts.peakMb, network.anonymousMb());
        if (review?.state !== 'OPEN') continue;
        const reviewers = [...new Set([client, ...clients])].slice(0, Math.floor((2 * clients.length) / 3) + 1);
        for (const member of reviewers) await member.get(id, WAIT).then(() => member.answerReview(id, 'APPROVE'));
        counts.reviewed += 1;
      }
    };
    await Promise.all(Array.from({ length: SENDERS }, (_, i) => send(clients[i % clients.length]!)));
    const { results } = await first.call<{ results: { code?: string }[] }>(
      'ReportMany',
      { labels, sample: true },
      WAIT.timeout,
    );
    console.log(
      `${sent} records of 500 KB: the largest validator has ${Math.round(network.anonymousMb())} MB, and had up to ${Math.round(counts.peakMb)};`,
      `this step: ${counts.approved} approved, ${counts.reviewed} reviewed, ${results.filter(({ code }) => !code).length} labelled`,
    );
  }
}

const setup = {
  pq: join(THIS_BUILD, 'build/cli/pq.js'),
  validators: Number(options.validators),
  model: join(THIS_BUILD, 'examples/blocks/transactions.onnx'),
  genesis: ['--max-record-bytes', '1000000'],
  settings: ['--rules', JSON.stringify(RULES), '--review', '{block: {}}'],
};
await RecordsNetwork.run(setup, async (network) => {
  const clients = await Promise.all(network.ports.map((port) => connect(`http://127.0.0.1:${port}`)));
  for (const row of [cost, flood, memory])
    if (options.filter.split(',').includes(row.name)) await row(network, clients);
});
console.log(headline(report([])));
