/** The workload `records`: JSON records over HTTP to validators with an ONNX model. Its results are ratios within one run, each with a goal. */
import { MAX_RECORD_KEYS } from '../../../src/app/records.ts';
import { BenchNetwork } from '../network.ts';
import { RecordsClient, type RecordsLoad } from './load.ts';
import { type NetworkOptions, RecordsNetwork } from './network.ts';

const P99_LIMIT_MS = 1000;
/** Rates are 1000 a second times a power of this. */
const STEP = 1.25;
const [TREES, MANY_TREES] = [100, 6000];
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
    const { pq, isSelected, orders } = this.#options;
    const wants = (row: string): boolean => isSelected(`records n=${validators} ${row}`);
    if (orders !== undefined) {
      if (!wants('trees')) return;
      const trees = wants('') ? TREES : MANY_TREES;
      return this.#with({ pq, validators, trees }, async (client) => {
        for (const { perSecond, seconds } of orders) shown(await client.load(perSecond, seconds));
      });
    }
    if (validators === 4) return this.#measureFour(wants);
    if (!wants('overload')) return;
    await this.#with({ pq, validators, trees: TREES }, async (client) => {
      await this.#overload(client, await this.#highestRecords(client, 640), `${validators} validators`);
    });
  }

  async #measureFour(wants: (row: string) => boolean): Promise<void> {
    const { pq, against } = this.#options;
    const four = { pq, validators: 4, trees: TREES };
    const [ratesCompared, finalityCompared] = ['rate', 'finality'].map((row) => against !== undefined && wants(row));
    let { highest = 0 } = this.#options;
    const needsSearch = highest === 0 && ['rate', 'ceiling', 'overload', 'keys'].some(wants);
    let p50Ms = 0;
    if (needsSearch || wants('finality') || wants('overload')) {
      await this.#with(four, async (client) => {
        if (wants('finality')) p50Ms = await this.#finality(client);
        if (needsSearch) highest = await this.#highestRecords(client, 3906);
        if (!wants('overload')) return;
        const { finalizedPerSecond, latencyMs } = await this.#overload(client, highest, 'four validators');
        this.#mark('decided under that load, against the highest rate', finalizedPerSecond, highest, { least: 0.9 });
        this.#mark('p99 under that load, against its limit (ms)', latencyMs.p99, P99_LIMIT_MS, { most: 4 });
      });
    }
    if (ratesCompared || finalityCompared) {
      await this.#with({ ...four, pq: against! }, async (client) => {
        if (finalityCompared) {
          this.#mark(
            'median finality at 10 a second, against the other build (ms)',
            p50Ms,
            await this.#finality(client),
            { most: 1 },
          );
        }
        if (ratesCompared) {
          this.#mark('highest rate, against the other build', highest, await this.#highestRecords(client, 1953), {
            least: 1.8,
          });
        }
      });
    }
    if (wants('ceiling'))
      this.#mark('highest rate, against opaque proposals', highest, await this.#highestOpaque(), { least: 0.22 });
    if (wants('trees')) {
      await this.#with({ ...four, trees: MANY_TREES }, async (client) => {
        const { finalizedPerSecond } = shown(await client.load(4000, this.#seconds(5)));
        await this.#overload(client, finalizedPerSecond, `${MANY_TREES} trees`);
      });
    }
    if (wants('keys')) await this.#with(four, (client) => this.#keys(client, highest));
  }

  #with(options: NetworkOptions, work: (client: RecordsClient) => Promise<void>): Promise<void> {
    process.stderr.write(`records, n = ${options.validators}, ${options.trees} trees, ${options.pq}\n`);
    return RecordsNetwork.run(options, async (network) => work(await RecordsClient.connect(network)));
  }

  async #finality(client: RecordsClient): Promise<number> {
    await client.load(50, this.#seconds(4));
    return shown(await client.load(LIGHT_LOAD, this.#seconds(10))).latencyMs.p50;
  }

  async #highestRecords(client: RecordsClient, first: number): Promise<number> {
    // The compilers need this long for all processes on few cores.
    await client.load(first / 2, this.#seconds(4));
    await client.load(first, this.#seconds(6));
    return this.#highest(first, async (perSecond) => {
      const load = shown(await client.load(perSecond, this.#seconds(5)));
      return load.approved === load.submitted && load.latencyMs.p99 <= P99_LIMIT_MS;
    });
  }

  async #highestOpaque(): Promise<number> {
    process.stderr.write('opaque, n = 4\n');
    const network = await BenchNetwork.start('opaque', 4);
    try {
      await network.load({ perSecond: 4000, seconds: this.#seconds(6) });
      return await this.#highest(11_921, async (perSecond) => {
        const { decisions, submitted, latencyMs } = await network.load({ perSecond, seconds: this.#seconds(5) });
        process.stderr.write(`  ${perSecond}/s offered: p99 ${Math.round(latencyMs.p99)} ms\n`);
        return decisions.APPROVED === submitted && latencyMs.p99 <= P99_LIMIT_MS;
      });
    } finally {
      await network.stop();
    }
  }

  /** The highest rate that `holds`, in steps of a quarter. It goes two steps at a time from `first`, and then tries the step between. */
  async #highest(first: number, holds: (perSecond: number) => Promise<boolean>): Promise<number> {
    const rateAt = (step: number): number => Math.round(first * STEP ** step);
    if (this.#options.quick) return (await holds(rateAt(-8))) ? rateAt(-8) : rateAt(-10);
    let step = 0;
    if (await holds(first)) while (await holds(rateAt(step + 2))) step += 2;
    else {
      do step -= 2;
      while (rateAt(step) >= LIGHT_LOAD && !(await holds(rateAt(step))));
    }
    const highest = rateAt((await holds(rateAt(step + 1))) ? step + 1 : step);
    process.stderr.write(`  highest rate: ${highest}/s\n`);
    return highest;
  }

  async #overload(client: RecordsClient, rate: number, where: string): Promise<RecordsLoad> {
    const load = shown(await client.load(Math.round(OVERLOAD * rate), this.#seconds(12)));
    const what = `accepted records that expire or are lost at ${OVERLOAD} times ${Math.round(rate)}/s, ${where}`;
    this.#mark(what, load.lost, load.approved + load.lost, { most: 0 });
    return load;
  }

  /** Both ends are measured at the same rate. The records of the warm-up have no keys. */
  async #keys(client: RecordsClient, highest: number): Promise<void> {
    const share = this.#options.quick ? 0.01 : 1;
    const rate = Math.round(0.7 * highest);
    const seconds = (share * MEASURED_KEYS) / rate;
    await client.load(rate, this.#seconds(8), false);
    const first = shown(await client.load(rate, seconds));
    for (let keys = first.approved; keys < share * MAX_RECORD_KEYS; ) {
      keys += shown(await client.load(highest, Math.min(30, (share * MAX_RECORD_KEYS - keys) / highest))).approved;
    }
    const last = shown(await client.load(rate, seconds));
    this.#mark('CPU time of a record with a full table of keys, against the first keys (µs)', last.cpuUs, first.cpuUs, {
      most: 1.2,
    });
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

function shown(load: RecordsLoad): RecordsLoad {
  const { perSecond, finalizedPerSecond, latencyMs, cpuUs, clientCpuUs, anonymousMb, others, lost } = load;
  const round = Math.round;
  process.stderr.write(
    `  ${perSecond}/s offered: ${round(finalizedPerSecond)}/s decided, p50 ${round(latencyMs.p50)} ms, p99 ${round(latencyMs.p99)} ms, ` +
      `CPU ${round(cpuUs)} µs (client ${round(clientCpuUs)}), ${round(anonymousMb)} MB, others ${round(100 * (others ?? Number.NaN))} %, ` +
      `${JSON.stringify({ ...load.decisions, ...load.failed, lost })}\n`,
  );
  return load;
}
