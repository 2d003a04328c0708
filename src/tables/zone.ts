/** The zone of `--zone`. The machine's own zone is never used. */

import { BoundedMap } from '../common/bounded-map.ts';
import { UsageError } from '../common/errors.ts';
import { timeOf } from '../records/time.ts';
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
  const format = formatOf(name);
  const offsetAt = (ms: number): number => {
    const [, sign, hours = 0, minutes = 0, seconds = 0] = /([-+])(\d\d):(\d\d):?(\d\d)?$/.exec(format.format(ms)) ?? [];
    return (sign === '-' ? -1000 : 1000) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  };
  const aroundDay = new BoundedMap<number, number[]>(MAX_REMEMBERED_DAYS);
  return (clockMs) => {
    const day = Math.floor(clockMs / DAY_MS);
    if (!aroundDay.has(day))
      aroundDay.set(day, [...new Set([day - 1, day + 2].map((each) => offsetAt(each * DAY_MS)))]);
    const offsets = aroundDay.get(day)!;
    return offsets.length === 1 ? offsets : offsets.filter((offset) => offsetAt(clockMs - offset) === offset);
  };
}

function formatOf(timeZone: string): Intl.DateTimeFormat {
  try {
    // An abbreviation has several meanings: Intl takes BST for Bangladesh.
    if (timeZone.includes('/')) return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  const message = `${quoted(timeZone)} is no zone: give --zone a name such as Europe/Berlin or UTC, or an offset such as +01:00.`;
  throw new UsageError('USAGE_ZONE', message);
}
