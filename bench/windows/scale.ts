/** The cost of a record in one validator whose windows have few or very many customers, or one busy terminal. */
import { randomBytes, randomInt } from 'node:crypto';
import { openWindows } from '../../src/member/windows/database.ts';
import { WindowBook } from '../../src/member/windows/window-book.ts';
import { Counter } from '../../src/records/windows/counter.ts';
import { readWindowSets } from '../../src/records/windows/window-set.ts';
import { RecordsClient } from '../consensus/records/load.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { costsInTurns } from '../consensus/records/record-cost.ts';
import { recordJson } from '../consensus/records/workload.ts';
import { PQ } from './cards.ts';

export interface Load {
  readonly customers: number;
  /** True if one terminal has half of all records. */
  readonly hasBusyTerminal?: boolean;
}

export interface Scale {
  readonly cpuUs: number;
  /** The validator's private memory after the load. */
  readonly memoryMb: number;
  /** From the start of the process until it is ready. */
  readonly startMs: number;
}

/** Counts one record of each customer in the windows of a home, as a validator would. */
async function fill(home: string, file: string, customers: number): Promise<void> {
  const [[set], nowMs] = [await readWindowSets([file]), Date.now()];
  const book = new WindowBook(await openWindows(home), () => randomBytes(16));
  const series = book.progressFor(set!, nowMs).map((each) => each!.series);
  const counter = new Counter(set!, series, book.pages, book.head.secret);
  for (let i = 0; i < customers; i++) {
    const record = counter.place(counter.read({ applicant: { name: `Customer ${i}` }, amount: 10 }), nowMs, true);
    for (const place of counter.series.keys()) counter.count(record, place, nowMs);
    if (!book.pages.isFlushDue && i < customers - 1) continue;
    await book.flush();
    while (book.tidy(0));
  }
  await book.flush();
  await book.close();
}

/** Each record has a customer that is drawn from the known ones. All validators run at once, and take turns with their loads. */
export function scales(
  loads: readonly Load[],
  started: readonly [RecordsNetwork, RecordsClient][] = [],
): Promise<Scale[]> {
  const load = loads[started.length];
  if (load === undefined) return measure(started);
  const { customers, hasBusyTerminal } = load;
  const recordOf = (i: number): string => {
    const json = recordJson(i, true).replace(/Customer \d+/, `Customer ${randomInt(customers)}`);
    return hasBusyTerminal && i % 2 === 0 ? json.replace(/"score":\d+/, '"score":0') : json;
  };
  // A rule on the windows would fire for few customers, and make the loads unlike.
  const policy = { trees: 100, isNative: true, hasWindows: true };
  const prepare = (home: string, windows: string): Promise<void> => fill(home, windows, customers);
  return RecordsNetwork.run({ pq: PQ, validators: 1, ...policy, prepare }, async (network) => {
    const name = `${customers} customers${hasBusyTerminal ? ', a busy terminal' : ''}`;
    return scales(loads, [...started, [network, await RecordsClient.connect(network, name, recordOf)]]);
  });
}

async function measure(started: readonly [RecordsNetwork, RecordsClient][]): Promise<Scale[]> {
  const costs = await costsInTurns(
    started.map(([, client]) => client),
    false,
  );
  return started.map(([network], i) => ({
    cpuUs: costs[i]!,
    memoryMb: network.anonymousMb(),
    startMs: network.startMs,
  }));
}
