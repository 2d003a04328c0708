/**
 * Where the time of one proposal goes at light load: `npm run bench:finality -- [--json F] [--filter TEXT] [--quick]`. Four validators and
 * the client on this machine: real processes, durable logs, real signatures. Each validator notes when it does what; from the
 * certificate back to the submission every moment goes to the step that was waited for.
 */
import { writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { percentiles } from '../src/backtest/statistics.ts';
import { headline, report } from '../src/bench/report.ts';
import { loadText, readCpu, shareOfOthers } from '../src/cli/machine-load.ts';
import { table } from '../src/cli/ui/table.ts';
import { Client } from '../src/client/client.ts';
import { linkTo } from '../src/client/qzmq-link.ts';
import { toHex } from '../src/common/bytes.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { committeeOf } from '../src/protocol/committee/committee.ts';
import { SIGNERS, type SignerName } from '../src/validator/signer.ts';
import { BenchNetwork } from './consensus/network.ts';
import { genesisOf, ProposalMaker, WORKLOADS, type Workload } from './consensus/workload.ts';
import { type Measured, PARTS, type Part, type Path, Paths } from './finality/path.ts';
import { sharedClockMs, type Trace } from './finality/trace.ts';

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    filter: { type: 'string', default: '' },
    quick: { type: 'boolean', default: false },
  },
});

const VALIDATORS = 4;
/** One every so often is a light load: each is final before the next one comes. */
const PERIOD_MS = 100;
const PROPOSALS = options.quick ? 20 : 300;
/** Not counted: compilers and caches get warm. */
const WARM_UP = options.quick ? 20 : 200;

interface Params {
  readonly workload: Workload;
  readonly validators: number;
  /** The implementation that makes the validators' signatures. */
  readonly signer: SignerName;
}

interface Row {
  readonly name: string;
  readonly params: Params;
  readonly unit: string;
  readonly values: Readonly<Record<string, number>>;
}

const rows: Row[] = [];
const busy: Record<string, number | null> = {};
for (const workload of WORKLOADS) {
  for (const signer of SIGNERS) {
    const name = `${workload} signer=${signer}`;
    if (name.includes(options.filter)) await measure(name, { workload, validators: VALIDATORS, signer });
  }
}
const result = { ...report([]), otherPrograms: busy, rows };
console.log(headline(result));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);

async function measure(name: string, params: Params): Promise<void> {
  const { workload, signer } = params;
  const genesis = genesisOf(workload, VALIDATORS);
  const committee = committeeOf(loadKernels(), genesis);
  const { network, addresses } = await BenchNetwork.startNodes(workload, VALIDATORS, {
    program: '../finality/node.ts',
    signer,
  });
  try {
    const clients = await Promise.all(addresses.map((at) => Client.connect({ connect: linkTo(at, committee) })));
    for (const client of clients) while ((await client.status()).peers.length < VALIDATORS - 1) await delay(50);
    const maker = new ProposalMaker(workload, genesis);
    await submitAll(clients, await maker.make(WARM_UP));
    const proposals = await maker.make(PROPOSALS);
    const before = await readCpu(clients);
    const measured = await submitAll(clients, proposals);
    busy[name] = shareOfOthers(before, await readCpu(clients));
    const paths = new Paths(await network.ask<Trace>('trace'));
    print(
      name,
      params,
      measured,
      measured.flatMap((each) => paths.of(each) ?? []),
    );
    for (const client of clients) client.close();
  } finally {
    await network.stop();
  }
}

/** One after the other to the validators in turn; resolves when all are certified. */
async function submitAll(clients: readonly Client[], proposals: readonly Uint8Array[]): Promise<Measured[]> {
  const measured: Promise<Measured>[] = [];
  for (const [i, proposal] of proposals.entries()) {
    const node = i % clients.length;
    const submittedMs = sharedClockMs();
    const [followed] = clients[node]!.submit([proposal]);
    const certified = followed!.certified.then(({ id }) => {
      return { id: toHex(id), node, submittedMs, certifiedMs: sharedClockMs() };
    });
    measured.push(certified);
    await delay(PERIOD_MS);
  }
  return Promise.all(measured);
}

function print(name: string, params: Params, measured: readonly Measured[], paths: readonly Path[]): void {
  const whole = percentiles(measured.map(({ submittedMs, certifiedMs }) => certifiedMs - submittedMs));
  rows.push({ name: 'finality', params, unit: 'ms', values: { ...whole } });
  const lines: string[][] = [];
  for (const [part, label] of Object.entries(PARTS) as [Part, string][]) {
    const of = paths.map((path) => path[part]);
    const mean = (values: readonly number[]): number => values.reduce((sum, each) => sum + each, 0) / of.length;
    const values = {
      mean: mean(of.map(({ ms }) => ms)),
      ...percentiles(of.map(({ ms }) => ms)),
      times: mean(of.map(({ times }) => times)),
    };
    rows.push({ name: label, params, unit: 'ms on the path of one proposal', values });
    lines.push([label, ...[values.mean, values.p50, values.p99, values.times].map((value) => value.toFixed(1))]);
  }
  const { p50, p95, p99 } = whole;
  console.log(
    `${name}, n = ${VALIDATORS}: finality p50 ${p50.toFixed(1)} ms, p95 ${p95.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`,
  );
  console.log(table(['ms of one proposal', 'mean', 'p50', 'p99', 'times'], lines).join('\n'));
  console.log(`${measured.length} proposals, one every ${PERIOD_MS} ms; ${loadText(busy[name]!)}\n`);
}
