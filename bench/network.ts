/**
 * Measures validators with trees, windows, rules and reviews: `npm run bench -- network`.
 * Each figure is the median of three runs, and each run has a network of its own. After a warm-up of 30 seconds, each load lasts 15 seconds.
 * The rows "one ONNX model" follow, also for another build and for CometBFT: see `network/one-model.ts`.
 */
import { writeFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { headline, report } from '../src/bench/report.ts';
import { loadText } from '../src/cli/machine-load.ts';
import { integer } from '../src/cli/options.ts';
import { table } from '../src/cli/ui/table.ts';
import { SIGNERS } from '../src/validator/signer.ts';
import { RecordsClient, type RecordsLoad } from './consensus/records/load.ts';
import { type NetworkOptions, RecordsNetwork } from './consensus/records/network.ts';
import { spreadOf } from './figures/spread.ts';
import { ONE_MODEL, oneModelLines } from './network/one-model.ts';
import { THIS_BUILD, wholePolicy } from './pace/setup.ts';

const LIGHT_RATE = 10;

interface Options {
  readonly roundTrip?: number;
  readonly rate: number;
  readonly validators: number;
  readonly signer?: string;
  readonly filter: string;
  readonly against?: string;
  readonly cometbft?: string;
  readonly port?: number;
  readonly json?: string;
  readonly quick?: boolean;
}

const command = new Command('npm run bench -- network')
  .option('--round-trip <ms>', 'milliseconds that a proxy adds between validators', integer('round-trip', 0, 2000))
  .option('--rate <n>', 'records a second under load', integer('rate', 1, 100_000), 800)
  .option('--validators <n>', 'size of the committee', integer('validators', 4, 31), 4)
  .addOption(new Option('--signer <name>', 'as for pq start').choices(SIGNERS))
  .option('--filter <text>', 'only loads that have this in their name', '')
  .option('--against <folder>', `another built package, for "${ONE_MODEL}"`)
  .option('--cometbft <file>', `the program of CometBFT 0.40, for "${ONE_MODEL}"`)
  .option('--port <n>', 'take the ports from this one on, in place of free ones', integer('port', 1024, 65_000))
  .option('--json <file>', 'write every run to this file')
  .option('--quick', 'one short run, whose figures say little')
  .showHelpAfterError();
await command.parseAsync().catch((error: Error) => command.error(error.message));
const options = command.opts<Options>();
const { rate, validators, roundTrip } = options;
/** Windows are flushed at least every five seconds, so a load meets several flushes. */
const seconds = options.quick ? 2 : 15;
const allCases = [
  { name: 'light, all up', perSecond: LIGHT_RATE, running: validators },
  { name: 'loaded, all up', perSecond: rate, running: validators },
  { name: 'light, one down', perSecond: LIGHT_RATE, running: validators - 1 },
  { name: 'loaded, one down', perSecond: rate, running: validators - 1 },
];
const cases = allCases.filter(({ name }) => name.includes(options.filter));
const hasOneModel = ONE_MODEL.includes(options.filter);
if (cases.length === 0 && !hasOneModel)
  command.error(`The filter fits none of: ${[...allCases.map(({ name }) => name), ONE_MODEL].join('; ')}.`);

interface Figure {
  readonly name: string;
  readonly digits?: number;
  of(load: RecordsLoad, running: number): number;
}

const FIGURES: readonly Figure[] = [
  { name: 'decided a second', of: (load) => load.finalizedPerSecond },
  { name: 'median ms', of: (load) => load.latencyMs.p50 },
  { name: 'p99 ms', of: (load) => load.latencyMs.p99 },
  { name: 'refused %', digits: 1, of: (load) => (100 * load.refused) / load.submitted },
  { name: 'expired or lost', of: (load) => load.lost },
  { name: 'CPU µs a record', of: (load, running) => load.cpuUs / running },
  { name: 'CPU ms a round', digits: 1, of: (load, running) => cpuMsOf(load) / running / load.rounds },
  { name: 'private MB', of: (load) => load.anonymousMb },
];

function cpuMsOf({ cpuUs, approved }: RecordsLoad): number {
  return (cpuUs * approved) / 1000;
}

function setup(): NetworkOptions {
  const { settings = [], ...policy } = wholePolicy(THIS_BUILD, validators);
  return {
    ...policy,
    firstPort: options.port,
    settings: options.signer === undefined ? settings : [...settings, '--signer', options.signer],
    ...(roundTrip !== undefined && { roundTripMs: roundTrip }),
  };
}

async function measure(network: RecordsNetwork): Promise<RecordsLoad[]> {
  const client = await RecordsClient.connect(network, 'network');
  // This load is not counted, because V8 still compiles the code.
  await client.load(rate, 2 * seconds);
  const loads: RecordsLoad[] = [];
  for (const { name, perSecond, running } of cases) {
    if (network.ports.length > running) {
      await network.killLast();
      // The others wait once for the missing validator.
      await client.load(LIGHT_RATE, 1);
    }
    const load = await client.load(perSecond, seconds);
    console.error(`${name}: median ${load.latencyMs.p50.toFixed(0)} ms; ${loadText(load.others)}`);
    loads.push(load);
  }
  return loads;
}

const runs: RecordsLoad[][] = [];
for (let run = 0; cases.length > 0 && run < (options.quick ? 1 : 3); run++)
  runs.push(await RecordsNetwork.run(setup(), measure));

const rows = cases.map((each, i) => ({ ...each, loads: runs.map((loads) => loads[i]!) }));
const lines = FIGURES.map(({ name, digits, of }) => {
  const values = rows.map(({ loads, running }) => loads.map((load) => of(load, running)));
  return [name, ...values.map((each) => spreadOf(each, digits))];
});
const result = { ...report([]), options, rows };
const offered = ['offered a second', ...cases.map(({ perSecond }) => String(perSecond))];
if (cases.length > 0) {
  console.log(`${validators} validators, with ${roundTrip ?? 0} ms added to each round trip`);
  console.log(table(['', ...cases.map(({ name }) => name)], [offered, ...lines]).join('\n'));
  console.log("Both CPU rows divide all of one validator's time. At light load, nearly all of it goes to rounds.");
}
if (hasOneModel) console.log((await oneModelLines(options)).join('\n'));
console.log(headline(result));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
