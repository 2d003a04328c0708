/**
 * Measures a whole network on this machine: `npm run bench:consensus -- [--json F] [--markdown F] [--svg F] [--filter TEXT,…] [--quick]`. Real
 * processes over the loopback, durable logs, real signatures; the load rises until the network takes no more. The client
 * is a process of its own and counted apart. `--soak MINUTES`: half of what n = 4 sustains, and the memory each minute.
 * Networks run under consensus rules 3, or under rules 2 with BENCH_CONSENSUS=2 in the environment. The workload `records` uses HTTP; with `--against OTHER/build/cli/pq.js`, two builds take their loads in turn. The other
 * workloads use QZMQ: `models` (signed payments that an ONNX model judges), `payments` (approved by rule) and `opaque` (512 unsigned bytes).
 */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { thisMachine } from '../src/cli/summary.ts';
import { chart } from './consensus/chart.ts';
import type { Load } from './consensus/client.ts';
import { cells, headings, type Row, rowOf, sustained } from './consensus/figures.ts';
import { BenchNetwork } from './consensus/network.ts';
import { costsTable, marksTable, RecordsBench } from './consensus/records/marks.ts';
import { WORKLOADS, type Workload } from './consensus/workload.ts';

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    markdown: { type: 'string' },
    svg: { type: 'string' },
    filter: { type: 'string', default: '' },
    quick: { type: 'boolean', default: false },
    soak: { type: 'string' },
    /** For profiles: `--filter "opaque n=4" --orders 2000x10,4000x20` instead of the rising load. */
    orders: { type: 'string' },
    /** Sizes of the committees, in turn. */
    validators: { type: 'string', default: '4,7,10' },
    /** For `records`: the `pq.js` to measure, that of another build, and the highest rate of an earlier run. */
    pq: { type: 'string', default: resolve(import.meta.dirname, '../build/cli/pq.js') },
    against: { type: 'string' },
    highest: { type: 'string' },
  },
});

interface Step {
  readonly perSecond: number;
  readonly seconds: number;
}

/** 10 a second is the light load at which finality is judged. Until one is not kept up with, the next is tried. */
const RISING: Readonly<Record<Workload, readonly number[]>> = {
  opaque: [10, 1000, 2000, 4000, 8000, 12_000, 14_000, 16_000, 18_000, 20_000, 24_000],
  payments: [10, 250, 1000, 2000, 2500, 3000, 3500, 4000, 5000],
  models: [10, 250, 1000, 1500, 2000, 2500, 3000, 4000],
};
const STEP_SECONDS = 8;
/** Not counted: the compilers and caches of all processes get warm. */
const WARM: Step = { perSecond: 100, seconds: 15 };
/** Below this share of what was offered, the load is not kept up with and rises no more. */
const KEPT_UP = 0.9;

const rows: Row[] = [];
const records = new RecordsBench({
  pq: resolve(options.pq),
  against: options.against && resolve(options.against),
  isSelected,
  quick: options.quick,
  highest: options.highest === undefined ? undefined : Number(options.highest),
  orders: options.orders?.split(',').map(parseStep),
});
if (options.soak === undefined) for (const validators of committees()) await measureAll(validators);
else await soak(Number(options.soak));
console.log(`\n${markdown()}`);

function committees(): number[] {
  return options.quick ? [4] : options.validators.split(',').map(Number);
}

function isSelected(label: string): boolean {
  return options.filter.split(',').some((text) => label.includes(text));
}

async function measureAll(validators: number): Promise<void> {
  await records.measure(validators);
  writeFiles();
  for (const workload of WORKLOADS) {
    if (isSelected(`${workload} n=${validators}`)) await measure(workload, validators, stepsOf(workload));
  }
}

