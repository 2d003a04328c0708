/** Gives the networks of one or two builds the same payments in alternating turns, and collects their figures. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'csv-parse/sync';
import { table } from '../../src/cli/ui/table.ts';
import { RecordsClient } from '../consensus/records/load.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { costsInTurns } from '../consensus/records/record-cost.ts';
import { spreadOf } from '../figures/spread.ts';
import { wholePolicy } from '../pace/setup.ts';
import { CardNetwork, type CardOptions, copyWindows } from './card-network.ts';
import { type Payments, readPayments, recordOf, writeTable } from './payments.ts';
import { differencesOf, type OutputRow, type Result, resultsIn } from './results.ts';

/** Twenty seconds of single records include four flushes of the windows. */
const SIZES = {
  full: { turns: 6, liveSeconds: 20, slowRows: 2500 },
  quick: { turns: 2, liveSeconds: 2, slowRows: 200 },
};
const LIVE_RATE = 100;
const PORTS_PER_BUILD = 20;

interface Setup extends Pick<CardOptions, 'folder' | 'firstPort'> {
  /** This build comes first. */
  readonly builds: readonly string[];
  readonly data: string | undefined;
  readonly isQuick: boolean;
}

export class Comparison {
  readonly #setup: Setup;
  readonly #size: (typeof SIZES)['full'];
  /** For each figure, the values of each build in the order of the turns. */
  readonly #figures = new Map<string, number[][]>();
  #read: Payments | undefined;

  constructor(setup: Setup) {
    this.#setup = setup;
    this.#size = SIZES[setup.isQuick ? 'quick' : 'full'];
  }

