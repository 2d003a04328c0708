/**
 * `npm run bench:forests -- [--json F] [--quick]`: the highest rate of four validators that judge by four forests, and by one ONNX model of
 * 100 trees. Run `npm run build` first. `bench:quality` measures what forests catch.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { generator } from '../src/agent/training/random.ts';
import { report } from '../src/bench/report.ts';
import { HttpNode } from '../src/client/http/http-node.ts';
import { highestRates } from './consensus/records/highest-rate.ts';
import { RecordsClient } from './consensus/records/load.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { recordJson } from './consensus/records/workload.ts';

const PQ = fileURLToPath(new URL('../build/cli/pq.js', import.meta.url));
const [VALIDATORS, TREES, ROWS] = [4, 100, 5000];
const P99_LIMIT_MS = 1000;
const EXCHANGE_MS = 120_000;

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    quick: { type: 'boolean', default: false },
    /** The rate at which the search begins. */
    first: { type: 'string', default: '1250' },
  },
});

/** Labels are noisy, so the trees are full. Only loans above those of the workload are often bad, so the forests approve all of it. */
function tableOf(member: number): string {
  const random = generator(member);
  const lines = Array.from({ length: ROWS }, (_, row) => {
    const { kind, data } = JSON.parse(recordJson(member * ROWS + row, false)) as {
      kind: string;
      data: Record<string, unknown>;
    };
    const isLarge = random() < 0.4;
    for (const [name, value] of Object.entries(data))
      if (typeof value === 'number')
        data[name] = Math.floor(1000 * random()) + (isLarge && name === 'amount' ? 2000 : 0);
    return JSON.stringify({ kind, data, label: Number(random() < (isLarge ? 0.6 : 0.02)) });
  });
  return `${lines.join('\n')}\n`;
}

async function untilExchanged({ ports }: RecordsNetwork): Promise<void> {
  const untilMs = performance.now() + EXCHANGE_MS;
  for (const port of ports) {
    const node = new HttpNode(`http://127.0.0.1:${port}`, undefined);
    for (;;) {
      const { forests = [] } = await node.call<{ forests?: { sha256?: string }[] }>(
        'Status',
        { votes: true },
        EXCHANGE_MS,
      );
      if (forests.filter(({ sha256 }) => sha256).length === VALIDATORS) break;
      if (performance.now() > untilMs) throw new Error(`The validator at port ${port} did not get all forests.`);
      await delay(200);
    }
  }
}

function ratesIn(folder: string): Promise<number[]> {
  const tables = Array.from({ length: VALIDATORS }, (_, member) => join(folder, `labels-${member}.ndjson`));
  for (const [member, file] of tables.entries()) writeFileSync(file, tableOf(member));
  // Every validator of the benchmark has a model. This one is for another kind, so only the forests judge.
  const model = join(folder, 'other.json');
  writeFileSync(model, JSON.stringify({ kind: 'other', input: ['amount'], weights: [0], bias: 0 }));
  const network = { pq: PQ, validators: VALIDATORS };
  const settingsOf = (member: number): string[] => ['--forests', '{loan: {}}', '--learn', tables[member]!];
  return RecordsNetwork.run({ ...network, model, settingsOf }, (forested) =>
    RecordsNetwork.run({ ...network, trees: TREES }, async (plain) => {
      await untilExchanged(forested);
      const clients = [await RecordsClient.connect(forested, 'forests'), await RecordsClient.connect(plain, 'model')];
      const subjects = clients.map((client) => ({
        firstStep: 0,
        async holds(perSecond: number, seconds: number): Promise<boolean> {
          const { approved, latencyMs, cpuUs } = await client.load(perSecond, seconds);
          process.stderr.write(
            `${client.name}: ${perSecond}/s, ${approved} approved, p99 ${Math.round(latencyMs.p99)} ms, ${Math.round(cpuUs)} µs\n`,
          );
          return approved >= perSecond * seconds && latencyMs.p99 <= P99_LIMIT_MS;
        },
      }));
      return highestRates(subjects, Number(options.first), options.quick);
    }),
  );
}

const folder = mkdtempSync(join(tmpdir(), 'pq-bench-'));
try {
  const [forests = 0, model = 0] = await ratesIn(folder);
  console.log(
    `highest rate with four forests, against one model: ${(forests / model).toFixed(2)} (${forests} against ${model} a second)`,
  );
  const rows = [
    { name: 'highest rate', params: { validators: VALIDATORS }, unit: 'records a second', values: { forests, model } },
  ];
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify({ ...report([]), rows }, null, 2)}\n`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
