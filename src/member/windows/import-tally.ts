/** Release 0.3.0 kept no imported rows, but tallies of them. These tell which series lack such rows. Nothing adds to them any more. */
import type { JsonRecord } from '../../app/record-format.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { addDigests, digestOf, type RowFields } from './row-digest.ts';

const DAY_MS = 86_400_000;
/** The sums of so many runs and days are kept between calls. */
const MAX_SUMS = 65_536;

/** The rows of one run in one day. */
interface Lot {
  readonly id: string;
  rows: number;
  newestMs: number;
  /** The digest of all its rows. */
  readonly all: number;
  /** The digest of those that no earlier lot has. */
  readonly fresh: number;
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
  received?: Received;
}

const has = (share: Share | undefined, { id, rows }: Lot): boolean => share?.lots[id] === rows;
const sizesOf = (lots: readonly Lot[]): Share['lots'] => Object.fromEntries(lots.map(({ id, rows }) => [id, rows]));

/** Notices when the tallied rows of a day have come again: as the same files, as one file, or as files that do not overlap. */
export class RepeatedLots {
  readonly #sums = new BoundedMap<string, number>(MAX_SUMS);

  /** Takes a row that the `receivers` get. Returns true if it completes a lot. */
  add(
    tally: ImportTally | undefined,
    { record, timeMs, run }: { readonly record: JsonRecord; readonly timeMs: number; readonly run: number },
    receivers: readonly Receiver[],
  ): boolean {
    const number = Math.floor(timeMs / DAY_MS);
    const day = tally?.days[number];
    if (day === undefined) return false;
    const digest = digestOf(record, timeMs, day.fields);
    const whole = [`${number} ${run}`, `${number}`].flatMap((name) => {
      const sum = addDigests(this.#sums.get(name) ?? 0, digest);
      this.#sums.set(name, sum);
      return lotsWith(day, sum);
    });
    if (whole.length === 0) return false;
    for (const each of receivers) {
      each.received ??= {};
      each.received[number] ??= { digest: 0, lots: {} };
      Object.assign(each.received[number].lots, sizesOf(whole));
    }
    return true;
  }
}

/** The first lots of a day whose different rows have this digest together, or else the lots that have it alone. */
function lotsWith({ lots }: Day, digest: number): Lot[] {
  let sum = 0;
  for (const [place, { fresh }] of lots.entries()) {
    sum = addDigests(sum, fresh);
    if (sum === digest) return lots.slice(0, place + 1);
  }
  return lots.filter(({ all }) => all === digest);
}

/** The fields that tell the rows of a time apart, if its day has a tally. */
export function talliedFieldsAt(tally: ImportTally | undefined, timeMs: number): RowFields | undefined {
  return tally?.days[Math.floor(timeMs / DAY_MS)]?.fields;
}

/** The newest time at which a series lacks imported rows; minus infinity if it lacks none. */
export function newestLackOf(tally: ImportTally | undefined, { received }: Receiver): number {
  return Object.entries(tally?.days ?? {})
    .flatMap(([number, { lots }]) => lots.filter((lot) => !has(received?.[number], lot)))
    .reduce((newestMs, lot) => Math.max(newestMs, lot.newestMs), Number.NEGATIVE_INFINITY);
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
