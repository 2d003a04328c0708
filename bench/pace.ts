/**
 * Compares the pace of two builds: `npm run build && npm run bench:pace -- --against FOLDER [--filter ROW,…] [--turns N] [--json FILE]`. The
 * folder has a built package, such as the last release. Both get the same loads in alternating turns. A ratio is the median of the turns'
 * ratios, and every turn is printed. The rows are `cold`, `lone`, `rate`, `loaded`, `cpu`, `down`, `far`, `verified` and `ten`.
 */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { highestRates } from './consensus/records/highest-rate.ts';
import { RecordsClient, type RecordsLoad } from './consensus/records/load.ts';
import { medianOf } from './consensus/records/marks.ts';
import { type NetworkOptions, RecordsNetwork } from './consensus/records/network.ts';
import { costsInTurns } from './consensus/records/record-cost.ts';
import { THIS_BUILD, wholePolicy } from './pace/setup.ts';
import { verifiedCalls } from './programs/ways.ts';

const FIRST_RATE = 1600;
const COLD_SECONDS = 20;
const WARM_TURN_RECORDS = 5000;
const WARM_TURNS = 6;
const TURN_SECONDS = 5;
const LONE_RATE = 10;
const FAR_ROUND_TRIP_MS = 50;

const { values: options } = parseArgs({
  options: {
    own: { type: 'string', default: THIS_BUILD },
    against: { type: 'string' },
    filter: { type: 'string', default: 'cold,lone,rate,loaded,cpu,down,far,verified,ten' },
    turns: { type: 'string', default: '5' },
    json: { type: 'string' },
    /** Records a second in the rows `cold`, `loaded` and `ten`. */
    cold: { type: 'string', default: '1500' },
    loaded: { type: 'string', default: '2400' },
    ten: { type: 'string', default: '500' },
  },
});
if (options.against === undefined) throw new Error('Give --against FOLDER, which has a built package.');

/** The figures of one turn, by name. */
type Figures = Record<string, number>;

interface Running {
  readonly build: string;
  readonly network: RecordsNetwork;
}

interface Row {
  readonly name: string;
  readonly values: { readonly own: number; readonly other: number; readonly ratio: number };
  /** Each turn has the figure of this build, and that of the other. */
  readonly turns: readonly (readonly number[])[];
}

const builds = [options.own, options.against];
const rows: Row[] = [];
const wants = (row: string): boolean => options.filter.split(',').includes(row);

if (wants('cold')) await inTurns(`first ${COLD_SECONDS} s at ${options.cold}/s`, builds, coldStart);
if (['lone', 'rate', 'loaded', 'cpu', 'down'].some(wants)) await withBoth(4, measureFour);
if (wants('far')) await withBoth(4, measureFar, { roundTripMs: FAR_ROUND_TRIP_MS });
if (wants('verified')) await withBoth(4, measurePrograms);
if (wants('ten')) await withBoth(10, measureTen);
const result = { ...report([]), rows };
console.log(`\n${table(['figure', 'this build', 'other build', 'ratio'], rows.map(cellsOf)).join('\n')}`);
console.log(headline(result));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);

function run<Result>(
  build: string,
  validators: number,
  work: (running: Running) => Promise<Result>,
  more: Partial<NetworkOptions> = {},
): Promise<Result> {
  return RecordsNetwork.run({ ...wholePolicy(build, validators), ...more }, (network) => work({ build, network }));
}

function clientOf({ build, network }: Running): Promise<RecordsClient> {
  return RecordsClient.connect(network, build);
}

/** Both networks run at once. An idle one makes no blocks. */
function withBoth(
  validators: number,
  work: (both: readonly Running[]) => Promise<void>,
  more?: Partial<NetworkOptions>,
): Promise<void> {
  return run(builds[0]!, validators, (own) => run(builds[1]!, validators, (other) => work([own, other]), more), more);
}

function coldStart(build: string): Promise<Figures> {
  return run(build, 4, async (running) => {
    const client = await clientOf(running);
    return figuresOf(await client.load(Number(options.cold), COLD_SECONDS));
  });
}

async function measureFour(both: readonly Running[]): Promise<void> {
  const clients = await Promise.all(both.map(clientOf));
  await warmUp(clients, (client) => client.saturate(WARM_TURN_RECORDS));
  if (wants('lone')) await atRate('four validators', clients, LONE_RATE);
  if (wants('rate')) addRow('highest rate with a p99 of one second', [await highestRates(clients, FIRST_RATE, false)]);
  if (wants('loaded')) await atRate('four validators', clients, Number(options.loaded));
  if (wants('cpu')) {
    const rounds = (): Promise<number[]> => Promise.all(both.map(({ network }) => network.round()));
    const before = await rounds();
    addRow('CPU time of a record in a validator, µs', [await costsInTurns(clients, false)]);
    addRow('rounds for these records', [(await rounds()).map((round, i) => round - before[i]!)]);
  }
  if (wants('down')) await withOneDown('one validator down', both, clients);
}

