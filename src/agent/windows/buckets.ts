/**
 * The buckets of one value of `by`. A page holds those of one span of time as rows of numbers, and each row begins with its bucket.
 *
 * - `sums`: count, newest time, second newest time, and for each field: count, sum, least, most.
 * - `distinct`: the hash of a value.
 * - `labels`: the hash of a member and the number of its reports. The member 0 stands for records that anybody has reported.
 */

import type { Series } from './series.ts';
import type { Measure } from './window-set.ts';

export const MAX_DISTINCT = 64;
const SUMS_HEAD = 4;
const PER_FIELD = 4;

export type Page = number[];

/** A record that is in no page. `numbers` has one list for each series. */
export interface Single {
  readonly timeMs: number;
  readonly numbers: readonly (readonly number[])[];
}

/** The first and the last bucket of a window, the pages that may have them, and further records within them. */
export interface Span {
  readonly first: number;
  readonly last: number;
  readonly pages: readonly ArrayLike<number>[];
  readonly singles: readonly Single[];
  /** The place of the series in {@link Single.numbers}. */
  readonly place: number;
}

function rowOf(page: ArrayLike<number>, width: number, bucket: number, second?: number): number {
  for (let at = page.length - width; at >= 0; at -= width)
    if (page[at] === bucket && (second === undefined || page[at + 1] === second)) return at;
  return -1;
}

/** `numbers`: one for each field; NaN where the record has none. */
export function addSums(page: Page, bucket: number, timeMs: number, numbers: readonly number[]): void {
  let at = rowOf(page, SUMS_HEAD + PER_FIELD * numbers.length, bucket);
  if (at < 0) {
    at = page.push(bucket, 0, -1, -1) - SUMS_HEAD;
    for (let i = 0; i < numbers.length; i++) page.push(0, 0, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY);
  }
  page[at + 1]!++;
  page[at + 3] = Math.max(page[at + 3]!, Math.min(page[at + 2]!, timeMs));
  page[at + 2] = Math.max(page[at + 2]!, timeMs);
  for (let i = 0, to = at + SUMS_HEAD; i < numbers.length; i++, to += PER_FIELD) {
    const value = numbers[i]!;
    if (Number.isNaN(value)) continue;
    page[to]!++;
    page[to + 1]! += value;
    page[to + 2] = Math.min(page[to + 2]!, value);
    page[to + 3] = Math.max(page[to + 3]!, value);
  }
}

export function addDistinct(page: Page, bucket: number, hash: number): void {
  let count = 0;
  for (let at = 0; at < page.length; at += 2) {
    if (page[at] === bucket && (page[at + 1] === hash || ++count === MAX_DISTINCT)) return;
  }
  page.push(bucket, hash);
}

/** `change`: 1 for a report, and -1 for one that is taken back. */
export function addReport(page: Page, bucket: number, member: number, change: number): void {
  const at = rowOf(page, 3, bucket, member);
  if (at < 0 && change > 0) page.push(bucket, member, change);
  if (at < 0) return;
  page[at + 2]! += change;
  if (page[at + 2]! <= 0) page.splice(at, 3);
}

/** False if the pages cannot have a record with these numbers in this bucket. */
export function mayHold(pages: Span['pages'], series: Series, bucket: number, numbers: readonly number[]): boolean {
  return pages.some((page) => {
    if (series.type !== 'sums') return series.type === 'labels' || rowOf(page, 2, bucket, numbers[0]) >= 0;
    const at = rowOf(page, SUMS_HEAD + PER_FIELD * numbers.length, bucket);
    const isOutside = (value: number, i: number): boolean =>
      value < page[at + SUMS_HEAD + PER_FIELD * i + 2]! || value > page[at + SUMS_HEAD + PER_FIELD * i + 3]!;
    return at >= 0 && !numbers.some(isOutside);
  });
}

export function hasReport(page: ArrayLike<number>, bucket: number, member: number): boolean {
  return rowOf(page, 3, bucket, member) >= 0;
}

/** The buckets after `last` and up to `furthest` that have a row; undefined if there is none. */
export function bucketsAfter(
  pages: Span['pages'],
  { type, fields }: Series,
  last: number,
  furthest: number,
): Set<number> | undefined {
  const width = type === 'sums' ? SUMS_HEAD + PER_FIELD * fields.length : type === 'distinct' ? 2 : 3;
  let buckets: Set<number> | undefined;
  for (const page of pages) {
    for (let at = 0; at < page.length; at += width)
      if (page[at]! > last && page[at]! <= furthest) buckets = (buckets ?? new Set<number>()).add(page[at]!);
  }
  return buckets;
}

