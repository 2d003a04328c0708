/** Release 0.3.0 kept no imported rows, but tallies of them. These tell which series lack such rows. Nothing adds to them any more. */
import type { RowFields } from './row-digest.ts';

const DAY_MS = 86_400_000;

/** The rows of one run in one day. */
interface Lot {
  readonly id: string;
  rows: number;
  newestMs: number;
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
