/** A row with a key and the same row without one cannot be matched. So each period of a kind is imported in one way. */

import { PqError } from '../../../errors.ts';
import { type ImportTally, joinTallies } from './import-tally.ts';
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
  /** Release 0.2.0 kept none. */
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
  for (const { hasKey, timeMs } of rows) {
    if (Number.isNaN(timeMs)) continue;
    const sort = hasKey ? 'keyed' : 'keyless';
    const { fromMs = timeMs, toMs = timeMs } = periods[sort] ?? {};
    periods[sort] = { run, fromMs: Math.min(fromMs, timeMs), toMs: Math.max(toMs, timeMs) };
  }
}

/** Periods that cover both. */
export function joinPeriods(one: ImportedPeriods, other: ImportedPeriods | undefined): ImportedPeriods {
  const joined = { ...one, ...other };
  for (const sort of ['keyed', 'keyless'] as const) {
    const [a, b] = [one[sort], other?.[sort]];
    if (a && b) joined[sort] = { run: b.run, fromMs: Math.min(a.fromMs, b.fromMs), toMs: Math.max(a.toMs, b.toMs) };
  }
  if (one.tally && other?.tally) joined.tally = joinTallies(one.tally, other.tally);
  if (one.unfinished && other?.unfinished) joined.unfinished = joinTables(...one.unfinished, ...other.unfinished);
  return joined;
}