/** The value of any measure but `since`. `column`: see {@link sumOver}. */
export function valueOver(span: Span, { type, fields }: Series, measure: Measure, column: number): number | null {
  if (type === 'sums') return sumOver(span, fields.length, measure, column);
  return type === 'distinct' ? distinctOver(span) : reportsOver(span, measure);
}

/**
 * A record that comes after later ones lies in several windows, and a limit must hold in each. Returns the one with the most extreme value, or
 * for a mean the one with the most records. Statements write debits as negative numbers, so a sum counts without its sign.
 */
export function fullestOf(spans: readonly Span[], series: Series, measure: Measure, column: number): Span {
  const ranks = spans.map((span) => {
    const value = valueOver(span, series, measure === 'mean' ? 'count' : measure, column);
    if (value === null) return Number.NEGATIVE_INFINITY;
    if (Number.isNaN(value)) return Number.POSITIVE_INFINITY;
    return measure === 'min' ? -value : measure === 'sum' ? Math.abs(value) : value;
  });
  return spans[ranks.indexOf(Math.max(...ranks))]!;
}

/** `column`: the field's place among the `fields` of the rows. Null if no record has a number. */
function sumOver(span: Span, fields: number, measure: Measure, column: number): number | null {
  const { first, last, pages, singles, place } = span;
  const width = SUMS_HEAD + PER_FIELD * fields;
  const offset = SUMS_HEAD + PER_FIELD * column;
  let count = 0;
  let sum = 0;
  let least = Number.POSITIVE_INFINITY;
  let most = Number.NEGATIVE_INFINITY;
  for (const page of pages) {
    for (let at = 0; at < page.length; at += width) {
      if (page[at]! < first || page[at]! > last) continue;
      count += page[at + (measure === 'count' ? 1 : offset)]!;
      if (measure === 'count') continue;
      sum += page[at + offset + 1]!;
      least = Math.min(least, page[at + offset + 2]!);
      most = Math.max(most, page[at + offset + 3]!);
    }
  }
  if (measure === 'count') return count + singles.length;
  for (const { numbers } of singles) {
    const value = numbers[place]![column]!;
    if (Number.isNaN(value)) continue;
    count++;
    sum += value;
    least = Math.min(least, value);
    most = Math.max(most, value);
  }
  if (count === 0) return null;
  if (measure === 'min' || measure === 'max') return measure === 'min' ? least : most;
  return measure === 'sum' ? sum : sum / count;
}

/** The newest time in the span; -1 if there is none. `ownMs`: the time of one record that is left out. */
export function newestOver({ first, last, pages, singles }: Span, fields: number, ownMs: number | undefined): number {
  const times = singles.map(({ timeMs }) => timeMs);
  for (const page of pages) {
    for (let at = 0; at < page.length; at += SUMS_HEAD + PER_FIELD * fields)
      if (page[at]! >= first && page[at]! <= last) times.push(page[at + 2]!, page[at + 3]!);
  }
  const own = ownMs === undefined ? -1 : times.indexOf(ownMs);
  return times.reduce((newest, time, i) => (i === own ? newest : Math.max(newest, time)), -1);
}

function distinctOver({ first, last, pages, singles, place }: Span): number {
  const hashes = new Set<number>();
  for (const page of pages) {
    for (let at = 0; at < page.length && hashes.size < MAX_DISTINCT; at += 2)
      if (page[at]! >= first && page[at]! <= last) hashes.add(page[at + 1]!);
  }
  for (const { numbers } of singles) if (!Number.isNaN(numbers[place]![0])) hashes.add(numbers[place]![0]!);
  return Math.min(MAX_DISTINCT, hashes.size);
}

function reportsOver({ first, last, pages }: Span, measure: Measure): number {
  let records = 0;
  let members: Set<number> | undefined;
  for (const page of pages) {
    for (let at = 0; at < page.length; at += 3) {
      if (page[at]! < first || page[at]! > last) continue;
      if (page[at + 1] === 0) records += page[at + 2]!;
      else members = (members ?? new Set<number>()).add(page[at + 1]!);
    }
  }
  return measure === 'reported' ? records : (members?.size ?? 0);
}
