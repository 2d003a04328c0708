/** The workload `records`: JSON records over HTTP to validators with an ONNX model. Its results are ratios within one run, each with a goal. */
import { MAX_RECORD_KEYS } from '../../../src/app/records.ts';
import { BenchNetwork } from '../network.ts';
import { highestRates, P99_LIMIT_MS, type Subject } from './highest-rate.ts';
import { RecordsClient, type RecordsLoad } from './load.ts';
import { type NetworkOptions, RecordsNetwork } from './network.ts';
import { costsInTurns } from './record-cost.ts';
import { POLICY_SETTINGS } from './workload.ts';

/** The rate at which the searches begin. The search for opaque proposals begins some steps higher. */
const FIRST_RATE = 1250;
const OPAQUE_FIRST_STEP = 6;
const KEYS_WARM_TURNS = 12;
const [FINALITY_WARM_TURNS, FINALITY_TURNS] = [11, 21];
const [FIXED_RATE, FIXED_TURNS] = [500, 15];
const CPU_TURNS = 9;
const [TREES, MANY_TREES] = [100, 6000];
/** Far more than two cores decide with so many trees, or with ten validators. */
const FLOOD_RATE = 4000;
/** More than two cores decide with four validators. */
const FULL_RATE = 7000;
const LIGHT_LOAD = 10;
const OVERLOAD = 3;
const MEASURED_KEYS = 100_000;

export interface RecordsOptions {
  /** The `pq.js` that is measured, and that of another build to compare it with. */
  readonly pq: string;
  readonly against: string | undefined;
  readonly isSelected: (label: string) => boolean;
  readonly quick: boolean;
  /** The highest rate of four validators, if it is known from an earlier run. */
  readonly highest: number | undefined;
  /** Loads that are measured in place of the marks, for profiles. */
  readonly orders: readonly { readonly perSecond: number; readonly seconds: number }[] | undefined;
}

export interface Mark {
  readonly what: string;
  readonly figures: string;
  readonly value: number;
  readonly goal: string;
  readonly isMet: boolean;
}

/** The processor time of one validator with its model. */
export interface Cost {
  readonly network: string;
  /** For one record at full load, without the rounds. */
  readonly recordUs: number;
  /** For one round at light load. */
  readonly roundMs: number;
}

type Goal = { readonly least: number } | { readonly most: number };

export class RecordsBench {
  readonly marks: Mark[] = [];
  readonly costs: Cost[] = [];
  /** Times and rates of the measured build. They hold only for this machine. */
  readonly figures: { readonly what: string; readonly value: number }[] = [];
  readonly #options: RecordsOptions;

  constructor(options: RecordsOptions) {
    this.#options = options;
  }

