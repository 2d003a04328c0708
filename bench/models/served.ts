/** One small network, as an ONNX file and behind a server in another process. The two take turns, so both meet the same load. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Model } from '../../src/agent/model.ts';
import { openModel } from '../../src/agent/model-file.ts';
import type { ModelPool } from '../../src/agent/processes/pool.ts';
import { percentiles } from '../../src/cli/statistics.ts';
import { Agent } from '../../src/index.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { SeededRandom } from '../../src/sim/random.ts';
import { startTestNetwork } from '../../src/testing.ts';
import type { Row } from '../models.ts';
import { FIELDS, onnxBytes, scoreOf } from './network.ts';

const DEADLINE_MS = 60_000;
/** Records that a client keeps under way. */
const UNDER_WAY = 250;
/** Records that a validator decides in one turn. */
const TURN_RECORDS = 1000;
/** The least number of turns for each model. */
const MIN_TURNS = 5;

const random = new SeededRandom(2);
const drawRow = (): number[] => FIELDS.map(() => random.below(1000));
const drawRecord = (): { kind: string; data: Record<string, number> } => {
  const row = drawRow();
  return { kind: 'card', data: Object.fromEntries(FIELDS.map((field, i) => [field, row[i]!])) };
};

/** The served model, and then the ONNX model. Both decide every record. */
async function openBoth(folder: string, port: number): Promise<Model[]> {
  const served = join(folder, 'served.json');
  const onnx = join(folder, 'network.onnx');
  const card = { kind: 'card', input: FIELDS, thresholds: { approveBelow: 0.5, rejectAbove: 0.5 } };
  const rows = Array.from({ length: 100 }, drawRow).map((row) => [...row, scoreOf(row)]);
  writeFileSync(served, JSON.stringify({ type: 'served', url: `http://127.0.0.1:${port}/invocations`, ...card }));
  writeFileSync(onnx, onnxBytes());
  writeFileSync(`${onnx}.json`, JSON.stringify(card));
  for (const file of [served, onnx]) writeFileSync(`${file}.sample.csv`, [[...FIELDS, 'python_p'], ...rows].join('\n'));
  return [await openModel(served), await openModel(onnx)];
}

/** The median rates of two ways to judge `count` records. The first turn of each does not count. */
async function rates(ways: readonly (() => Promise<unknown>)[], count: number, ms: number): Promise<Row['values']> {
  for (const way of ways) await way();
  const times = ways.map((): number[] => []);
  for (const endMs = performance.now() + ms; performance.now() < endMs || times[0]!.length < MIN_TURNS; ) {
    for (const [i, way] of ways.entries()) {
      const from = performance.now();
      await way();
      times[i]!.push(performance.now() - from);
    }
  }
  const [served, onnx] = times.map((each) => (1000 * count) / percentiles(each).p50) as [number, number];
  return { served, onnx, 'served / onnx': served / onnx };
}

async function throughValidator(models: readonly Model[], ms: number): Promise<Row['values']> {
  const agentWith = (model: Model): Agent => {
    const agent = new Agent();
    agent.addModel(model);
    return agent;
  };
  const networks = await Promise.all(
    models.map((model) => startTestNetwork({ validators: 1, agent: () => agentWith(model) })),
  );
  const ways = networks.map((network) => () => {
    const records = Array.from({ length: TURN_RECORDS }, drawRecord).values();
    const send = async (): Promise<void> => {
      for (const record of records)
        if ((await network.propose(record)).decision === 'EXPIRED') throw new Error('a record was not judged in time');
    };
    return Promise.all(Array.from({ length: UNDER_WAY }, send));
  });
  return rates(ways, TURN_RECORDS, ms).finally(() => Promise.all(networks.map((network) => network.stop())));
}

/** `ms`: the time for each row. */
export async function servedBesideOnnx(batches: readonly number[], ms: number, pools: Set<ModelPool>): Promise<Row[]> {
  const server = fork(join(import.meta.dirname, 'server.ts'));
  const [port] = (await once(server, 'message')) as [number];
  const folder = mkdtempSync(join(tmpdir(), 'pq-served-'));
  const models = await openBoth(folder, port);
  pools.add(models[1]!.pool!);
  const unit = 'records per second';
  const rows: Row[] = [];
  for (const batch of batches) {
    const items = Array.from({ length: batch }, () => recordData(drawRecord()));
    const ways = models.map((model) => () => model.score(items, DEADLINE_MS));
    rows.push({ name: 'served model alone', params: { batch }, unit, values: await rates(ways, batch, ms) });
  }
  const values = await throughValidator(models, ms);
  server.disconnect();
  rmSync(folder, { recursive: true });
  return [...rows, { name: 'served model in a validator', params: { 'under way': UNDER_WAY }, unit, values }];
}
