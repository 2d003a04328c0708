/** The time that a record states. */

/** A record's time may be so far ahead of the clock, milliseconds. */
export const MAX_AHEAD_MS = 300_000;

const ISO_8601 =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(?:Z|([-+])(\d\d)(?::?(\d\d))?)?)?$/i;

/** Milliseconds since 1970; NaN unless it is ISO 8601 and from 1970 on. A time without a zone is UTC. */
export function recordTimeOf(value: unknown): number {
  const parts = typeof value === 'string' ? ISO_8601.exec(value) : null;
  if (parts === null) return Number.NaN;
  const at = (i: number): number => Number(parts[i] ?? 0);
  const dayMs = Date.UTC(at(1), at(2) - 1, at(3));
  const isDay = at(1) >= 1970 && at(2) >= 1 && at(2) <= 12 && at(3) >= 1 && dayMs < Date.UTC(at(1), at(2), 1);
  if (!isDay || at(4) > 23 || at(5) > 59 || at(6) > 60 || at(9) > 14 || at(10) > 59) return Number.NaN;
  const zone = (parts[8] === '-' ? -1 : 1) * (60 * at(9) + at(10));
  const ms = Number((parts[7] ?? '').padEnd(3, '0').slice(0, 3));
  const timeMs = dayMs + 1000 * (60 * (60 * at(4) + at(5) - zone) + at(6)) + ms;
  return timeMs < 0 ? Number.NaN : timeMs;
}