/** After each row, so that a run that is stopped leaves what it has measured. */
function writeFiles(): void {
  const report = {
    machine: thisMachine(),
    runtime: { node: process.version },
    rows,
    marks: records.marks,
    costs: records.costs,
    figures: records.figures,
  };
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(report, null, 2)}\n`);
  if (options.markdown !== undefined) writeFileSync(options.markdown, markdown());
  if (options.svg !== undefined && rows.length > 0) writeFileSync(options.svg, chart(rows));
}

/** Adds a row. False if its load was not kept up with. */
function isNextHigher(row: Row, { decisions, failed }: Load): boolean {
  rows.push(row);
  writeFiles();
  process.stderr.write(`${cells(row).join('  ')}  ${JSON.stringify({ ...decisions, ...failed })}\n`);
  return row.values.finalizedPerSecond >= KEPT_UP * row.params.offeredPerSecond;
}

function stepsOf(workload: Workload): Step[] {
  if (options.orders !== undefined) return options.orders.split(',').map(parseStep);
  if (options.quick)
    return [
      { perSecond: 10, seconds: 3 },
      { perSecond: 100, seconds: 3 },
    ];
  return RISING[workload].map((perSecond) => ({ perSecond, seconds: STEP_SECONDS }));
}

function parseStep(text: string): Step {
  const [perSecond, seconds] = text.split('x').map(Number);
  return { perSecond: perSecond!, seconds: seconds! };
}

async function measure(workload: Workload, validators: number, steps: readonly Step[]): Promise<void> {
  const warm = options.quick ? { ...WARM, seconds: 2 } : WARM;
  process.stderr.write(`${workload}, n = ${validators}\n`);
  const network = await BenchNetwork.start(workload, validators);
  try {
    await network.load(warm);
    for (const step of steps) {
      const load = await network.load(step);
      if (!isNextHigher(rowOf(workload, validators, load, network.anonymousMb()), load)) return;
    }
  } finally {
    await network.stop();
  }
}

/** The same load for a long time, a row a minute: the memory must not grow. */
async function soak(minutes: number): Promise<void> {
  const perSecond = Number(options.orders ?? 200);
  const minute = { perSecond, seconds: 60 };
  const steps = Array.from({ length: minutes }, () => minute);
  const workload = WORKLOADS.find((name) => name.includes(options.filter)) ?? 'opaque';
  await measure(workload, 4, steps);
}

function markdown(): string {
  const { cpu, cores, memoryBytes, platform, node } = thisMachine();
  const best = [...Map.groupBy(rows, ({ name, params }) => `${name}, n = ${params.validators}`)].map(
    ([label, own]) => `- ${label}: ${Math.round(sustained(own))} proposals/s with p99 ≤ 1 s`,
  );
  const table = [headings(), headings().map(() => '---'), ...rows.map(cells)].map((line) => `| ${line.join(' | ')} |`);
  const head = [
    '# Benchmark of the whole network',
    '',
    '*Generated by `npm run bench:consensus -- --markdown FILE`; do not edit.*',
    '',
    `Machine: ${cpu}, ${cores} cores, ${Math.round(memoryBytes / 2 ** 30)} GiB, ${platform}, Node ${node}; all validators and the client on it.`,
    '',
    ...(records.marks.length === 0 ? [] : [marksTable(records.marks), '']),
    ...(records.costs.length === 0 ? [] : [costsTable(records.costs), '']),
    ...records.figures.map(({ what, value }) => `- ${what}: ${Math.round(value)}`),
    '',
  ];
  if (rows.length === 0) return head.join('\n');
  return [
    ...head,
    'In the following workloads, the validators sign in WebAssembly, as in any development network.',
    '`opaque`: proposals of 512 bytes without a signature, approved by rule. `payments`: transfers with an ML-DSA-65 signature, approved by rule.',
    '`models`: the same transfers, and each validator judges them with an ONNX model.',
    '',
    'The client measures the time from submission to the certified decision. CPU time and bytes are for one proposal: the sum of all validators, without the models and the client,',
    'which have their own columns. The last column is the share of the machine that other programs took. "Finalized/s" counts the decisions between the first and the last tenth. Under overload, decisions come in bursts, so this figure can be higher than the number offered.',
    '',
    ...table,
    '',
    'Sustained:',
    '',
    ...best,
    '',
  ].join('\n');
}
