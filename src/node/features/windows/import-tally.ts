/**
 * Tells whether a series has got all rows of the earlier imports again. An import is known by the digests of its rows, a day at a time. A
 * series has the rows of a day if the same files have come again, or if its rows add up to the same digest.
 */
import { reachMsOf, type Series } from '../../../agent/windows/series.ts';
import type { JsonRecord } from '../../../app/record-format.ts';
import { BoundedMap } from '../../../bounded-map.ts';
import { addDigests, digestOf, type RowFields } from './row-digest.ts';

const DAY_MS = 86_400_000;
/** No window reaches so many days back. */
const MAX_DAYS = 3800;
/** If a day has so many lots, all further runs share one, until the series change or the node starts again. */
const MAX_LOTS = 64;
/** The sums of so many runs are kept between their calls. */
const MAX_RUNS = 16;

/** The rows of one run in one day. */
interface Lot {
  readonly id: string;
  rows: number;
  newestMs: number;
  /** The digest of all its rows. */
  all: number;
  /** The digest of those that no earlier lot has. */
  fresh: number;
}

interface Day {
  /** The fields that windows read at the day's first import. Later windows must not change its digests. */
  readonly fields: RowFields;
  lots: Lot[];
}

/** The imports of one kind. Plain data. */
export interface ImportTally {
  /** Grows with each noted row, so an older copy has a lower number. */
  changes: number;
  /** By the number of days since 1970. */
  readonly days: Record<string, Day>;
}

/** The share of a day that one series has got. */
interface Share {
  /** The digest of its different rows. */
  digest: number;
  /** For the id of each lot, the number of its rows. */
  lots: Record<string, number>;
}

/** A series has shares only of the days that it reaches. */
export type Received = Record<string, Share>;

interface Receiver {
  readonly series: Series;
  received?: Received;
}

export interface TalliedRow {
  readonly timeMs: number;
  readonly record: JsonRecord;
  /** The places of the series that had not got this row from an import. */
  readonly firstAt: readonly number[];
  /** The places of those that had. A row that lacks a field of `by` may be in neither list. */
  readonly knownAt: readonly number[];
}

/** The rows that one run has brought for one day so far. */
interface Running {
  digest: number;
  /** True if they are the first that are noted for this day. Release 0.2.0 may have counted them already. */
  readonly isFirst: boolean;
  lot?: Lot;
}

const reaches = (series: Series, day: number, nowMs: number): boolean =>
  (day + 1) * DAY_MS + reachMsOf(series) >= nowMs;
const has = (share: Share | undefined, { id, rows }: Lot): boolean => share?.lots[id] === rows;
const sizesOf = (lots: readonly Lot[]): Share['lots'] => Object.fromEntries(lots.map(({ id, rows }) => [id, rows]));

/** Notes the imports of one kind while its series stay the same. */
export class Tallier {
  readonly #all: readonly Receiver[];
  readonly #fields: RowFields;
  readonly #runs = new BoundedMap<number, Map<number, Running>>(MAX_RUNS);
  readonly #made = new WeakSet<Lot>();

  constructor(all: readonly Receiver[], fields: RowFields) {
    this.#all = all;
    this.#fields = fields;
  }

  /** The fields that tell the rows of a time apart. */
  fieldsAt(tally: ImportTally, timeMs: number): RowFields {
    return tally.days[Math.floor(timeMs / DAY_MS)]?.fields ?? this.#fields;
  }

