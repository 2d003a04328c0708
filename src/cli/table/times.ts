/** Reads a column of times, to put rows into order. */
import type { Json } from '../../app/record-format.ts';
import { UsageError } from '../exit.ts';
import { quoted } from './problem.ts';

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const CLOCK = /(?:T|,? +)(\d\d?):(\d\d)(?::(\d\d(?:[.,]\d+)?))? ?([ap]m)? ?(?:z|utc|gmt|([-+])(\d\d):?(\d\d)?)?$/i;
const YEAR_FIRST = /^(\d{4})[-/.](\d\d?)(?:[-/.](\d\d?))?$/;
const YEAR_LAST = /^(\d\d?)([-/.]) ?(\d\d?)\2 ?(\d{4}|\d\d)$/;
const DAY_AND_NAME = /^(?<day>\d\d?)\.?[- ](?<month>[a-z]{3,9})\.?[- ,]+(?<year>\d{4}|\d\d)$/i;
const NAME_AND_DAY = /^(?<month>[a-z]{3,9})\.? (?<day>\d\d?),? (?<year>\d{4})$/i;
const MAX_TIME_LENGTH = 64;
/** Years of two digits are read as in POSIX: 69 to 99 mean 1969 to 1999, and 00 to 68 mean 2000 to 2068. */
const FIRST_SHORT_YEAR = 69;

/** Milliseconds since 1970 under each order of day and month; NaN under one that the text does not fit. */
type Readings = readonly [dayFirst: number, monthFirst: number];

function dayOf(written: string, month: number, day: number): number {
  const year = Number(written) + (written.length > 2 ? 0 : Number(written) < FIRST_SHORT_YEAR ? 2000 : 1900);
  const date = new Date(Date.UTC(year, month - 1, day));
  return date.getUTCMonth() === month - 1 && date.getUTCDate() === day ? date.getTime() : Number.NaN;
}

function daysOf(text: string): Readings {
  const [, first, mark, second, last] = YEAR_LAST.exec(text) ?? [];
  if (last !== undefined) {
    const dayFirst = dayOf(last, Number(second), Number(first));
    // Dates with points begin with the day.
    return [dayFirst, mark === '.' ? dayFirst : dayOf(last, Number(first), Number(second))];
  }
  const named = (DAY_AND_NAME.exec(text) ?? NAME_AND_DAY.exec(text))?.groups;
  const [, year = '', month, day = 1] = YEAR_FIRST.exec(text) ?? [];
  const ms = named
    ? dayOf(named.year!, MONTHS.indexOf(named.month!.slice(0, 3).toLowerCase()) + 1, Number(named.day))
    : dayOf(year, Number(month), Number(day));
  return [ms, ms];
}

/** Milliseconds from midnight in UTC. A time without a zone counts as UTC. */
function clockOf([
  ,
  hour,
  minute,
  second = '0',
  half,
  sign,
  zoneHours = '0',
  zoneMinutes = '0',
]: RegExpExecArray): number {
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  const seconds = Number(second.replace(',', '.'));
  if (Number(hour) > (half === undefined ? 24 : 12) || Number(minute) > 59 || seconds >= 61) return Number.NaN;
  const zone = (sign === '-' ? -1 : 1) * (60 * Number(zoneHours) + Number(zoneMinutes));
  return 1000 * (60 * (60 * hours + Number(minute) - zone) + seconds);
}

function readingsOf(cell: string): Readings {
  const text = cell.length > MAX_TIME_LENGTH ? '' : cell.trim().replace(/\s/g, ' ');
  const clock = CLOCK.exec(text);
  const [dayFirst, monthFirst] = daysOf(text.slice(0, clock?.index));
  const ms = clock === null ? 0 : clockOf(clock);
  return [dayFirst + ms, monthFirst + ms];
}

/** Collects the cells of one column. They are dates, or numbers that grow with time, such as seconds or the number of a day. */
export class TimeColumn {
  readonly #name: string;
  readonly #numbers: number[] = [];
  readonly #dayFirst: number[] = [];
  readonly #monthFirst: number[] = [];
  /** The first cell that fits only this order, and the first one that fits both with different results. */
  readonly #first: Partial<Record<'day' | 'month' | 'both', string>> = {};

  constructor(name: string) {
    this.#name = name;
  }

  /** `number`: the cell as a number; NaN if it is none. */
  add(cell: Json | undefined, number: number, line: number): void {
    const [dayFirst, monthFirst] = typeof cell === 'string' ? readingsOf(cell) : [Number.NaN, Number.NaN];
    this.#numbers.push(number);
    this.#dayFirst.push(dayFirst);
    this.#monthFirst.push(monthFirst);
    if (Object.is(dayFirst, monthFirst)) return;
    const order = Number.isNaN(monthFirst) ? 'day' : Number.isNaN(dayFirst) ? 'month' : 'both';
    this.#first[order] ??= `${quoted(cell as string)} (line ${line})`;
  }

  /**
   * The time of each cell; NaN if it is unknown. Numbers cannot be compared with dates, so the rarer of the two are unknown. Throws
   * `RECORD_TIME` unless the column shows whether the day or the month comes first.
   */
  times(): { readonly values: Float64Array; readonly areDates: boolean } {
    const { day, month, both } = this.#first;
    const isMixed = day !== undefined && month !== undefined;
    if (isMixed || (both !== undefined && (day ?? month) === undefined)) {
      const cause = isMixed
        ? `${day} begins with the day, and ${month} with the month`
        : `${both} may begin with the day or the month`;
      throw new UsageError('RECORD_TIME', `In the column ${this.#name}, ${cause}: write dates as 2024-03-31.`);
    }
    const dates = month === undefined ? this.#dayFirst : this.#monthFirst;
    const known = (values: readonly number[]): number => values.filter(Number.isFinite).length;
    const areDates = known(dates) >= known(this.#numbers);
    return { values: Float64Array.from(areDates ? dates : this.#numbers), areDates };
  }
}
