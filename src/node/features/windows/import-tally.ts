/** Tells whether a series has got all rows of the earlier imports again. The rows may come in other files, and in any order. */
import { bucketMsOf, reachMsOf, type Series } from '../../../agent/windows/series.ts';

/** At most this many imports are noted. Those with the newest rows are kept. */
const MAX_ENDS = 256;

/** The number of different rows in each bucket. */
type Counts = Record<string, number>;

/** The imports of one kind. Plain data, with no value of a row except its time. */
export interface ImportTally {
  /** Grows with each new row, so an older copy has a lower number. */
  changes: number;
  /** The time of the newest row of each run. */
  ends: { readonly run: number; timeMs: number }[];
  /** For each shape of a series, the highest counts that such a series has had. */
  readonly counts: Record<string, Counts>;
}

/** The share of a tally that one series has got. */
export interface Received {
  endsMs: number[];
  readonly counts: Counts;
}

interface Receiver {
  readonly series: Series;
  received?: Received;
}

export interface TalliedRow {
  readonly timeMs: number;
  /** The places of the series that had not got this row from an import. */
  readonly firstAt: readonly number[];
}

function shapeOf({ time, by, overMs, type, fields }: Series): string {
  return [time, by, overMs, type, fields.toSorted()].join(' ');
}

export function addToTally(
  tally: ImportTally,
  all: readonly Receiver[],
  { timeMs, firstAt }: TalliedRow,
  run: number,
  nowMs: number,
): void {
  if (firstAt.length > 0) {
    tally.changes++;
    const end = tally.ends.findLast((each) => each.run === run);
    if (end === undefined) tally.ends.push({ run, timeMs });
    else end.timeMs = Math.max(end.timeMs, timeMs);
  }
  const isEnd = tally.ends.some((end) => end.timeMs === timeMs);
  for (const [place, each] of all.entries()) {
    each.received ??= { endsMs: [], counts: {} };
    const { series, received } = each;
    if (isEnd) received.endsMs.push(timeMs);
    if (!firstAt.includes(place) || timeMs + reachMsOf(series) < nowMs) continue;
    const bucket = Math.floor(timeMs / bucketMsOf(series));
    received.counts[bucket] = (received.counts[bucket] ?? 0) + 1;
  }
}

/** Notes the counts of the series, and forgets those that no window reaches any more. */
export function settleTally(tally: ImportTally, all: readonly Receiver[], nowMs: number): void {
  tally.ends = newestOf(tally.ends);
  for (const { series, received } of all) {
    if (received === undefined) continue;
    const got = new Set(received.endsMs);
    received.endsMs = tally.ends.map(({ timeMs }) => timeMs).filter((timeMs) => got.has(timeMs));
    const highest = higherOf(received.counts, tally.counts[shapeOf(series)]);
    tally.counts[shapeOf(series)] = highest;
    for (const bucket of Object.keys(highest)) {
      if (Number(bucket) * bucketMsOf(series) + reachMsOf(series) >= nowMs) continue;
      delete highest[bucket];
      delete received.counts[bucket];
    }
  }
}

/** The newest time at which a series lacks imported rows; minus infinity if it lacks none. */
export function newestLackOf(tally: ImportTally | undefined, { series, received }: Receiver): number {
  const ends = (tally?.ends ?? []).map(({ timeMs }) => timeMs).filter((timeMs) => !received?.endsMs.includes(timeMs));
  const buckets = Object.entries(tally?.counts[shapeOf(series)] ?? {}).filter(
    ([bucket, rows]) => (received?.counts[bucket] ?? 0) < rows,
  );
  return Math.max(...ends, ...buckets.map(([bucket]) => Number(bucket) * bucketMsOf(series)));
}

export function joinTallies(one: ImportTally, other: ImportTally): ImportTally {
  const counts = { ...other.counts };
  for (const [shape, each] of Object.entries(one.counts)) counts[shape] = higherOf(each, counts[shape]);
  return { changes: Math.max(one.changes, other.changes), ends: newestOf([...one.ends, ...other.ends]), counts };
}

function newestOf(ends: ImportTally['ends']): ImportTally['ends'] {
  const distinct = new Map(ends.map((end) => [`${end.run} ${end.timeMs}`, end]));
  return [...distinct.values()].sort((a, b) => a.timeMs - b.timeMs).slice(-MAX_ENDS);
}

function higherOf(one: Counts, other: Counts = {}): Counts {
  const higher = { ...other };
  for (const [bucket, rows] of Object.entries(one)) higher[bucket] = Math.max(rows, higher[bucket] ?? 0);
  return higher;
}
