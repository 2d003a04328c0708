/** Time zones, by their IANA names or as offsets such as `+01:00`. The machine's own zone is never used. */
import { BoundedMap } from '../common/bounded-map.ts';

/** A record may choose the zone. */
const MAX_PERIODS = 64;

/** The newest period of each length and zone. Most records lie in it. */
const periods = new BoundedMap<string, { readonly fromMs: number; readonly toMs: number }>(MAX_PERIODS);

function timeIn(zone: string, ms: number): Temporal.ZonedDateTime {
  return new Temporal.ZonedDateTime(BigInt(ms) * 1_000_000n, zone);
}

/** The usual spelling of a zone; undefined if it does not exist. */
export function zoneNamed(name: string): string | undefined {
  try {
    return timeIn(name, 0).timeZoneId;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** The milliseconds by which a zone's clocks are ahead of UTC at a moment. Throws for an unknown zone. */
export function offsetMsIn(zone: string, ms: number): number {
  return timeIn(zone, ms).offsetNanoseconds / 1e6;
}

/** The first moment of the next day, week, month or year. A week begins on Monday. Throws for an unknown period or zone. */
export function periodEndMs(ms: number, period: string, zone: string): number {
  const key = `${period} ${zone}`;
  const known = periods.get(key);
  if (known !== undefined && ms >= known.fromMs && ms < known.toMs) return known.toMs;
  const date = timeIn(zone, ms).toPlainDate();
  const day = { day: 1, week: date.dayOfWeek, month: date.day, year: date.dayOfYear }[period];
  if (typeof day !== 'number') throw new Error('the period is not day, week, month or year');
  const first = date.subtract({ days: day - 1 });
  const fromMs = first.toZonedDateTime(zone).epochMilliseconds;
  const toMs = first.add({ [`${period}s`]: 1 }).toZonedDateTime(zone).epochMilliseconds;
  periods.set(key, { fromMs, toMs });
  return toMs;
}