  add(tally: ImportTally, { timeMs, record, firstAt, knownAt }: TalliedRow, run: number, nowMs: number): void {
    const number = Math.floor(timeMs / DAY_MS);
    tally.days[number] ??= { fields: this.#fields, lots: [] };
    const day = tally.days[number];
    const digest = digestOf(record, timeMs, day.fields);
    const running = this.#runningOf(run, number, day);
    const shares: Share[] = [];
    let isFresh = running.isFirst || knownAt.length === 0;
    for (const [place, each] of this.#all.entries()) {
      each.received ??= {};
      if (!reaches(each.series, number, nowMs)) continue;
      each.received[number] ??= { digest: 0, lots: {} };
      const share = each.received[number];
      shares.push(share);
      if (knownAt.includes(place)) continue;
      share.digest = addDigests(share.digest, digest);
      // Series that read fewer fields may take a new row for a known one.
      isFresh ||= firstAt.includes(place) && day.lots.every((lot) => has(share, lot));
    }
    if (running.lot !== undefined && !day.lots.includes(running.lot)) delete running.lot;
    if (isFresh) running.lot ??= this.#lotFor(day, `${run}.${tally.changes}`, running.digest);
    running.digest = addDigests(running.digest, digest);
    const { lot } = running;
    if (lot !== undefined) {
      tally.changes++;
      lot.rows++;
      lot.newestMs = Math.max(lot.newestMs, timeMs);
      lot.all = addDigests(lot.all, digest);
      if (isFresh) lot.fresh = addDigests(lot.fresh, digest);
    }
    // Each row may be the last of an earlier run, which may have been interrupted.
    const same = day.lots.filter(({ all }) => all === running.digest);
    for (const share of shares) for (const { id, rows } of lot ? [lot, ...same] : same) share.lots[id] = rows;
    if (same.length > 1 && lot !== same[0] && same.includes(lot!)) day.lots.splice(day.lots.indexOf(lot!), 1);
  }

  /** Call it after each call's rows. It finds the lots that have come in other files, and forgets the days that no window can reach. */
  settle(tally: ImportTally, nowMs: number): void {
    for (const { series, received = {} } of this.#all)
      for (const number of Object.keys(received)) if (!reaches(series, Number(number), nowMs)) delete received[number];
    for (const [number, day] of Object.entries(tally.days)) {
      if (Number(number) + MAX_DAYS < nowMs / DAY_MS) delete tally.days[number];
      else
        settleDay(
          day,
          this.#all.flatMap(({ received }) => received?.[number] ?? []),
        );
    }
  }

  /** `before`: the digest of the run's earlier rows in this day. */
  #lotFor({ lots }: Day, id: string, before: number): Lot {
    if (lots.length < MAX_LOTS || !this.#made.has(lots.at(-1)!))
      lots.push({ id, rows: 0, newestMs: 0, all: 0, fresh: 0 });
    const lot = lots.at(-1)!;
    this.#made.add(lot);
    lot.all = addDigests(lot.all, before);
    return lot;
  }

  #runningOf(run: number, number: number, day: Day): Running {
    const days = this.#runs.get(run) ?? new Map<number, Running>();
    const running = days.get(number) ?? { digest: 0, isFirst: day.lots.length === 0 };
    this.#runs.set(run, days.set(number, running));
    return running;
  }
}

function settleDay(day: Day, shares: readonly Share[]): void {
  if (shares.length === 0) return;
  const sums: number[] = [];
  for (const { fresh } of day.lots) sums.push(addDigests(sums.at(-1) ?? 0, fresh));
  const counts = shares.map((share) => {
    const count = sums.indexOf(share.digest) + 1;
    share.lots = sizesOf(day.lots.filter((lot, i) => i < count || has(share, lot)));
    return count;
  });
  const [count = 0] = counts;
  // In rebuilt windows, old rows look new. Their lots add nothing, if all rows of each series are those of the first lots.
  if (count > 0 && counts.every((each) => each === count))
    day.lots = day.lots.filter((lot, i) => i < count || !shares.every((share) => has(share, lot)));
}

/** The newest time at which a series lacks imported rows; minus infinity if it lacks none. */
export function newestLackOf(tally: ImportTally | undefined, { received }: Receiver): number {
  return Object.entries(tally?.days ?? {})
    .flatMap(([number, { lots }]) => lots.filter((lot) => !has(received?.[number], lot)))
    .reduce((newestMs, lot) => Math.max(newestMs, lot.newestMs), Number.NEGATIVE_INFINITY);
}

/** The beginning of the oldest day of which a series lacks imported rows, among those that it reaches. Infinite if it lacks none. */
export function oldestLackOf(tally: ImportTally | undefined, { series, received }: Receiver, nowMs: number): number {
  const lacking = Object.entries(tally?.days ?? {}).filter(
    ([number, { lots }]) => reaches(series, Number(number), nowMs) && lots.some((lot) => !has(received?.[number], lot)),
  );
  return Math.min(...lacking.map(([number]) => Number(number) * DAY_MS));
}

/** Lets a series count as having all noted rows. */
export function waiveLacks(tally: ImportTally | undefined, each: Receiver): void {
  each.received ??= {};
  for (const [number, { lots }] of Object.entries(tally?.days ?? {}))
    each.received[number] = { digest: each.received[number]?.digest ?? 0, lots: sizesOf(lots) };
}

export function joinTallies(one: ImportTally, other: ImportTally): ImportTally {
  const days = { ...other.days };
  for (const [number, { fields, lots }] of Object.entries(one.days)) {
    const joined = new Map<string, Lot>();
    for (const lot of [...lots, ...(days[number]?.lots ?? [])])
      if (lot.rows > (joined.get(lot.id)?.rows ?? 0)) joined.set(lot.id, lot);
    days[number] = { fields, lots: [...joined.values()] };
  }
  return { changes: Math.max(one.changes, other.changes), days };
}
