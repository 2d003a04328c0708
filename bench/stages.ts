/**
 * Shows where a validator's time goes: `npm run build && npm run bench:stages -- [--cold RATE] [--loaded RATE] [--build FOLDER] [--json FILE]`.
 * Four validators run under the profiler. It prints the longest tasks of their main threads after a start and under load, and then the CPU
 * time of a record at full load, stage by stage. It needs Linux.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { RecordsClient } from './consensus/records/load.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { type Period, sharesOf, type Task, tasksOf } from './pace/profile.ts';
import { THIS_BUILD, wholePolicy } from './pace/setup.ts';

const SECONDS = 20;
const WARM_RECORDS = 30_000;
const MEASURED_RECORDS = 80_000;
const LONGEST_TASKS = 8;

type Stage = readonly [name: string, us: number];

const { values: options } = parseArgs({
  options: {
    build: { type: 'string', default: THIS_BUILD },
    cold: { type: 'string', default: '1500' },
    loaded: { type: 'string', default: '2400' },
    json: { type: 'string' },
  },
});
const folder = mkdtempSync(join(tmpdir(), 'pq-profiles-'));
try {
  const nodeFlags = ['--cpu-prof', `--cpu-prof-dir=${folder}`];
  const { cold, loaded, full, mainUs, wholeUs } = await RecordsNetwork.run(
    { ...wholePolicy(options.build, 4), nodeFlags },
    measure,
  );
  // The third number of a profile's name is that of its thread.
  const files = readdirSync(folder).filter((name) => /\.0\.\d+\.cpuprofile$/.test(name));
  const profiles = files.map((name): Profiler.Profile => JSON.parse(readFileSync(join(folder, name), 'utf8')));
  const tasksIn = (period: Period): Task[] => profiles.flatMap((profile) => tasksOf(profile, period));
  printLongest(`after the start, at ${options.cold}/s`, cold, tasksIn(cold));
  printLongest(`warm, at ${options.loaded}/s`, loaded, tasksIn(loaded));
  const stages = sharesOf(tasksIn(full)).map(([stage, share]): Stage => [stage, share * mainUs]);
  printStages([...stages, ['other threads, with the profiler', wholeUs - mainUs], ['all', wholeUs]]);
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function measure(
  network: RecordsNetwork,
): Promise<Record<'cold' | 'loaded' | 'full', Period> & Record<'mainUs' | 'wholeUs', number>> {
  const client = await RecordsClient.connect(network, 'stages');
  const cold = await periodOf(() => client.load(Number(options.cold), SECONDS));
  await client.saturate(WARM_RECORDS);
  const loaded = await periodOf(() => client.load(Number(options.loaded), SECONDS));
  const before = { mainMs: network.mainThreadMs(), wholeMs: await client.cpuMs() };
  const full = await periodOf(() => client.saturate(MEASURED_RECORDS));
  const mainUs = (1000 * (network.mainThreadMs() - before.mainMs)) / MEASURED_RECORDS;
  const wholeUs = (1000 * ((await client.cpuMs()) - before.wholeMs)) / MEASURED_RECORDS;
  return { cold, loaded, full, mainUs, wholeUs };
}

async function periodOf(work: () => Promise<unknown>): Promise<Period> {
  const nowUs = (): number => Number(process.hrtime.bigint() / 1000n);
  const fromUs = nowUs();
  await work();
  return { fromUs, toUs: nowUs() };
}

function printLongest(when: string, { fromUs }: Period, tasks: readonly Task[]): void {
  const longest = tasks.toSorted((a, b) => b.us - a.us).slice(0, LONGEST_TASKS);
  const rows = longest.map((task) => {
    const [stage, share] = sharesOf([task])[0]!;
    const atSeconds = (task.atUs - fromUs) / 1e6;
    return [`${stage} (${Math.round(100 * share)} %)`, atSeconds.toFixed(1), (task.us / 1000).toFixed(0)];
  });
  console.log(`\n${table([`longest tasks ${when}`, 'second', 'ms'], rows).join('\n')}`);
}

function printStages(stages: readonly Stage[]): void {
  const cells = stages.map(([name, us]) => [name, us.toFixed(1)]);
  console.log(`\n${table(['stage', 'µs for a record'], cells).join('\n')}`);
  if (options.json === undefined) return;
  const rows = stages.map(([name, us]) => ({ name, unit: 'µs for a record', values: { us } }));
  writeFileSync(options.json, `${JSON.stringify({ ...report([]), rows }, null, 2)}\n`);
}