async function measureFar(both: readonly Running[]): Promise<void> {
  const clients = await Promise.all(both.map(clientOf));
  await Promise.all(clients.map((client) => client.saturate(WARM_TURN_RECORDS)));
  const where = `${FAR_ROUND_TRIP_MS} ms apart`;
  await atRate(where, clients, LONE_RATE);
  await withOneDown(`${where}, one down`, both, clients);
}

async function withOneDown(where: string, both: readonly Running[], clients: readonly RecordsClient[]): Promise<void> {
  for (const { network } of both) await network.killLast();
  await atRate(where, clients, LONE_RATE);
}

/** These networks have no other client, whose stream of events would count as the program's CPU time. */
async function measurePrograms(both: readonly Running[]): Promise<void> {
  const programs = await Promise.all(both.map(programOf));
  await warmUp(programs, (turn) => turn());
  await inTurns('a verifying program', programs, (turn) => turn());
}

async function measureTen(both: readonly Running[]): Promise<void> {
  const clients = await Promise.all(both.map(clientOf));
  await warmUp(clients, (client) => client.load(Number(options.ten), TURN_SECONDS));
  await atRate('ten validators', clients, Number(options.ten));
}

function atRate(where: string, clients: readonly RecordsClient[], perSecond: number): Promise<void> {
  return inTurns(`${where} at ${perSecond}/s`, clients, async (client) =>
    figuresOf(await client.load(perSecond, TURN_SECONDS)),
  );
}

/** The build's own client asks the build's network. */
async function programOf({ build, network }: Running): Promise<() => Promise<Figures>> {
  const { connect } = await import(pathToFileURL(join(resolve(build), 'build/connect.js')).href);
  const urls = network.ports.map((port) => `http://127.0.0.1:${port}`);
  const way = await verifiedCalls({ urls, genesis: network.genesis }, connect);
  return async () => {
    const before = process.cpuUsage();
    const { approved, elapsedMs } = await way();
    const { user, system } = process.cpuUsage(before);
    return { 'decisions a second': (1000 * approved) / elapsedMs, 'its CPU µs': (user + system) / approved };
  };
}

function figuresOf({ latencyMs, refused, lost, rounds, cpuUs }: RecordsLoad): Figures {
  return { 'p50 ms': latencyMs.p50, 'p99 ms': latencyMs.p99, refused, lost, rounds, 'CPU µs of all': cpuUs };
}

/** The subjects take short turns, because V8 shrinks the heap of a network that has rested, and that network is then slower for a while. */
async function warmUp<Subject>(
  subjects: readonly Subject[],
  work: (subject: Subject) => Promise<unknown>,
): Promise<void> {
  for (let turn = 0; turn < WARM_TURNS; turn++) for (const subject of subjects) await work(subject);
}

/** Measures both subjects in each turn. The order alternates, so that neither is always the first. */
async function inTurns<Subject>(
  what: string,
  subjects: readonly Subject[],
  measure: (subject: Subject) => Promise<Figures>,
): Promise<void> {
  const turns: Figures[][] = [];
  for (let turn = 0; turn < Number(options.turns); turn++) {
    const pair: Figures[] = [];
    for (const i of turn % 2 === 0 ? [0, 1] : [1, 0]) {
      pair[i] = await measure(subjects[i]!);
      console.log(`${what}, ${builds[i]}: ${textOf(pair[i])}`);
    }
    turns.push(pair);
  }
  for (const name of Object.keys(turns[0]![0]!)) {
    const pairs = turns.map((pair) => pair.map((figures) => figures[name]!));
    addRow(`${what}: ${name}`, pairs);
  }
}

function addRow(name: string, turns: Row['turns']): void {
  const own = medianOf(turns.map((pair) => pair[0]!));
  const other = medianOf(turns.map((pair) => pair[1]!));
  const ratio = medianOf(turns.map(([first, second]) => (first === second ? 1 : first! / second!)));
  rows.push({ name, values: { own, other, ratio }, turns });
}

function cellsOf({ name, values: { own, other, ratio } }: Row): string[] {
  return [name, own.toFixed(0), other.toFixed(0), ratio.toFixed(2)];
}

function textOf(figures: Figures): string {
  return Object.entries(figures)
    .map(([name, value]) => `${name} ${Math.round(value)}`)
    .join(', ');
}
