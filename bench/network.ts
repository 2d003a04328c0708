/**
 * Measures validators with trees, windows, rules and reviews: `npm run bench -- network [--round-trip MS] [--rate N] [--validators N]
 * [--signer NAME] [--filter TEXT] [--json FILE] [--quick]`. Each figure is the median of three runs, and each run has a network of its own.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { headline, report } from '../src/bench/report.ts';
import { loadText } from '../src/cli/machine-load.ts';
import { table } from '../src/cli/ui/table.ts';
import { RecordsClient, type RecordsLoad } from './consensus/records/load.ts';
import { type NetworkOptions, RecordsNetwork } from './consensus/records/network.ts';
import { THIS_BUILD, wholePolicy } from './pace/setup.ts';
import { spreadOf } from './spread.ts';

const LIGHT_RATE = 10;

const { values: options } = parseArgs({
  options: {
    'round-trip': { type: 'string' },
    rate: { type: 'string', default: '800' },
    validators: { type: 'string', default: '4' },
    signer: { type: 'string' },
    filter: { type: 'string', default: '' },
    json: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
});
const rate = Number(options.rate);
const validators = Number(options.validators);
/** Windows are flushed at least every five seconds, so a load meets several flushes. */
const seconds = options.quick ? 2 : 15;
const allCases = [
  { name: 'light, all up', perSecond: LIGHT_RATE, running: validators },
  { name: 'loaded, all up', perSecond: rate, running: validators },
  { name: 'light, one down', perSecond: LIGHT_RATE, running: validators - 1 },
  { name: 'loaded, one down', perSecond: rate, running: validators - 1 },
];
const cases = allCases.filter(({ name }) => name.includes(options.filter));
if (cases.length === 0) throw new Error(`The filter fits none of: ${allCases.map(({ name }) => name).join('; ')}.`);

interface Figure {
  readonly name: string;
  readonly digits?: number;
  of(load: RecordsLoad, running: number): number;
}

/** Each of the two CPU times is all of one validator's time, divided by the records or by the rounds. */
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
    settings: options.signer === undefined ? settings : [...settings, '--signer', options.signer],
    ...(options['round-trip'] !== undefined && { roundTripMs: Number(options['round-trip']) }),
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
for (let run = 0; run < (options.quick ? 1 : 3); run++) runs.push(await RecordsNetwork.run(setup(), measure));

const rows = cases.map((each, i) => ({ ...each, loads: runs.map((loads) => loads[i]!) }));
const lines = FIGURES.map(({ name, digits, of }) => {
  const values = rows.map(({ loads, running }) => loads.map((load) => of(load, running)));
  return [name, ...values.map((each) => spreadOf(each, digits))];
});
const result = { ...report([]), options, rows };
console.log(table(['', ...cases.map(({ name }) => name)], lines).join('\n'));
console.log(headline(result));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
