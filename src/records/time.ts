/** The one parser of times in ISO 8601. It never uses the machine's zone. */

/** A record's time may be so far ahead of the clock, milliseconds. */
export const MAX_AHEAD_MS = 300_000;

const ISO_8601 =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(Z|([-+])(\d\d)(?::?(\d\d))?)?)?$/i;
/** `Date.UTC` takes the years 0 to 99 for 1900 to 1999. The calendar repeats after 400 years, so a later year stands in. */
const [CYCLE_YEARS, CYCLE_MS] = [400, 146_097 * 86_400_000];

export interface StatedTime {
  /** Whole milliseconds since 1970. A time without a zone is UTC. */
  readonly ms: number;
  /** The fraction of its second, in nanoseconds. */
  readonly nanos: number;
  readonly hasZone: boolean;
}

/** Undefined for a text that is not ISO 8601, or that names a day or an hour which does not exist. */
export function timeOf(text: string): StatedTime | undefined {
  const parts = ISO_8601.exec(text.trim());
  if (parts === null) return undefined;
  const at = (i: number): number => (parts[i] === undefined ? 0 : digitsIn(parts[i]));
  const year = at(1) + CYCLE_YEARS;
  const dayMs = Date.UTC(year, at(2) - 1, at(3));
  const isDay = at(2) >= 1 && at(2) <= 12 && at(3) >= 1 && (at(3) <= 28 || dayMs < Date.UTC(year, at(2), 1));
  if (!isDay || at(4) > 23 || at(5) > 59 || at(6) > 60 || at(10) > 14 || at(11) > 59) return undefined;
  const zone = (parts[9] === '-' ? -1 : 1) * (60 * at(10) + at(11));
  const nanos = parts[7] === undefined ? 0 : at(7) * 10 ** (9 - parts[7].length);
  const ms = dayMs - CYCLE_MS + 1000 * (60 * (60 * at(4) + at(5) - zone) + at(6)) + Math.floor(nanos / 1e6);
  return { ms, nanos, hasZone: parts[8] !== undefined };
}

/** `Number` takes several times as long for a new text. */
function digitsIn(text: string): number {
  let number = 0;
  for (let i = 0; i < text.length; i++) number = 10 * number + text.charCodeAt(i) - 0x30;
  return number;
}

/** Milliseconds since 1970; NaN unless the value is a time from 1970 on, as windows need it. */
export function recordTimeOf(value: unknown): number {
  const ms = typeof value === 'string' ? timeOf(value)?.ms : undefined;
  return ms !== undefined && ms >= 0 ? ms : Number.NaN;
}
