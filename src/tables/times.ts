/** Reads the times of a table. ISO 8601 goes to the parser of records, and this file knows the other notations. */

import type { Json } from '../app/record-format.ts';
import { UsageError } from '../common/errors.ts';
import { type StatedTime, timeOf } from '../records/time.ts';
import { quoted } from './problem.ts';

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const CLOCK = /(?:T|,? +)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?([ap]m)? ?(z|utc|gmt|[-+]\d\d(?::?\d\d)?)?$/i;
const ZONE = /(?:z|[-+]\d\d(?::?\d\d)?)$/i;
const DAY_MS = 86_400_000;
const YEAR_FIRST = /^(\d{4})[-/.](\d\d?)(?:[-/.](\d\d?))?$/;
const YEAR_LAST = /^(\d\d?)([-/.]) ?(\d\d?)\2 ?(\d{4}|\d\d)$/;
const DAY_AND_NAME = /^(?<day>\d\d?)\.?[- ](?<month>[a-z]{3,9})\.?[- ,]+(?<year>\d{4}|\d\d)$/i;
const NAME_AND_DAY = /^(?<month>[a-z]{3,9})\.? (?<day>\d\d?),? (?<year>\d{4})$/i;
const MAX_TIME_LENGTH = 64;
/** Years of two digits are read as in POSIX: 69 to 99 mean 1969 to 1999, and 00 to 68 mean 2000 to 2068. */
const FIRST_SHORT_YEAR = 69;

export interface WrittenTime {
  /** The date and the time of day, read as UTC. Milliseconds since 1970. */
  readonly clockMs: number;
  /** The fraction of its second, in nanoseconds. */
  readonly nanos: number;
  /** Undefined if the text states no zone. */
  readonly offsetMs: number | undefined;
  /** False if the text lacks the day or the century. That is enough to order rows, but not for a record. */
  readonly isWhole: boolean;
}

/** The time under each order of day and month; undefined under one that the text does not fit. */
type Readings = readonly [dayFirst: WrittenTime | undefined, monthFirst: WrittenTime | undefined];

const USUAL_TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:[0-5]\d:[0-5]\d(?:\.\d{1,9})?(?:Z|[-+]\d\d:\d\d)?$/;
/** The last time without a zone and the last one with a zone, cut after the first digit of their hour. `ms` is undefined for a day that does not exist. */
const lastStarts = [0, 1].map(() => ({ start: '', zone: '', ms: undefined as number | undefined }));

/** Gives the result of `timeOf`. It is quicker for the rows of a table, because most of them share their day with the row before. */
export function rowTimeOf(text: string): StatedTime | undefined {
  if (!USUAL_TIME.test(text)) return timeOf(text);
  const { length } = text;
  const zoneAt = text[length - 1] === 'Z' ? length - 1 : length > 24 && text[length - 3] === ':' ? length - 6 : length;
  const hasZone = zoneAt < length;
  const last = lastStarts[Number(hasZone)]!;
  const start = text.slice(0, 12);
  const zone = text.slice(zoneAt);
  const digit = (at: number): number => text.charCodeAt(at) - 0x30;
  if (start !== last.start || zone !== last.zone)
    Object.assign(last, { start, zone, ms: timeOf(`${start}0:00${zone}`)?.ms });
  if (last.ms === undefined || 10 * digit(11) + digit(12) > 23) return undefined;
  const seconds = 3600 * digit(12) + 600 * digit(14) + 60 * digit(15) + 10 * digit(17) + digit(18);
  const nanos = zoneAt > 19 ? Number(text.slice(20, zoneAt).padEnd(9, '0')) : 0;
  return { ms: last.ms + 1000 * seconds + Math.floor(nanos / 1e6), nanos, hasZone };
}

const twoDigits = (number: number): string => String(number).padStart(2, '0');

function dayOf(written: string, month: number, day: number): string {
  const year = Number(written) + (written.length > 2 ? 0 : Number(written) < FIRST_SHORT_YEAR ? 2000 : 1900);
  return `${year}-${twoDigits(month)}-${twoDigits(day)}`;
}

/** The date in ISO 8601, under each order of day and month. It need not exist. */
function daysOf(text: string): [string, string] {
  const [, first, mark, second, last] = YEAR_LAST.exec(text) ?? [];
  if (last !== undefined) {
    const dayFirst = dayOf(last, Number(second), Number(first));
    // Dates with points begin with the day.
    return [dayFirst, mark === '.' ? dayFirst : dayOf(last, Number(first), Number(second))];
  }
  const named = (DAY_AND_NAME.exec(text) ?? NAME_AND_DAY.exec(text))?.groups;
  const [, year = '', month, day = 1] = YEAR_FIRST.exec(text) ?? [];
  const date = named
    ? dayOf(named.year!, MONTHS.indexOf(named.month!.slice(0, 3).toLowerCase()) + 1, Number(named.day))
    : dayOf(year, Number(month), Number(day));
  return [date, date];
}

/** The time of day in ISO 8601. The hour 24 becomes 0. */
function clockOf([, written, minute, second = '00', fraction = '0', half, zone = '']: RegExpExecArray): string {
  const hour = Number(written);
  const hours = half === undefined ? hour % 24 : (hour % 12) + (/p/i.test(half) ? 12 : 0);
  const shown = twoDigits(hour > (half === undefined ? 24 : 12) ? Number.NaN : hours);
  return `T${shown}:${minute}:${second}.${fraction.slice(0, 9)}${zone.replace(/utc|gmt/i, 'Z')}`;
}

