/**
 * Four validators with one ONNX model of 100 trees, which reads nested numbers, a text and a list. Another build and CometBFT get the same
 * records. Each network gets its first load right after its start, while the others are idle. Later loads take alternating turns.
 * The highest rate is that of a client which keeps 2 000 records waiting. A ratio is the median of the turns' ratios.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { loadText } from '../../src/cli/machine-load.ts';
import { table } from '../../src/cli/ui/table.ts';
import { type Loaded, RecordsClient } from '../consensus/records/load.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { writeTrees } from '../consensus/records/workload.ts';
import { spreadOf } from '../figures/spread.ts';
import { THIS_BUILD } from '../pace/setup.ts';
import { CometNetwork } from './cometbft.ts';

export const ONE_MODEL = 'one ONNX model';

const SIZES = {
  full: { rate: 1500, firstSeconds: 20, warmRecords: 60_000, turns: 6, seconds: 4, records: 20_000 },
  quick: { rate: 200, firstSeconds: 2, warmRecords: 2000, turns: 1, seconds: 1, records: 2000 },
};
const LONE_RATE = 10;
const PORTS_PER_NETWORK = 20;
const NUMBERS = {
  loan: ['amount', 'months', 'rate', 'debt'],
  applicant: ['age', 'income', 'savings', 'rent', 'score', 'delays'],
};
const INPUT = [
  ...Object.entries(NUMBERS).flatMap(([outer, names]) => names.map((name) => `${outer}.${name}`)),
  "equal(channel, 'mobile')",
  'length(items)',
];

interface Options {
  readonly against?: string;
  readonly cometbft?: string;
  readonly port?: number;
  readonly quick?: boolean;
}

interface Side {
  readonly name: string;
  run(firstPort: number | undefined, work: (network: Loaded) => Promise<void>): Promise<void>;
}

/** Record number `i` as JSON, about 400 bytes. */
export function nestedJson(i: number): string {
  const numbersOf = (names: readonly string[]): string =>
    names.map((name, at) => `"${name}":${(i * (at + 7) * 31) % 1000}${at % 3 === 0 ? '.25' : ''}`).join();
  const items = Array.from({ length: 1 + (i % 3) }, (_, at) => `{"name":"part ${at}","price":${(i + at) % 500}}`);
  const applicant = `{"name":"Customer ${i}","city":"Rotterdam",${numbersOf(NUMBERS.applicant)}}`;
  const data = `"loan":{${numbersOf(NUMBERS.loan)}},"applicant":${applicant},"channel":"${i % 2 ? 'mobile' : 'branch'}","purpose":"renovation of a kitchen","items":[${items.join()}]`;
  return `{"kind":"loan","key":"application-${i}","data":{${data}}}`;
}

/** Returns the path of the model. */
export function writeOneModel(folder: string): string {
  const model = join(folder, 'model.onnx');
  writeTrees(model, 100);
  writeFileSync(`${model}.json`, JSON.stringify({ kind: 'loan', input: INPUT }));
  return model;
}

function sidesOf({ against, cometbft }: Options, model: string): Side[] {
  const ofBuild = (name: string, build: string): Side => ({
    name,
    run: (firstPort, work) =>
      RecordsNetwork.run({ pq: resolve(build, 'build/cli/pq.js'), validators: 4, model, firstPort }, work),
  });
  const sides = [ofBuild('this build', THIS_BUILD)];
  if (against !== undefined) sides.push(ofBuild('the other', against));
  if (cometbft !== undefined)
    sides.push({ name: 'CometBFT', run: (firstPort, work) => CometNetwork.run(cometbft, firstPort, work) });
  return sides;
}

class Turns {
  readonly #size: (typeof SIZES)['full'];
  readonly #clients: RecordsClient[] = [];
  /** For each figure, the values of each side in the order of the turns. */
  readonly figures = new Map<string, number[][]>();

  constructor(isQuick: boolean) {
    this.#size = SIZES[isQuick ? 'quick' : 'full'];
  }

  /** Starts the remaining sides one after another, and then lets all take turns. */
  async run([side, ...later]: readonly Side[], port: number | undefined): Promise<void> {
    if (side === undefined) return this.#alternate();
    await side.run(port, async (network) => {
      const client = await RecordsClient.connect(network, side.name, nestedJson);
      this.#clients.push(client);
      await this.#load(client, `first ${this.#size.firstSeconds} seconds`, this.#size.rate, this.#size.firstSeconds);
      await client.saturate(this.#size.warmRecords);
      await this.run(later, port && port + PORTS_PER_NETWORK);
    });
  }

  async #alternate(): Promise<void> {
    const { turns, rate, seconds } = this.#size;
    for (let turn = 0; turn < turns; turn++) {
      const clients = turn % 2 === 0 ? this.#clients : this.#clients.toReversed();
      for (const client of clients) await this.#saturate(client);
      for (const client of clients) await this.#load(client, 'later', rate, seconds);
      for (const client of clients) await this.#load(client, 'later', LONE_RATE, seconds / 2);
    }
  }

  async #saturate(client: RecordsClient): Promise<void> {
    const beforeMs = await client.cpuMs();
    const beganMs = performance.now();
    const approved = await client.saturate(this.#size.records);
    this.#note(client, 'highest rate', {
      'records a second': (1000 * approved) / (performance.now() - beganMs),
      'CPU µs a record': (1000 * ((await client.cpuMs()) - beforeMs)) / approved,
    });
  }

  async #load(client: RecordsClient, when: string, rate: number, seconds: number): Promise<void> {
    const { latencyMs, refused, lost, cpuUs, others } = await client.load(rate, seconds);
    const loaded = { 'p99 ms': latencyMs.p99, 'CPU µs a record': cpuUs / 4, refused, 'expired or lost': lost };
    this.#note(client, `${when}, ${rate} a second`, { 'median ms': latencyMs.p50, ...(rate > LONE_RATE && loaded) });
    console.error(`  ${loadText(others)}`);
  }

  #note(client: RecordsClient, load: string, figures: Record<string, number>): void {
    for (const [figure, value] of Object.entries(figures)) {
      const name = `${load}: ${figure}`;
      const sides = this.figures.get(name) ?? [];
      const side = this.#clients.indexOf(client);
      sides[side] = [...(sides[side] ?? []), value];
      this.figures.set(name, sides);
    }
    const texts = Object.entries(figures).map(([figure, value]) => `${figure} ${value.toFixed(0)}`);
    console.error(`${client.name}, ${load}: ${texts.join('; ')}`);
  }
}

export async function oneModelLines(options: Options): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-one-model-'));
  const sides = sidesOf(options, writeOneModel(folder));
  const turns = new Turns(options.quick === true);
  await turns.run(sides, options.port).finally(() => rmSync(folder, { recursive: true }));
  const rows = Array.from(turns.figures, ([name, [own = [], ...others]]) => {
    const ratios = others.map((other) => own.map((value, turn) => value / other[turn]!));
    const ratioCells = ratios.map((each) => (each.every(Number.isFinite) ? spreadOf(each, 2) : ''));
    return [name, ...[own, ...others].map((values) => spreadOf(values)), ...ratioCells];
  });
  const names = sides.map(({ name }) => name);
  return [
    ...table([ONE_MODEL, ...names, ...names.slice(1).map((name) => `÷ ${name}`)], rows),
    'Four validators judge nested records. The first seconds follow their start, and the later loads follow a warm-up.',
    "Latency runs from a record's planned sending until its certified decision. CPU time is that of one validator with its model.",
    ...(options.quick ? ['With --quick, these figures only show that the benchmark runs.'] : []),
  ];
}
