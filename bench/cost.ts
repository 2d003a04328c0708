/**
 * Compares the cost of a record in two builds: `npm run build && npm run bench -- cost --against COMMIT`.
 * A machine's speed changes, so both builds run in one network and work on the same records at the same time. The first validator serves the
 * events, and is left out. Each load has four turns: a cold one, one for warming up, a warm one, and one in which the garbage is sampled.
 */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { headline, report } from '../src/bench/report.ts';
import { integer } from '../src/cli/options.ts';
import { table } from '../src/cli/ui/table.ts';
import { releasedProgram } from '../test/support/released-program.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { bytesByFunction, type HeapProfile, PROBE_FLAGS, sampled } from './cost/garbage.ts';
import { LOADS, type Load } from './cost/loads.ts';

/** The validators that are compared. The last validator runs this build too, and the first one runs the other. */
const OWN = 1;
const OTHER = 2;
/** The turn for warming up is as long as so many others. */
const WARM_UP_TURNS = 2;
const QUICK_SHARE = 0.1;

interface Options {
  readonly against: string;
  readonly filter: string;
  readonly functions: number;
  readonly profiles?: string;
  readonly json?: string;
  readonly quick?: boolean;
}

/** The figures of this build and of the other one, for one unit of a load. */
type Pair = readonly [own: number, other: number];

interface Costs {
  readonly coldUs: Pair;
  readonly warmUs: Pair;
  readonly garbage: readonly Map<string, number>[];
}

const command = new Command('npm run bench -- cost')
  .description(
    'Runs this build and another one in one network, for some minutes. Prints the microseconds of CPU time and the bytes of garbage\nfor one record, right after the start (cold) and later (warm). bench/cost/README.md describes the loads.',
  )
  .requiredOption('--against <commit>', 'the other build: a commit, or the folder of a built package')
  .option('--filter <text>', `only loads that have this in their name: ${LOADS.map(({ name }) => name).join('; ')}`, '')
  .option('--functions <n>', 'show so many functions with the most garbage', integer('functions', 0, 10_000), 20)
  .option('--profiles <folder>', "keep this build's samples there, for a browser's developer tools")
  .option('--json <file>', 'write the figures to this file')
  .option('--quick', 'send a tenth of the records; the figures then say little')
  .showHelpAfterError();
await command.parseAsync().catch((error: Error) => command.error(error.message));
const options = command.opts<Options>();
const loads = LOADS.filter(({ name }) => name.includes(options.filter));
if (loads.length === 0) command.error('The filter fits no load.');

function otherProgram(): string {
  const built = resolve(options.against, 'build/cli/pq.js');
  return existsSync(built) ? built : releasedProgram(options.against, (reason) => command.error(reason));
}

async function measure(load: Load, network: RecordsNetwork): Promise<Costs> {
  const work = await load.open(network);
  const turn = load.turn * (options.quick ? QUICK_SHARE : 1);
  const cpuMsOf = async (validator: number): Promise<number> => {
    const { cpuMs, aiCpuMs } = await network.meters[validator]!.stats();
    return cpuMs + aiCpuMs;
  };
  const timed = async (): Promise<Pair> => {
    const [own, other] = await Promise.all([cpuMsOf(OWN), cpuMsOf(OTHER)]);
    const usPerMs = 1000 / (await work(turn));
    return [usPerMs * ((await cpuMsOf(OWN)) - own), usPerMs * ((await cpuMsOf(OTHER)) - other)];
  };
  const coldUs = await timed();
  await work(WARM_UP_TURNS * turn);
  const warmUs = await timed();
  let units = 0;
  const profiles = await sampled(network, [OWN, OTHER], async () => {
    units = await work(turn);
  });
  if (options.profiles) writeFileSync(join(options.profiles, `${load.name}.heapprofile`), JSON.stringify(profiles[0]));
  const perUnit = (profile: HeapProfile): Map<string, number> =>
    new Map(Array.from(bytesByFunction(profile), ([name, bytes]) => [name, bytes / units]));
  return { coldUs, warmUs, garbage: profiles.map(perUnit) };
}

function figuresOf({ coldUs, warmUs, garbage }: Costs): [name: string, pair: Pair][] {
  const [own = 0, other = 0] = garbage.map((bytes) => bytes.values().reduce((sum, each) => sum + each, 0));
  return [
    ['CPU µs, cold', coldUs],
    ['CPU µs, warm', warmUs],
    ['garbage, bytes', [own, other]],
  ];
}

function print({ name, unit }: Load, costs: Costs): void {
  const [own, other] = costs.garbage;
  const functions = [...own!].sort((a, b) => b[1] - a[1]).slice(0, options.functions);
  const rows = [
    ...figuresOf(costs).map(([figure, [a, b]]) => [figure, a.toFixed(0), b.toFixed(0), (a / b).toFixed(2)]),
    ...functions.map(([place, bytes]) => [`  ${place}`, bytes.toFixed(0), (other!.get(place) ?? 0).toFixed(0), '']),
  ];
  console.log(`${table([`${name}: for one ${unit}`, 'this build', 'the other', 'ratio'], rows).join('\n')}\n`);
}

const folder = mkdtempSync(join(tmpdir(), 'pq-cost-'));
try {
  process.env.RELEASES_FOLDER ||= folder;
  const other = otherProgram();
  const rows = [];
  for (const load of loads) {
    const setup = load.setup(folder);
    const pqOf = (validator: number): string => (validator % 2 === OWN ? setup.pq : other);
    // The other build makes the homes, because it may be too old for those of this build.
    const mixed = { ...setup, pq: other, pqOf, nodeFlags: PROBE_FLAGS };
    const costs = await RecordsNetwork.run(mixed, (network) => measure(load, network));
    print(load, costs);
    for (const [figure, [own, against]] of figuresOf(costs))
      rows.push({ name: load.name, unit: `${figure}, for one ${load.unit}`, values: { own, against } });
  }
  const result = { ...report([]), rows };
  console.log(headline(report([])));
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
