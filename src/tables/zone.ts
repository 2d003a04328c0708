/** The zone of `--zone`. The machine's own zone is never used. */

import { BoundedMap } from '../common/bounded-map.ts';
import { UsageError } from '../common/errors.ts';
import { timeOf } from '../records/time.ts';
import { offsetMsIn, zoneNamed } from '../records/zones.ts';
import { quoted } from './problem.ts';

const DAY_MS = 86_400_000;
const MAX_REMEMBERED_DAYS = 50_000;

/**
 * The offsets from UTC at which the zone's clocks show a time, in milliseconds. A skipped hour has none, and a repeated hour has two.
 * `clockMs`: that time, read as UTC.
 */
export type Zone = (clockMs: number) => number[];

/** Takes an IANA name, `UTC`, or an offset such as `+01:00`. Throws `USAGE_ZONE`. */
export function zoneOf(name: string): Zone {
  const fixed = /^(?:[-+]|(?:utc|z)$)/i.test(name) && timeOf(`1970-01-01T00:00${name.replace(/utc/i, 'Z')}`);
  if (fixed) return () => [-fixed.ms];
  // An abbreviation has several meanings, such as CET with and without summer time.
  if (!name.includes('/') || zoneNamed(name) === undefined) {
    const message = `${quoted(name)} is no zone: give --zone a name such as Europe/Berlin or UTC, or an offset such as +01:00.`;
    throw new UsageError('USAGE_ZONE', message);
  }
  const offsetAt = (ms: number): number => offsetMsIn(name, ms);
  const aroundDay = new BoundedMap<number, number[]>(MAX_REMEMBERED_DAYS);
  return (clockMs) => {
    const day = Math.floor(clockMs / DAY_MS);
    if (!aroundDay.has(day))
      aroundDay.set(day, [...new Set([day - 1, day + 2].map((each) => offsetAt(each * DAY_MS)))]);
    const offsets = aroundDay.get(day)!;
    return offsets.length === 1 ? offsets : offsets.filter((offset) => offsetAt(clockMs - offset) === offset);
  };
}