function isoTimeOf(text: string, isWhole = true, laterMs = 0): WrittenTime | undefined {
  const time = rowTimeOf(text);
  if (time === undefined) return undefined;
  const clockMs = time.hasZone && !text.endsWith('Z') ? rowTimeOf(text.replace(ZONE, ''))!.ms : time.ms;
  const offsetMs = time.hasZone ? clockMs - time.ms : undefined;
  return { clockMs: clockMs + laterMs, nanos: time.nanos, offsetMs, isWhole };
}

export function readingsOf(cell: string): Readings {
  const text = cell.length > MAX_TIME_LENGTH ? '' : cell.trim().replace(/\s/g, ' ');
  const iso = isoTimeOf(text);
  if (iso !== undefined) return [iso, iso];
  const clock = CLOCK.exec(text);
  const date = text.slice(0, clock?.index);
  const isWhole = /\d{4}/.test(date) && !/^\d+\D\d+$/.test(date);
  const [dayFirst, monthFirst] = daysOf(date).map((day) =>
    isoTimeOf(clock === null ? day : day + clockOf(clock), isWhole, clock?.[1] === '24' ? DAY_MS : 0),
  );
  return [dayFirst, monthFirst];
}

/** Milliseconds since 1970, with their fraction. A time without a zone counts as UTC. */
function msOf(time: WrittenTime | undefined): number {
  return time === undefined ? Number.NaN : time.clockMs - (time.offsetMs ?? 0) + (time.nanos % 1e6) / 1e6;
}

/** Finds out whether the cells of a column are in the order of time, so that nobody needs another pass for that. */
export class TimeOrder {
  /** False also if a cell or the zone leaves that open. */
  isAscending = true;
  #last: StatedTime | undefined;
  readonly #changesClocks: boolean;

  /** `zone`: the zone of times that state none. */
  constructor(zone = '') {
    this.#changesClocks = zone.includes('/');
  }

  add(cell: Json): void {
    if (!this.isAscending) return;
    const time = typeof cell === 'string' ? rowTimeOf(cell) : undefined;
    const last = this.#last ?? time;
    const isClear = time !== undefined && time.hasZone === last!.hasZone && (time.hasZone || !this.#changesClocks);
    this.isAscending = isClear && time.ms >= last!.ms;
    this.#last = time;
  }
}

/** Finds out whether the dates of a column begin with the day or with the month. */
export class DayOrder {
  readonly #name: string;
  /** The first cell that fits only this order, and the first one that fits both with different results. */
  readonly #first: Partial<Record<'day' | 'month' | 'both', string>> = {};

  constructor(name: string) {
    this.#name = name;
  }

  get matters(): boolean {
    return Object.keys(this.#first).length > 0;
  }

  /** False if the cells contradict each other, or leave the order open. */
  get isClear(): boolean {
    const { day, month, both } = this.#first;
    return day === undefined ? month !== undefined || both === undefined : month === undefined;
  }

  add([dayFirst, monthFirst]: Readings, cell: string, line: number): void {
    if (dayFirst?.clockMs === monthFirst?.clockMs) return;
    const order = monthFirst === undefined ? 'day' : dayFirst === undefined ? 'month' : 'both';
    this.#first[order] ??= `${quoted(cell)} (line ${line})`;
  }

  /** The place of the right reading; undefined if no cell depends on it. Throws `RECORD_TIME` unless the column shows the order. */
  choice(): 0 | 1 | undefined {
    const { day, month, both } = this.#first;
    if (!this.isClear) {
      const cause =
        day !== undefined
          ? `${day} begins with the day, and ${month} with the month`
          : `${both} may begin with the day or the month`;
      throw new UsageError('RECORD_TIME', `In the column ${this.#name}, ${cause}: write dates as 2024-03-31.`);
    }
    if (month !== undefined) return 1;
    return day === undefined ? undefined : 0;
  }
}

/** Collects the cells of one column. They are dates, or numbers that grow with time, such as seconds or the number of a day. */
export class TimeColumn {
  readonly #order: DayOrder;
  readonly #numbers: number[] = [];
  readonly #dayFirst: number[] = [];
  readonly #monthFirst: number[] = [];

  constructor(name: string) {
    this.#order = new DayOrder(name);
  }

  /** `number`: the cell as a number; NaN if it is none. */
  add(cell: Json | undefined, number: number, line: number): void {
    const readings: Readings = typeof cell === 'string' ? readingsOf(cell) : [undefined, undefined];
    this.#numbers.push(number);
    this.#dayFirst.push(msOf(readings[0]));
    this.#monthFirst.push(msOf(readings[1]));
    this.#order.add(readings, cell as string, line);
  }

  /**
   * The time of each cell; NaN if it is unknown. Numbers cannot be compared with dates, so the rarer of the two are unknown. Throws
   * `RECORD_TIME` unless the column shows whether the day or the month comes first.
   */
  times(): { readonly values: Float64Array; readonly areDates: boolean } {
    const dates = this.#order.choice() === 1 ? this.#monthFirst : this.#dayFirst;
    const known = (values: readonly number[]): number => values.filter(Number.isFinite).length;
    const areDates = known(dates) >= known(this.#numbers);
    return { values: Float64Array.from(areDates ? dates : this.#numbers), areDates };
  }
}
