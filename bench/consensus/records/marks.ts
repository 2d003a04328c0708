/** The workload `records`: JSON records over HTTP to validators with an ONNX model. Its results are ratios within one run, each with a goal. */
import { MAX_RECORD_KEYS } from '../../../src/app/records.ts';
import { BenchNetwork } from '../network.ts';
import { highestRates, type Subject } from './highest-rate.ts';
import { RecordsClient, type RecordsLoad } from './load.ts';
import { type NetworkOptions, RecordsNetwork } from './network.ts';

const P99_LIMIT_MS = 1000;
/** The rates at which the searches begin, by the number of validators. The search for opaque proposals begins some steps higher. */
const FIRST_RATE = { four: 1250, ten: 262 };
const OPAQUE_FIRST_STEP = 6;
const KEYS_WARM_TURNS = 12;
const FINALITY_TURNS = 11;
const [TREES, MANY_TREES] = [100, 6000];
/** Far more than two cores decide with so many trees, or with ten validators. */
const FLOOD_RATE = 4000;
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

type Goal = { readonly least: number } | { readonly most: number };

export class RecordsBench {
  readonly marks: Mark[] = [];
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
    if (!wants('rate') && !wants('overload')) return;
    await this.#with({ pq, validators, trees: TREES }, async (client) => {
      if (wants('rate')) await this.#highest([this.#recordsSubject(client)], FIRST_RATE.ten);
      if (wants('overload')) await this.#flood(client, `${validators} validators`);
    });
  }

  async #measureFour(wants: (row: string) => boolean): Promise<void> {
    const { pq, against, highest: known } = this.#options;
    const four = { pq, validators: 4, trees: TREES };
    let highest = known ?? 0;
    const needsSearch = known === undefined && ['rate', 'ceiling', 'overload', 'keys'].some(wants);
    if (needsSearch || wants('finality') || wants('overload')) {
      await this.#withBuilds(four, wants('rate') || wants('finality') ? against : undefined, async (clients) => {
        if (wants('finality')) await this.#finality(clients);
        if (needsSearch) highest = await this.#rates(clients, wants('ceiling'));
        if (!wants('overload')) return;
        const { finalizedPerSecond, latencyMs } = await this.#overload(clients[0]!, highest, 'four validators');
        this.#mark('decided under that load, against the highest rate', finalizedPerSecond, highest, { least: 0.9 });
        this.#mark('p99 under that load, against its limit (ms)', latencyMs.p99, P99_LIMIT_MS, { most: 4 });
      });
    }
    if (wants('trees'))
      await this.#with({ ...four, trees: MANY_TREES }, (client) => this.#flood(client, `${MANY_TREES} trees`));
    if (!wants('keys')) return;
    // Without a delay, rounds take all free processor time, whatever a record costs.
    const paced = { ...four, settings: ['--round-delay', '100'] };
    await this.#with(paced, (full) => this.#with(paced, (fresh) => this.#keys(full, fresh, highest), 'fresh'), 'full');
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
    const medians = clients.map((): number[] => []);
    const turns = this.#options.quick ? 1 : FINALITY_TURNS;
    // The turns are short, also to warm up: after a longer pause, V8 shrinks the heap, and a network is slower for a while.
    for (let turn = 0; turn < turns; turn++) for (const client of clients) await client.load(50, this.#seconds(2));
    for (let turn = 0; turn < turns; turn++) {
      for (const [i, client] of clients.entries()) {
        medians[i]!.push(shown(client, await client.load(LIGHT_LOAD, this.#seconds(2))).latencyMs.p50);
      }
    }
    const [own, other] = medians.map(medianOf);
    if (other === undefined) return;
    this.#mark('median finality at 10 a second, against the other build (ms)', own!, other, { most: 1 });
  }

  /** Returns the highest rate of the first client. */
  async #rates(clients: readonly RecordsClient[], hasCeiling: boolean): Promise<number> {
    const network = hasCeiling ? await BenchNetwork.start('opaque', 4) : undefined;
    try {
      const subjects = clients.map((client) => this.#recordsSubject(client));
      const rates = await this.#highest([...subjects, ...(network ? [opaqueSubject(network)] : [])], FIRST_RATE.four);
      if (rates.includes(0)) throw new Error('A network held no rate, so there is no ratio: use a quieter machine.');
      const [own, other] = rates as [number, number];
      if (clients.length > 1) this.#mark('highest rate, against the other build', own, other, { least: 1.8 });
      if (hasCeiling) this.#mark('highest rate, against opaque proposals', own, rates.at(-1)!, { least: 0.22 });
      return own;
    } finally {
      await network?.stop();
    }
  }

  #recordsSubject(client: RecordsClient): Subject {
    return {
      firstStep: 0,
      holds: async (perSecond, seconds) => {
        const load = shown(client, await client.load(perSecond, seconds));
        return load.approved === load.submitted && load.latencyMs.p99 <= P99_LIMIT_MS;
      },
    };
  }

  async #highest(subjects: readonly Subject[], first: number): Promise<number[]> {
    const rates = await highestRates(subjects, first, this.#options.quick);
    process.stderr.write(`  highest rates: ${rates.join(', ')} a second\n`);
    return rates;
  }

  /** Overloads a network that may miss the limit of latency at every rate. The rate that it decides under a flood counts as its highest. */
  async #flood(client: RecordsClient, where: string): Promise<void> {
    const first = shown(client, await client.load(FLOOD_RATE, this.#seconds(10)));
    this.#mark(`accepted records that expire or are lost in a first flood, ${where}`, ...lostOf(first));
    const { finalizedPerSecond } = shown(client, await client.load(FLOOD_RATE, this.#seconds(6)));
    await this.#overload(client, finalizedPerSecond, where);
  }

  async #overload(client: RecordsClient, rate: number, where: string): Promise<RecordsLoad> {
    const load = shown(client, await client.load(Math.round(OVERLOAD * rate), this.#seconds(12)));
    const what = `accepted records that expire or are lost at ${OVERLOAD} times ${Math.round(rate)}/s, ${where}`;
    this.#mark(what, ...lostOf(load));
    return load;
  }

  /** One network has a full table of keys, and the other gets its first keys. Both take the same loads in turn. */
  async #keys(full: RecordsClient, fresh: RecordsClient, highest: number): Promise<void> {
    const share = this.#options.quick ? 0.01 : 1;
    for (let keys = 0; keys < share * MAX_RECORD_KEYS; ) {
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

  #mark(what: string, measured: number, base: number, goal: Goal): void {
    const value = measured / base;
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

function markRow({ what, figures, value, goal, isMet }: Mark): string {
  return `| ${what} | ${figures} | ${value.toFixed(2)} | ${goal} | ${isMet ? 'met' : 'missed'} |`;
}

function opaqueSubject(network: BenchNetwork): Subject {
  return {
    firstStep: OPAQUE_FIRST_STEP,
    holds: async (perSecond, seconds) => {
      const { decisions, submitted, latencyMs } = await network.load({ perSecond, seconds });
      process.stderr.write(`  opaque ${perSecond}/s offered: p99 ${Math.round(latencyMs.p99)} ms\n`);
      return decisions.APPROVED === submitted && latencyMs.p99 <= P99_LIMIT_MS;
    },
  };
}

export function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

function lostOf({ lost, approved }: RecordsLoad): [number, number, Goal] {
  return [lost, approved + lost, { most: 0 }];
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
