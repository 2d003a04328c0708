/**
 * How fast models judge: `npm run bench:models -- [--json F] [--filter TEXT] [--quick] [--llm URL]`. First each type of model with batches of several sizes.
 * Then payloads under a changing load, with runs of a fixed size and with runs and deadlines that follow the measured pace.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { LLMModel } from '../src/agent/llm/llm-model.ts';
import type { Model } from '../src/agent/model.ts';
import { NeuralModel } from '../src/agent/neural-model.ts';
import { OnnxModel } from '../src/agent/onnx-model.ts';
import { EnsembleModel } from '../src/agent/pooling/ensemble-model.ts';
import type { ModelPool } from '../src/agent/processes/pool.ts';
import { SimpleModel } from '../src/agent/simple-model.ts';
import { TreeModel } from '../src/agent/tree-model.ts';
import { headline, report } from '../src/bench/report.ts';
import { loadText, readCpu, shareOfOthers } from '../src/cli/machine-load.ts';
import { percentiles } from '../src/cli/statistics.ts';
import { table } from '../src/cli/ui/table.ts';
import { recordData } from '../src/node/drive/described.ts';
import type { ProposalData } from '../src/records/proposals.ts';
import { underChangingLoad } from './models/changing-load.ts';
import { servedBesideOnnx } from './models/served.ts';
import { treeRecords, writeBothForms } from './models/trees.ts';

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    filter: { type: 'string', default: '' },
    quick: { type: 'boolean', default: false },
    llm: { type: 'string' },
  },
});

export interface Row {
  readonly name: string;
  readonly params: Readonly<Record<string, number | string>>;
  readonly unit: string;
  readonly values: Readonly<Record<string, number>>;
}

const BATCHES = [1, 16, 128, 1024];
/** Measured for so long, milliseconds. */
const ROW_MS = options.quick ? 100 : 1000;
const DEADLINE_MS = 60_000;

const ROOT = join(import.meta.dirname, '..');
const records = readFileSync(join(ROOT, 'data/origins.csv'), 'utf8')
  .trim()
  .split('\n')
  .slice(1)
  .map((line) => {
    const [origin = '', label] = line.split(',');
    return { input: { kind: 'transaction', data: { origin } }, label: label === '1' ? 'reject' : 'approve' } as const;
  });
const items = Array.from({ length: BATCHES.at(-1)! }, (_, i) => recordData(records[i % records.length]!.input));

async function measure(name: string, model: Pick<Model, 'score'>, batch: number): Promise<Row> {
  const some: readonly ProposalData[] = items.slice(0, batch);
  await model.score(some, DEADLINE_MS);
  const times: number[] = [];
  const startedMs = performance.now();
  while (performance.now() - startedMs < ROW_MS || times.length < 3) {
    const from = performance.now();
    await model.score(some, DEADLINE_MS);
    times.push(performance.now() - from);
  }
  const { p50, p95 } = percentiles(times);
  const perSecond = (1000 * batch * times.length) / (performance.now() - startedMs);
  return { name, params: { batch }, unit: 'ms per batch', values: { p50, p95, rowsPerSecond: Math.round(perSecond) } };
}

/** The processes that the models run in are part of the measurement. */
const pools = new Set<ModelPool>();
const measured = [
  { stats: async () => ({ cpuMs: 0, aiCpuMs: [...pools].reduce((sum, pool) => sum + pool.stats().cpuMs, 0) }) },
];
const before = await readCpu(measured);
const text = {
  kind: 'transaction',
  input: 'text-ngrams/1',
  parameters: { field: 'origin', size: 256, lengths: [3, 5] },
};
async function shipped(number: number): Promise<OnnxModel> {
  const model = await OnnxModel.open(join(ROOT, `models/origin-${number}.onnx`));
  pools.add(model.pool);
  return model;
}
/** Native trees and their ONNX export take turns, so that both meet the same load of the machine. */
async function besideExport(trees: number): Promise<Row[]> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-trees-'));
  const files = writeBothForms(folder, trees);
  const both = [await TreeModel.open(files[0]), await OnnxModel.open(files[1])];
  rmSync(folder, { recursive: true });
  pools.add(both[1]!.pool!);
  const data = treeRecords(BATCHES.at(-1)!);
  const [own, exported] = await Promise.all(both.map((model) => model.score(data, DEADLINE_MS)));
  if (!own!.every((p, i) => Math.abs(p - exported![i]!) < 1e-4)) throw new Error('the two forms give different scores');
  const compared: Row[] = [];
  for (const batch of BATCHES) {
    const times: number[][] = [[], []];
    for (const endMs = performance.now() + 2 * ROW_MS; performance.now() < endMs || times[0]!.length < 9; ) {
      for (const [i, model] of both.entries()) {
        const from = performance.now();
        await model.score(data.slice(0, batch), DEADLINE_MS);
        times[i]!.push(performance.now() - from);
      }
    }
    const [native, onnx] = times.map((each) => percentiles(each).p50) as [number, number];
    const values = { native, onnx, 'onnx / native': onnx / native };
    compared.push({ name: 'TreeModel', params: { trees, batch }, unit: 'median ms per batch', values });
  }
  return compared;
}
const models: Readonly<Record<string, () => Promise<Model>>> = {
  SimpleModel: () => SimpleModel.train(records, text),
  NeuralModel: () => NeuralModel.train(records, text),
  OnnxModel: () => shipped(1),
  EnsembleModel: async () => new EnsembleModel([await shipped(1), await shipped(2), await shipped(3)]),
};
const rows: Row[] = [];
for (const [name, open] of Object.entries(models)) {
  if (!name.includes(options.filter)) continue;
  const model = await open();
  for (const batch of BATCHES) rows.push(await measure(name, model, batch));
}
for (const trees of 'TreeModel'.includes(options.filter) ? [100, 2000] : []) rows.push(...(await besideExport(trees)));
if ('served model'.includes(options.filter)) rows.push(...(await servedBesideOnnx(BATCHES, 2 * ROW_MS, pools)));
if (options.llm !== undefined && 'LLMModel'.includes(options.filter)) {
  const model = new LLMModel({
    url: options.llm,
    model: 'any',
    question: 'Is this web address made for fraud?',
    calls: 1,
  });
  for (const batch of [1, 4]) rows.push(await measure('LLMModel', model, batch));
}
if ('changing load'.includes(options.filter))
  rows.push(...(await underChangingLoad(items, options.quick ? 1000 : 4000, pools)));

const otherPrograms = shareOfOthers(before, await readCpu(measured));
const result = { ...report([]), otherPrograms, rows };
console.log(headline(result));
for (const part of Map.groupBy(rows, ({ unit }) => unit).values()) {
  const columns = Object.keys(part[0]!.values);
  const lines = part.map(({ name, params, values }) => [
    `${name}  ${Object.entries(params)
      .map((entry) => entry.join(' '))
      .join(', ')}`,
    ...columns.map((column) => String(Number(values[column]!.toPrecision(3)))),
  ]);
  console.log(`\n${part[0]!.unit}\n${table(['', ...columns], lines).join('\n')}`);
}
if (options.llm === undefined) console.log('\nLLMModel was not measured: name its endpoint with --llm URL.');
console.log(loadText(otherPrograms));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
// The processes that models share end with this one.
process.exit();