  async measure(validators: number): Promise<void> {
    const { pq, against, isSelected, orders } = this.#options;
    const wants = (row: string): boolean => isSelected(`records n=${validators} ${row}`);
    if (orders !== undefined) {
      if (!wants('trees')) return;
      const options = { pq, validators, trees: wants('') ? TREES : MANY_TREES };
      return this.#withBuilds(options, against, async (clients) => {
        for (const { perSecond, seconds } of orders) {
          for (const client of clients) shown(client, await client.load(perSecond, seconds));
        }
      });
    }
    if (validators === 4) return this.#measureFour(wants);
    // Seven validators show only their costs.
    const [hasFlood, hasFixed] = ['overload', 'fixed'].map((row) => validators !== 7 && wants(row));
    if (!hasFlood && !hasFixed && !wants('cpu')) return;
    const where = `${validators} validators`;
    await this.#withBuilds(
      { pq, validators, trees: TREES },
      hasFlood || hasFixed ? against : undefined,
      async (clients) => {
        await this.#firstFlood(clients, where);
        if (hasFixed) await this.#fixedRate(clients, where);
        if (hasFlood) await this.#flood(clients[0]!, where);
        if (wants('cpu')) await this.#cpu(clients.slice(0, 1), validators);
      },
    );
  }

  async #measureFour(wants: (row: string) => boolean): Promise<void> {
    const { pq, against, highest: known } = this.#options;
    const four = { pq, validators: 4, trees: TREES };
    let highest = known ?? 0;
    const needsSearch = known === undefined && ['rate', 'ceiling', 'overload', 'keys'].some(wants);
    if (needsSearch || ['finality', 'overload', 'cpu'].some(wants)) {
      await this.#withBuilds(four, ['rate', 'finality', 'cpu'].some(wants) ? against : undefined, async (clients) => {
        if (wants('finality')) await this.#finality(clients);
        if (needsSearch) highest = await this.#rates(clients, wants('ceiling'));
        if (wants('cpu')) await this.#cpu(clients, 4);
        if (!wants('overload')) return;
        const { finalizedPerSecond, latencyMs } = await this.#overload(clients[0]!, highest, 'four validators');
        this.#mark('decided under that load, against the highest rate', finalizedPerSecond, highest, { least: 0.9 });
        this.#mark('p99 under that load, against its limit (ms)', latencyMs.p99, P99_LIMIT_MS, { most: 4 });
      });
    }
    if (wants('trees'))
      await this.#with({ ...four, trees: MANY_TREES }, async (client) => {
        await this.#firstFlood([client], `${MANY_TREES} trees`);
        await this.#flood(client, `${MANY_TREES} trees`);
      });
    if (wants('windows')) {
      const native = { ...four, isNative: true, hasWindows: true };
      await this.#with(native, (own) => this.#with(four, (plain) => this.#windows(own, plain)), 'windows');
    }
    if (wants('policy')) await this.#policy(four);
    if (!wants('keys')) return;
    // Without a delay, rounds take all free processor time, whatever a record costs.
    const paced = { ...four, settings: ['--round-delay', '100'] };
    await this.#with(paced, (full) => this.#with(paced, (fresh) => this.#keys(full, fresh, highest), 'fresh'), 'full');
  }

  /** The setup that catches fraud. The other build runs without a schema, because release 0.2.0 has none. */
  async #policy(four: NetworkOptions): Promise<void> {
    const { against, quick } = this.#options;
    const setup = { ...four, isNative: true, hasWindows: true, settings: POLICY_SETTINGS };
    const names = ['a policy', 'a policy with a schema'];
    await this.#withBuilds(setup, against, ([plain, ...others]) =>
      this.#with(
        { ...setup, hasSchema: true },
        async (checked) => {
          const costs = await costsInTurns([plain!, checked, ...others], quick);
          for (const [i, name] of names.entries()) {
            const what = `CPU time of a record in each validator under ${name}`;
            if (others.length > 0)
              this.#mark(`${what}, against the other build (µs)`, costs[i]!, costs[2]!, { most: 0.5 });
          }
          const what = 'CPU time of a record in each validator with a schema, against none (µs)';
          this.#mark(what, costs[1]!, costs[0]!, { most: 1.1 });
        },
        'schema',
      ),
    );
  }

  async #windows(windowed: RecordsClient, plain: RecordsClient): Promise<void> {
    const [own, other] = await this.#highest(
      [windowed, plain].map((client) => this.#recordsSubject(client)),
      FIRST_RATE,
    );
    this.#mark('highest rate with native trees and twelve windows, against ONNX alone', own!, other!, { least: 0.6 });
    await this.#cpu([windowed], 4, ', native trees and twelve windows');
  }

  /** The same loads in turn. The order alternates, so that no client is always the first. Returns the results of each client. */
  async #inTurns(
    clients: readonly RecordsClient[],
    turns: number,
    perSecond: number,
    seconds: number,
  ): Promise<RecordsLoad[][]> {
    const loads = clients.map((): RecordsLoad[] => []);
    for (let turn = 0; turn < (this.#options.quick ? 1 : turns); turn++) {
      const order = [...clients.entries()];
      for (const [i, client] of turn % 2 === 0 ? order : order.reverse())
        loads[i]!.push(shown(client, await client.load(perSecond, this.#seconds(seconds))));
    }
    return loads;
  }

  async #fixedRate(clients: readonly RecordsClient[], where: string): Promise<void> {
    const [own = [], other] = await this.#inTurns(clients, FIXED_TURNS, FIXED_RATE, 4);
    const at = `at ${FIXED_RATE} a second, ${where}`;
    this.#mark(`accepted records that expire or are lost ${at}`, ...lostOf(...own));
    const p99 = ({ latencyMs }: RecordsLoad): number => latencyMs.p99;
    this.#figure(`p99 of the median turn ${at}, ms`, medianOf(own.map(p99)));
    if (other === undefined) return;
    this.#mark(`p99 ${at}, against the other build (ms)`, ...medianTurn(own, other, p99), { most: 0.9 });
    const [refused, before] = [own, other].map((loads) => loads.reduce((sum, load) => sum + load.refused, 0));
    this.#mark(`refused records ${at}, against the other build`, refused!, before!, { most: 0.5 });
  }

  /** Full load is the rate that the first client's network decides under a flood: the median of three. */
  async #cpu(clients: readonly RecordsClient[], validators: number, setting = ''): Promise<void> {
    const [floods] = await this.#inTurns(clients, 3, validators === 4 ? FULL_RATE : FLOOD_RATE, 4);
    const rate = Math.round(medianOf(floods!.map(({ finalizedPerSecond }) => finalizedPerSecond)));
    const full = await this.#inTurns(clients, CPU_TURNS, rate, 4);
    const light = await this.#inTurns(clients, CPU_TURNS, LIGHT_LOAD, 2);
    for (const [i, loads] of full.entries()) {
      const roundUs = medianOf(light[i]!.map(({ cpuUs, approved, rounds }) => (cpuUs * approved) / rounds));
      const recordUs = medianOf(loads.map(({ cpuUs, approved, rounds }) => cpuUs - (rounds * roundUs) / approved));
      const network = `${validators} validators${setting}${i === 0 ? '' : ', the other build'}`;
      this.costs.push({ network, recordUs: recordUs / validators, roundMs: roundUs / 1000 / validators });
    }
    const [own = [], other] = full;
    this.#mark(
      `accepted records that expire or are lost at full load, ${validators} validators${setting}`,
      ...lostOf(...floods!, ...own),
    );
    if (other === undefined || validators !== 4) return;
    const what = 'CPU time of a record at full load, against the other build (µs)';
    this.#mark(what, ...medianTurn(own, other, ({ cpuUs }) => cpuUs), { most: 1 });
  }

  #with(options: NetworkOptions, work: (client: RecordsClient) => Promise<void>, name = 'records'): Promise<void> {
    process.stderr.write(`${name}: n = ${options.validators}, ${options.trees} trees, ${options.pq}\n`);
    return RecordsNetwork.run(options, async (network) => work(await RecordsClient.connect(network, name)));
  }

  /** The networks of both builds run at once, and get their loads in turn. An idle network makes no blocks. */
  #withBuilds(
    options: NetworkOptions,
    against: string | undefined,
    work: (clients: readonly RecordsClient[]) => Promise<void>,
  ): Promise<void> {
    return this.#with(options, (own) =>
      against === undefined
        ? work([own])
        : this.#with({ ...options, pq: against }, (other) => work([own, other]), 'other'),
    );
  }

  async #finality(clients: readonly RecordsClient[]): Promise<void> {
    const turns = this.#options.quick ? 1 : FINALITY_WARM_TURNS;
    // The turns are short, also to warm up: after a longer pause, V8 shrinks the heap, and a network is slower for a while.
    for (let turn = 0; turn < turns; turn++) for (const client of clients) await client.load(50, this.#seconds(2));
    const loads = await this.#inTurns(clients, FINALITY_TURNS, LIGHT_LOAD, 2);
    const [own, other] = loads.map((each) => medianOf(each.map(({ latencyMs }) => latencyMs.p50)));
    this.#figure('median finality at 10 a second, ms', own!);
    if (other === undefined) return;
    this.#mark('median finality at 10 a second, against the other build (ms)', own!, other, { most: 1.05 });
    const [ownUs, otherUs] = loads.map((each) => medianOf(each.map(({ cpuUs }) => cpuUs)));
    this.#mark('CPU time of a record at 10 a second, against the other build (µs)', ownUs!, otherUs!, { most: 1.05 });
  }

  /** Returns the highest rate of the first client. */
  async #rates(clients: readonly RecordsClient[], hasCeiling: boolean): Promise<number> {
    const network = hasCeiling ? await BenchNetwork.start('opaque', 4) : undefined;
    try {
      const subjects = clients.map((client) => this.#recordsSubject(client));
      const rates = await this.#highest([...subjects, ...(network ? [opaqueSubject(network)] : [])], FIRST_RATE);
      if (rates.includes(0)) throw new Error('A network held no rate, so there is no ratio: use a quieter machine.');
      const [own, other] = rates as [number, number];
      this.#figure('highest rate of four validators, records a second', own);
      if (clients.length > 1) this.#mark('highest rate, against the other build', own, other, { least: 0.8 });
      if (hasCeiling) this.#mark('highest rate, against opaque proposals', own, rates.at(-1)!, { least: 0.22 });
      return own;
    } finally {
      await network?.stop();
    }
  }

  #recordsSubject(client: RecordsClient): Subject {
    return {
      name: client.name,
      load: async (perSecond, seconds) => shown(client, await client.load(perSecond, seconds)),
    };
  }

  async #highest(subjects: readonly Subject[], first: number): Promise<number[]> {
    const rates = await highestRates(subjects, first, this.#options.quick);
    process.stderr.write(`  highest rates: ${rates.join(', ')} a second\n`);
    return rates;
  }

  /** The first load that the networks get. */
  async #firstFlood(clients: readonly RecordsClient[], where: string): Promise<void> {
    const [own, other] = (await this.#inTurns(clients, 1, FLOOD_RATE, 10)).flat();
    this.#mark(`accepted records that expire or are lost in a first flood, ${where}`, ...lostOf(own!));
    if (other === undefined) return;
    this.#mark(`records taken in it, against the other build`, own!.approved, other.approved, { least: 3 });
  }

  /** Overloads a network that may miss the limit of latency at every rate. The rate that it decides under a flood counts as its highest. */
  async #flood(client: RecordsClient, where: string): Promise<void> {
    const { finalizedPerSecond } = shown(client, await client.load(FLOOD_RATE, this.#seconds(6)));
    await this.#overload(client, finalizedPerSecond, where);
  }

  async #overload(client: RecordsClient, rate: number, where: string): Promise<RecordsLoad> {
    const load = shown(client, await client.load(Math.round(OVERLOAD * rate), this.#seconds(12)));
    const what = `accepted records that expire or are lost at ${OVERLOAD} times ${Math.round(rate)}/s, ${where}`;
    this.#mark(what, ...lostOf(load));
    this.#figure(`p99 under overload, ${where}, ms`, load.latencyMs.p99);
    return load;
  }

  /** One network has a full table of keys, and the other gets its first keys. Both take the same loads in turn. */
  async #keys(full: RecordsClient, fresh: RecordsClient, highest: number): Promise<void> {
    const share = this.#options.quick ? 0.01 : 1;
    for (let keys = 0; keys < share * MAX_RECORD_KEYS;) {
      keys += shown(full, await full.load(Math.round(1.25 * highest), this.#seconds(30))).approved;
    }
    const rate = Math.round(0.7 * highest);
    for (let turn = 0; turn < (this.#options.quick ? 1 : KEYS_WARM_TURNS); turn++) {
      await fresh.load(rate, this.#seconds(4), false);
      await full.load(rate, this.#seconds(1));
    }
    const cpuUs: [number[], number[]] = [[], []];
    for (let keys = 0; keys < share * MEASURED_KEYS; keys += rate * this.#seconds(4)) {
      for (const [i, client] of [full, fresh].entries()) {
        cpuUs[i]!.push(shown(client, await client.load(rate, this.#seconds(4))).cpuUs);
      }
    }
    const what = 'CPU time of a record with a full table of keys, against the first keys (µs)';
    this.#mark(what, medianOf(cpuUs[0]), medianOf(cpuUs[1]), { most: 1.2 });
  }

  #seconds(full: number): number {
    return this.#options.quick ? full / 4 : full;
  }

  #figure(what: string, value: number): void {
    this.figures.push({ what, value });
  }

  #mark(what: string, measured: number, base: number, goal: Goal): void {
    const value = measured === 0 ? 0 : measured / base;
    const [text, isMet] =
      'least' in goal ? [`≥ ${goal.least}`, value >= goal.least] : [`≤ ${goal.most}`, value <= goal.most];
    const mark = { what, figures: `${Math.round(measured)} / ${Math.round(base)}`, value, goal: text, isMet };
    this.marks.push(mark);
    process.stderr.write(`${markRow(mark)}\n`);
  }
}

export function marksTable(marks: readonly Mark[]): string {
  return ['| records | figures | ratio | goal | |', '|---|---:|---:|---:|---|', ...marks.map(markRow)].join('\n');
}

export function costsTable(costs: readonly Cost[]): string {
  const rows = costs.map(
    ({ network, recordUs, roundMs }) => `| ${network} | ${Math.round(recordUs)} | ${roundMs.toFixed(1)} |`,
  );
  return ['| CPU time of each validator | a record, µs | a round, ms |', '|---|---:|---:|', ...rows].join('\n');
}

function markRow({ what, figures, value, goal, isMet }: Mark): string {
  return `| ${what} | ${figures} | ${value.toFixed(2)} | ${goal} | ${isMet ? 'met' : 'missed'} |`;
}

function opaqueSubject(network: BenchNetwork): Subject {
  return {
    firstStep: OPAQUE_FIRST_STEP,
    name: 'opaque',
    load: (perSecond, seconds) => network.load({ perSecond, seconds }),
  };
}

export function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** The figures of the turn whose ratio is the median. */
function medianTurn(
  own: readonly RecordsLoad[],
  other: readonly RecordsLoad[],
  figure: (load: RecordsLoad) => number,
): [number, number] {
  const turns = own.map((load, i): [number, number] => [figure(load), figure(other[i]!)]);
  return turns.sort((a, b) => a[0] / a[1] - b[0] / b[1])[turns.length >> 1]!;
}

function lostOf(...loads: readonly RecordsLoad[]): [number, number, Goal] {
  const lost = loads.reduce((sum, load) => sum + load.lost, 0);
  return [lost, loads.reduce((sum, { approved }) => sum + approved, lost), { most: 0 }];
}

function shown({ name }: RecordsClient, load: RecordsLoad): RecordsLoad {
  const { perSecond, finalizedPerSecond, latencyMs, cpuUs, clientCpuUs, anonymousMb, others, lost } = load;
  const round = Math.round;
  process.stderr.write(
    `  ${name} ${perSecond}/s offered: ${round(finalizedPerSecond)}/s decided, p50 ${round(latencyMs.p50)} ms, p99 ${round(latencyMs.p99)} ms, ` +
      `CPU ${round(cpuUs)} µs (client ${round(clientCpuUs)}), ${round(anonymousMb)} MB, others ${round(100 * (others ?? Number.NaN))} %, ` +
      `${JSON.stringify({ ...load.decisions, ...load.failed, lost })}\n`,
  );
  return load;
}
