/**
 * A window that groups by a part of the date still slides. If it is shorter than that period, its limit opens again before the period ends.
 * The period is read from the text of the computed fields in `by`. A period that the client sends as a field cannot be known.
 */
import { computedNamed } from './computed-fields.ts';
import type { Window, WindowSet } from './window-set.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** A leap year, to which the data of time zones apply their present rules. */
const SAMPLE_YEAR = 2040;

/** The shortest period comes first, because a day of a month is a day. Each pattern captures its call's argument. */
const PERIODS = [
  { name: 'hour', call: /\.get(?:Hours|Minutes|Seconds|Milliseconds)\s*\(\s*([^)]*)/, over: '' },
  { name: 'day', call: /\.get(?:Date|DayOfYear|DayOfMonth|DayOfWeek)\s*\(\s*([^)]*)/, over: '2d' },
  { name: 'month', call: /\.getMonth\s*\(\s*([^)]*)/, over: '32d' },
  { name: 'year', call: /\.getFullYear\s*\(\s*([^)]*)/, over: '367d' },
] as const;

/** The name before a method, as in `time.substring(0, 10)`. */
const TEXT_CALL = /\b([\w.]+)\.\w+\s*\(/g;

/** The problem, if a limit on this window can be spent twice within the period by which it groups. */
export function shortOfCalendar({ name, by, overMs }: Window, set: WindowSet): string | undefined {
  // A truth value, such as "it is December", names no period.
  const fields = by.flatMap((field) => computedNamed(set, field) ?? []).filter(({ gives }) => gives !== 'boolean');
  const text = fields
    .flatMap((field) => [field.text, ...field.through.map((each) => computedNamed(set, each)?.text)])
    .join(' ');
  if (text.matchAll(TEXT_CALL).some(([, field]) => field!.replace(/^data\./, '') === set.time))
    return `The window ${name} of ${set.kind} groups by a part of the text of ${set.time}. A client chooses its zone, and so could choose another limit. Take that part as in timestamp(${set.time}).getDayOfYear('UTC').`;
  const period = PERIODS.find(({ call }) => call.test(text));
  if (period === undefined || period.name === 'hour') return undefined;
  if (overMs >= longestMs(period.name, period.call.exec(text)![1]!.trim())) return undefined;
  const kept = period.name === 'day' ? '' : ' The network must keep records that long (docs/windows.md).';
  return `The window ${name} of ${set.kind} groups by ${period.name}, but is shorter than the longest ${period.name}. It then forgets the first records, so its limit can be spent twice. Write "over": "${period.over}".${kept}`;
}

/** `zone`: the expression of the time zone. The day and the month in which summer time ends have an hour more. */
function longestMs(period: 'day' | 'month' | 'year', zone: string): number {
  if (period === 'year') return 366 * DAY_MS;
  const offsetAt = offsetsIn(zone);
  const lengths = Array.from({ length: 12 }, (_, month) => {
    const startMs = Date.UTC(SAMPLE_YEAR, month);
    const endMs = Date.UTC(SAMPLE_YEAR, month + 1);
    const gainedMs = offsetAt === undefined ? HOUR_MS : offsetAt(startMs) - offsetAt(endMs);
    return (period === 'day' ? DAY_MS : endMs - startMs) + gainedMs;
  });
  return Math.max(...lengths);
}

/** Gives the milliseconds by which a zone is ahead of UTC, apart from a fixed offset. Undefined if the record chooses the zone. */
function offsetsIn(zone: string): ((ms: number) => number) | undefined {
  if (zone === '' || /^['"][-+]?\d/.test(zone)) return () => 0;
  const timeZone = /^['"]([\w/+-]+)['"]$/.exec(zone)?.[1];
  if (timeZone === undefined) return undefined;
  // The compiler of expressions has refused an unknown zone.
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  return (ms) =>
    ms - Date.parse(`${new Date(ms).toISOString().slice(0, -1)}${format.format(ms).split('GMT')[1] || 'Z'}`);
}