  async days(): Promise<void> {
    const { turns } = this.#size;
    const { days } = this.#payments;
    await this.#withCards({ history: await this.#history() }, async (all) => {
      const before = all.map(({ network }) => network.writtenBytes());
      const results = all.map((): Result[] => []);
      await this.#inTurns(async (build, turn) => {
        const output = await this.#propose('table', all[build]!, build, days[turn]!);
        results[build]!.push(...(await resultsIn(output, all[build]!.node)));
      });
      const rows = days.slice(0, turns).flat().length;
      for (const [build, { network }] of all.entries())
        this.#note('table', build, { 'bytes written for a row': (network.writtenBytes() - before[build]!) / rows });
      if (results[1] !== undefined) {
        const differences = differencesOf(results[0]!, results[1]);
        for (const build of all.keys()) this.#note('table', build, { 'rows that differ': differences.length });
        if (differences.length > 0) console.log(`The first difference: ${differences[0]}`);
      }
      await this.#singles('single records after the tables', all, days.slice(turns).flat());
    });
  }

  async live(): Promise<void> {
    await this.#withCards({ history: await this.#history() }, (all) =>
      this.#singles('single records after the import', all, this.#payments.days.flat()),
    );
  }

  async empty(): Promise<void> {
    const { builds, isQuick } = this.#setup;
    await this.#withAll<RecordsNetwork>(
      ({ build, firstPort }, work) => RecordsNetwork.run({ ...wholePolicy(build, 4), firstPort }, work),
      async (all) => {
        const clients = await Promise.all(all.map((network, i) => RecordsClient.connect(network, builds[i]!)));
        for (const [build, us] of (await costsInTurns(clients, isQuick)).entries())
          this.#note('no history', build, { "a validator's CPU time for a record, µs": us });
      },
    );
  }

  async slow(): Promise<void> {
    const { days } = this.#payments;
    await this.#withCards({ settings: ['--plugin', join(import.meta.dirname, 'slow-plugin.ts')] }, (all) =>
      this.#inTurns((build, turn) =>
        this.#propose('slow model', all[build]!, build, days[turn]!.slice(0, this.#size.slowRows)),
      ),
    );
  }

  /** The table of all figures. A ratio is the median of the turns' ratios. */
  lines(): string[] {
    const rows = Array.from(this.#figures, ([name, [own = [], other]]) => {
      if (other === undefined) return [name, spreadOf(own)];
      const ratios = own.map((value, turn) => value / other[turn]!);
      return [name, spreadOf(own), spreadOf(other), ratios.every(Number.isFinite) ? spreadOf(ratios, 2) : ''];
    });
    const header = ['figure', 'this build', 'the other', 'ratio'];
    return rows[0] === undefined ? [] : table(header.slice(0, rows[0].length), rows);
  }

  get #payments(): Payments {
    const { data, isQuick } = this.#setup;
    if (data === undefined) throw new Error('Name the table of card payments with --data.');
    this.#read ??= readPayments(data, isQuick);
    return this.#read;
  }

  /** A home with the windows that the last build has imported. */
  async #history(): Promise<string> {
    const { builds, folder, firstPort } = this.#setup;
    const home = join(folder, 'imported');
    if (existsSync(home)) return home;
    const { history } = this.#payments;
    console.log(`Importing ${history.length} payments.`);
    await CardNetwork.run({ build: builds.at(-1)!, folder, firstPort, validators: 1 }, async (cards) => {
      await cards.send('windows import', writeTable(join(folder, 'history.csv'), history));
      await cards.settled();
      await cards.network.killLast();
      copyWindows(cards.home, home);
    });
    return home;
  }

  /** Returns the rows of the command's output. */
  async #propose(name: string, cards: CardNetwork, build: number, lines: readonly string[]): Promise<OutputRow[]> {
    const file = writeTable(join(this.#setup.folder, 'day.csv'), lines);
    const beganMs = Date.now();
    const { output, seconds, memoryMb } = await cards.send('propose', file);
    await cards.settled();
    const rows = parse<OutputRow>(output, { columns: true });
    this.#note(name, build, {
      'rows a second': lines.length / seconds,
      'longest stall in CPU time, ms': cards.longestStallSince(beganMs).cpuMs,
      'most memory, MB': memoryMb,
      'not approved': rows.filter(({ decision }) => decision !== 'APPROVED').length,
    });
    return rows;
  }

  /** Each record has its own call. The first load only warms the validators up. */
  async #singles(name: string, all: readonly CardNetwork[], lines: readonly string[]): Promise<void> {
    const { liveSeconds } = this.#size;
    const jsonOf = (i: number): string => JSON.stringify(recordOf(lines[i]!));
    const clients = await Promise.all(all.map(({ network }) => RecordsClient.connect(network, name, jsonOf)));
    for (const [build, client] of clients.entries()) {
      await client.load(LIVE_RATE, liveSeconds);
      await all[build]!.settled();
    }
    await this.#inTurns(async (build) => {
      const { latencyMs, submitted, approved } = await clients[build]!.load(LIVE_RATE, liveSeconds);
      const figures = { 'median, ms': latencyMs.p50, 'p99, ms': latencyMs.p99, 'not approved': submitted - approved };
      this.#note(name, build, figures);
      await all[build]!.settled();
    });
  }

  async #inTurns(work: (build: number, turn: number) => Promise<unknown>): Promise<void> {
    const builds = [...this.#setup.builds.keys()];
    for (let turn = 0; turn < this.#size.turns; turn++)
      for (const build of turn % 2 === 0 ? builds : builds.toReversed()) await work(build, turn);
  }

  #note(name: string, build: number, figures: Record<string, number>): void {
    const { builds } = this.#setup;
    for (const [figure, value] of Object.entries(figures)) {
      const key = `${name}: ${figure}`;
      const values = this.#figures.get(key) ?? builds.map((): number[] => []);
      values[build]!.push(value);
      this.#figures.set(key, values);
    }
    const texts = Object.entries(figures).map(([figure, value]) => `${figure} ${value.toFixed(0)}`);
    console.log(`${builds[build]}, ${name}: ${texts.join('; ')}`);
  }

  #withCards(more: Partial<CardOptions>, work: (all: readonly CardNetwork[]) => Promise<void>): Promise<void> {
    return this.#withAll<CardNetwork>(
      (options, use) => CardNetwork.run({ ...options, ...more }, use),
      async (all) => {
        await Promise.all(all.map((cards) => cards.settled()));
        await work(all);
      },
    );
  }

  /** Runs `work` with one network for each build. */
  #withAll<Network>(
    run: (options: CardOptions, use: (network: Network) => Promise<void>) => Promise<void>,
    work: (all: readonly Network[]) => Promise<void>,
    started: readonly Network[] = [],
  ): Promise<void> {
    const { builds, folder, firstPort } = this.#setup;
    const build = builds[started.length];
    if (build === undefined) return work(started);
    const options = { build, folder, firstPort: firstPort && firstPort + PORTS_PER_BUILD * started.length };
    return run(options, (network) => this.#withAll(run, work, [...started, network]));
  }
}
