/**
 * Measures the CPU time that a whole network takes for one finalized proposal, with the kernels that a node chooses and with
 * their TypeScript twins. Each validator is a process. Both networks run at the same time and are measured in turns. A network
 * without proposals is idle, so the waiting one costs nothing.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Effort, medians, type OwnRowSpec, type Row } from '../../bench/harness.ts';
import type { Group } from '../../bench/wasm.ts';
import type { Client } from '../../client/client.ts';
import { PqError } from '../../common/errors.ts';
import { SAMPLES } from '../../devnet/records.ts';
import { replay } from '../../devnet/replay.ts';
import { Testbed } from '../../devnet/testbed.ts';
import { TransferDesk } from '../../devnet/transfers.ts';
import { networkOf } from '../network.ts';

const VALIDATORS = 4;
/** Value of `PQ_KERNELS` for the network of each column. An empty value means the fastest kernels. */
const KERNELS = { twin: 'twin', simd: '' } as const;
/** Number of proposals between two readings of the CPU time. */
const PER_SAMPLE = 50;

/** How proposals are submitted: each after the decision on the previous one, or all together. */
type Load = 'one by one' | 'together';

interface RunningNetwork {
  readonly column: string;
  readonly testbed: Testbed;
  readonly clients: readonly Client[];
  readonly desk: TransferDesk;
}

export const NETWORK_GROUP: Group = {
  title: 'A network of 4 validators: CPU of all four processes, without that of their models',
  rows: () => [row('one by one'), row('together')],
};

function row(load: Load): OwnRowSpec {
  const spec = { name: 'end-to-end', params: { validators: VALIDATORS, proposals: load } };
  return { ...spec, measure: async (effort) => ({ ...spec, ...(await measureNetworks(load, effort)) }) };
}

async function measureNetworks(load: Load, effort: Effort): Promise<Omit<Row, 'name' | 'params'>> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-bench-'));
  const testbeds: Testbed[] = [];
  const networks: RunningNetwork[] = [];
  try {
    for (const [column, kernels] of Object.entries(KERNELS)) {
      const network = await networkOf({ validators: VALIDATORS });
      const environment = { PQ_KERNELS: kernels };
      const testbed = await Testbed.start(network.committee, join(folder, column), { environment });
      testbeds.push(testbed);
      const clients = await testbed.ready(new AbortController().signal);
      networks.push({ column, testbed, clients, desk: new TransferDesk(network) });
    }
    // The first sample is not counted: code is not optimized yet, and caches are empty.
    for (const network of networks) await sample(network, load);
    const samples = networks.map((): number[] => []);
    for (let i = 0; i < effort.networkSamples; i++)
      for (const [at, network] of networks.entries()) samples[at]!.push(await sample(network, load));
    const columns = networks.map(({ column }, at) => [column, samples[at]!] as const);
    return { unit: 'ms of CPU per finalized proposal', ...medians(columns), libraries: [], targets: {} };
  } finally {
    await Promise.all(testbeds.map((testbed) => testbed.stop()));
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Submits proposals and waits for their certified decisions. Returns the CPU time of all nodes per proposal. Throws `BENCH_UNDECIDED`. */
async function sample({ column, testbed, clients, desk }: RunningNetwork, load: Load): Promise<number> {
  const records = Array.from({ length: PER_SAMPLE }, (_, i) => SAMPLES[i % SAMPLES.length]!);
  const before = await cpuMsOf(clients);
  for (const batch of load === 'together' ? [records] : records.map((record) => [record])) {
    const outcomes = await replay(clients, batch, {
      rate: 0,
      build: (record) => desk.build(record),
      onOutcome: () => {},
      signal: new AbortController().signal,
    });
    testbed.requireRunning();
    const failed = outcomes.find(({ error }) => error !== null);
    if (failed === undefined) continue;
    const why = `${failed.error!.code}: ${failed.error!.message}`;
    throw new PqError('BENCH_UNDECIDED', `A proposal has no certified decision: ${why}`, { column });
  }
  return ((await cpuMsOf(clients)) - before) / records.length;
}

async function cpuMsOf(clients: readonly Client[]): Promise<number> {
  const stats = await Promise.all(clients.map((client) => client.stats()));
  return stats.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
}
