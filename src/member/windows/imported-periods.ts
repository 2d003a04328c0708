/** A row with a key and the same row without one cannot be matched. So each period of a kind is imported in one way. */

import { PqError } from '../../common/errors.ts';
import { type ImportTally, joinTallies } from './import-tally.ts';
import type { RowFields } from './row-digest.ts';
import { joinTables, type TableSpan } from './unfinished-imports.ts';

interface Period {
  /** The last run that has brought such rows. One table may have rows of both sorts. */
  run: number;
  fromMs: number;
  toMs: number;
}

/** Plain data, which a node stores as JSON. */
export interface ImportedPeriods {
  readonly kind: string;
  /** Series from this id on have begun after the first import. */
  readonly nextSeries: number;
  keyed?: Period;
  keyless?: Period;
  /** The number of the newest call in the log of imports. Releases before 0.4.0 kept no log. */
  logged?: number;
  /** The fields that tell rows without keys apart, for the rows after each time. Later windows must not change the digest of a row. */
  fields?: { readonly afterMs: number; readonly fields: RowFields }[];
  /** Only release 0.3.0 wrote one. */
  tally?: ImportTally;
  /** The newest time of the rows that release 0.2.0 has imported. It is noted at the next import. */
  untalliedMs?: number;
  /** The tables of which only some rows are counted. */
  unfinished?: TableSpan[];
}

export interface TimedRow {
  readonly hasKey: boolean;
  readonly timeMs: number;
}

/** The times of the oldest and the newest row. They are infinite if there is none. */
export function spanOfAll({ keyed, keyless }: ImportedPeriods): Pick<Period, 'fromMs' | 'toMs'> {
  return {
    fromMs: Math.min(keyed?.fromMs ?? Infinity, keyless?.fromMs ?? Infinity),
    toMs: Math.max(keyed?.toMs ?? -Infinity, keyless?.toMs ?? -Infinity),
  };
}

/** True if only release 0.2.0 has imported rows, so that nothing but their times is known. */
export function hasOnlyTimes({ tally, logged }: ImportedPeriods): boolean {
  return tally === undefined && logged === undefined;
}

const holds = (period: Period | undefined, timeMs: number): boolean =>
  period !== undefined && period.fromMs <= timeMs && timeMs <= period.toMs;

/** Adds the rows' times. Throws `WINDOWS_IMPORTED` before it adds any. */
export function addToPeriods(periods: ImportedPeriods, rows: readonly TimedRow[], run: number): void {
  for (const { hasKey, timeMs } of rows) {
    const [own, other] = hasKey ? [periods.keyed, periods.keyless] : [periods.keyless, periods.keyed];
    if (other?.run === run || !holds(other, timeMs) || holds(own, timeMs)) continue;
    const [from, to] = [other!.fromMs, other!.toMs].map((ms) => new Date(ms).toISOString());
    const way = hasKey ? 'without keys' : 'with keys';
    const message = `The rows from ${from} to ${to} were imported ${way}, so these could count twice: import them ${way} too.`;
    throw new PqError('WINDOWS_IMPORTED', message);
  }
  for (const row of rows) extendPeriods(periods, row, run);
}

export function extendPeriods(periods: ImportedPeriods, { hasKey, timeMs }: TimedRow, run: number): void {
  const sort = hasKey ? 'keyed' : 'keyless';
  const { fromMs = timeMs, toMs = timeMs } = periods[sort] ?? {};
  periods[sort] = { run, fromMs: Math.min(fromMs, timeMs), toMs: Math.max(toMs, timeMs) };
}

/** Periods that cover both. */
export function joinPeriods(one: ImportedPeriods, other: ImportedPeriods | undefined): ImportedPeriods {
  const joined = { ...one, ...other };
  for (const sort of ['keyed', 'keyless'] as const) {
    const [a, b] = [one[sort], other?.[sort]];
    if (a && b) joined[sort] = { run: b.run, fromMs: Math.min(a.fromMs, b.fromMs), toMs: Math.max(a.toMs, b.toMs) };
  }
  if (one.logged !== undefined) joined.logged = Math.max(one.logged, other?.logged ?? 0);
  if (one.tally && other?.tally) joined.tally = joinTallies(one.tally, other.tally);
  if (one.unfinished && other?.unfinished) joined.unfinished = joinTables(...one.unfinished, ...other.unfinished);
  return joined;
}
