/**
 * Measures four validators that are far apart: `npm run bench -- distance [--round-trip MS] [--rate N] [--json FILE] [--quick]`. They have trees,
 * windows, rules and reviews. Each figure is the median of three runs, and each run has a network of its own.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { RecordsClient, type RecordsLoad } from './consensus/records/load.ts';
import { medianOf } from './consensus/records/marks.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { THIS_BUILD, wholePolicy } from './pace/setup.ts';

const LIGHT_RATE = 10;

const { values: options } = parseArgs({
  options: {
    'round-trip': { type: 'string', default: '50' },
    rate: { type: 'string', default: '800' },
    filter: { type: 'string', default: '' },
    json: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
});
const roundTripMs = Number(options['round-trip']);
const rate = Number(options.rate);
/** Windows are flushed at least every five seconds, so a load meets several flushes. */
const seconds = options.quick ? 2 : 15;
const cases = [
  { name: 'light load', perSecond: LIGHT_RATE, running: 4 },
  { name: 'under load', perSecond: rate, running: 4 },
  { name: 'light load, one down', perSecond: LIGHT_RATE, running: 3 },
  { name: 'under load, one down', perSecond: rate, running: 3 },
].filter(({ name }) => name.includes(options.filter));

async function measure(network: RecordsNetwork): Promise<RecordsLoad[]> {
  const client = await RecordsClient.connect(network, 'distance');
  await client.load(rate, seconds);
  const loads: RecordsLoad[] = [];
  for (const { perSecond, running } of cases) {
    if (network.ports.length > running) {
      await network.killLast();
      // The others wait once for the missing validator.
      await client.load(LIGHT_RATE, 1);
    }
    loads.push(await client.load(perSecond, seconds));
  }
  return loads;
}

const runs: RecordsLoad[][] = [];
for (let run = 0; run < (options.quick ? 1 : 3); run++)
  runs.push(await RecordsNetwork.run({ ...wholePolicy(THIS_BUILD, 4), roundTripMs }, measure));

const rows = cases.flatMap(({ name, perSecond }, i) =>
  (['p50', 'p99'] as const).map((figure) => {
    const times = runs.map((loads) => loads[i]!.latencyMs[figure]);
    const unapproved = runs.reduce((sum, loads) => sum + loads[i]!.submitted - loads[i]!.approved, 0);
    const values = { median: medianOf(times), least: Math.min(...times), most: Math.max(...times), unapproved };
    return { name: `${name}, ${figure}`, params: { perSecond, roundTripMs }, unit: 'ms', values };
  }),
);
const cells = rows.map(({ name, params, values }) => [
  name,
  ...[params.perSecond, ...Object.values(values)].map((value) => value.toFixed(0)),
]);
const result = { ...report([]), rows };
console.log(table(['latency', 'records a second', 'median ms', 'least', 'most', 'not approved'], cells).join('\n'));
console.log(headline(result));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
