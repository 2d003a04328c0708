/**
 * The buckets of one value of `by`. A page holds those of one span of time as rows of numbers, and each row begins with its bucket.
 *
 * - `sums`: count, newest time, second newest time, and for each field: count, sum, least, most.
 * - `distinct`: the hash of a value.
 * - `labels`: the hash of a member and the number of its reports. The member 0 stands for records that anybody has reported.
 *
 * The rows of a window are those of its pages, and one for each record that is in no page. So they may have a bucket several times.
 */
import { extend, type OpenPage, type Page } from './page.ts';
import type { Series } from './series.ts';
import type { Measure } from './window-set.ts';

export const MAX_DISTINCT = 64;
const SUMS_HEAD = 4;
const PER_FIELD = 4;
const EMPTY_FIELD = Float64Array.of(0, 0, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY);

/** The first and the last bucket of a window, and rows that may lie in it. */
export interface Span {
  readonly first: number;
  readonly last: number;
  readonly rows: Page;
  /** See {@link hasLeft}. */
  readonly isFirstGone?: boolean;
}

export function widthOf({ type, fields, cutWidth }: Series): number {
  return type === 'sums' ? (cutWidth ?? SUMS_HEAD + PER_FIELD * fields.length) : type === 'distinct' ? 2 : 3;
}

/** A measure needs so many first numbers of a row of sums. `column`: see {@link sumOver}. */
export function widthReadBy(measure: Measure, column: number): number {
  if (measure === 'count' || measure === 'since') return measure === 'count' ? SUMS_HEAD - 1 : SUMS_HEAD;
  return SUMS_HEAD + PER_FIELD * column + (measure === 'min' || measure === 'max' ? PER_FIELD : 2);
}

function rowOf({ numbers, from, to }: Page, width: number, bucket: number, second?: number): number {
  for (let at = to - width; at >= from; at -= width)
    if (numbers[at] === bucket && (second === undefined || numbers[at + 1] === second)) return at;
  return -1;
}

/** A record in one series of sums or distinct values. */
export interface Single {
  readonly bucket: number;
  readonly timeMs: number;
  /** From {@link at} on, it has one number for each field; NaN where the record has none. */
  readonly values: Float64Array;
  readonly at: number;
}

/** Counts a record in the row of its bucket. */
export function addToPage(page: OpenPage, series: Series, single: Single): void {
  if (series.type === 'sums') {
    const width = widthOf(series);
    const row = rowOf(page, width, single.bucket);
    return row < 0 ? addRow(page, series, single) : addSums(page.numbers, row, row + width, single);
  }
  const { numbers, from, to } = page;
  for (let at = from, count = 0; at < to; at += 2) {
    if (numbers[at] !== single.bucket) continue;
    if (numbers[at + 1] === single.values[single.at] || ++count === MAX_DISTINCT) return;
  }
  addRow(page, series, single);
}

/** Gives a record a row of its own. */
export function addRow(page: OpenPage, series: Series, single: Single): void {
  const { type } = series;
  if (type === 'distinct' && Number.isNaN(single.values[single.at])) return;
  const row = extend(page, widthOf(series));
  const { numbers, to } = page;
  numbers[row] = single.bucket;
  numbers[row + 1] = type === 'distinct' ? single.values[single.at]! : 0;
  if (type === 'distinct') return;
  for (let i = 2; row + i < to; i++) numbers[row + i] = i < SUMS_HEAD ? -1 : EMPTY_FIELD[(i - SUMS_HEAD) % PER_FIELD]!;
  addSums(numbers, row, to, single);
}

/** Adds a row that cancels a record's count and sums. Extremes and distinct values cannot be taken back. */
export function addCancellingRow(page: OpenPage, series: Series, single: Single): void {
  if (series.type !== 'sums') return;
  addRow(page, series, single);
  const { numbers, to } = page;
  const row = to - widthOf(series);
  numbers.fill(-1, row + 1, row + SUMS_HEAD);
  for (let at = row + SUMS_HEAD; at < to; at += PER_FIELD) {
    numbers[at]! *= -1;
    numbers[at + 1]! *= -1;
  }
}

function addSums(numbers: Float64Array, row: number, end: number, { timeMs, values, at }: Single): void {
  numbers[row + 1]!++;
  if (row + 3 < end) numbers[row + 3] = Math.max(numbers[row + 3]!, Math.min(numbers[row + 2]!, timeMs));
  numbers[row + 2] = Math.max(numbers[row + 2]!, timeMs);
  for (let i = 0, to = row + SUMS_HEAD; to < end; i++, to += PER_FIELD) {
    const value = values[at + i]!;
    if (Number.isNaN(value)) continue;
    numbers[to]!++;
    numbers[to + 1]! += value;
    if (to + 2 === end) break;
    numbers[to + 2] = Math.min(numbers[to + 2]!, value);
    numbers[to + 3] = Math.max(numbers[to + 3]!, value);
  }
}

/** `change`: 1 for a report, and -1 for one that is taken back. */
export function addReport(page: OpenPage, bucket: number, member: number, change: number): void {
  const at = rowOf(page, 3, bucket, member);
  if (at < 0 && change > 0) {
    const row = extend(page, 3);
    page.numbers.set([bucket, member, change], row);
  }
  if (at < 0) return;
  page.numbers[at + 2]! += change;
  if (page.numbers[at + 2]! > 0) return;
  page.numbers.copyWithin(at, at + 3, page.to);
  page.resize(page.to - page.from - 3);
}

/** False if the rows cannot have a record with these numbers in this bucket. */
export function mayHold({ numbers, from, to }: Page, series: Series, bucket: number, own: readonly number[]): boolean {
  if (series.type === 'labels') return true;
  for (let at = from; at < to; at += widthOf(series)) {
    const isOutside = (value: number, i: number): boolean =>
      value < numbers[at + SUMS_HEAD + PER_FIELD * i + 2]! || value > numbers[at + SUMS_HEAD + PER_FIELD * i + 3]!;
    if (numbers[at] === bucket && (series.type === 'sums' ? !own.some(isOutside) : numbers[at + 1] === own[0]))
      return true;
  }
  return false;
}

export function hasReport(page: Page, bucket: number, member: number): boolean {
  return rowOf(page, 3, bucket, member) >= 0;
}

/** The buckets after `last` and up to `furthest` that have a row; undefined if there is none. */
export function bucketsAfter(rows: Page, series: Series, last: number, furthest: number): Set<number> | undefined {
  const { numbers, from, to } = rows;
  let buckets: Set<number> | undefined;
  for (let at = from, width = widthOf(series); at < to; at += width)
    if (numbers[at]! > last && numbers[at]! <= furthest) buckets = (buckets ?? new Set<number>()).add(numbers[at]!);
  return buckets;
}

/** True if no record of a span's first bucket is later than `edgeMs`. That bucket has then left the window. Only rows of sums have times. */
export function hasLeft({ first, rows: { numbers, from, to } }: Span, series: Series, edgeMs: number): boolean {
  if (series.type !== 'sums') return false;
  for (let at = from, width = widthOf(series); at < to; at += width)
    if (numbers[at] === first && numbers[at + 2]! > edgeMs) return false;
  return true;
}

/** The value of any measure but `since`. `column`: see {@link sumOver}. */
export function valueOver(span: Span, series: Series, measure: Measure, column: number): number | null {
  if (series.type === 'sums') return sumOver(span, widthOf(series), measure, column);
  return series.type === 'distinct' ? distinctOver(span) : reportsOver(span, measure);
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

/** `column`: the field's place among the fields of the rows. Null if no record has a number. */
function sumOver(span: Span, width: number, measure: Measure, column: number): number | null {
  const { last, rows, isFirstGone } = span;
  const { numbers, from, to } = rows;
  const first = isFirstGone ? span.first + 1 : span.first;
  const isCount = measure === 'count';
  const isExtreme = measure === 'min' || measure === 'max';
  const offset = isCount ? 1 : SUMS_HEAD + PER_FIELD * column;
  let count = 0;
  let sum = 0;
  let least = Number.POSITIVE_INFINITY;
  let most = Number.NEGATIVE_INFINITY;
  for (let at = from; at < to; at += width) {
    if (numbers[at]! < first || numbers[at]! > last) continue;
    count += numbers[at + offset]!;
    if (isCount) continue;
    sum += numbers[at + offset + 1]!;
    if (!isExtreme) continue;
    least = Math.min(least, numbers[at + offset + 2]!);
    most = Math.max(most, numbers[at + offset + 3]!);
  }
  if (isCount) return count;
  if (count === 0) return null;
  if (isExtreme) return measure === 'min' ? least : most;
  return measure === 'sum' ? sum : sum / count;
}

/** The newest time in the span; -1 if there is none. `ownMs`: the time of one record that is left out. */
export function newestOver({ first, last, rows }: Span, series: Series, ownMs: number): number {
  const { numbers, from, to } = rows;
  let newest = -1;
  let isLeftOut = false;
  for (let at = from, width = widthOf(series); at < to; at += width) {
    if (numbers[at]! < first || numbers[at]! > last) continue;
    for (let time = at + 2; time < at + SUMS_HEAD; time++) {
      if (!isLeftOut && numbers[time] === ownMs) isLeftOut = true;
      else newest = Math.max(newest, numbers[time]!);
    }
  }
  return newest;
}

/** A set of hashes with open addressing, which is several times as quick as a new `Set`. NaN marks an empty slot. */
const seen = new Float64Array(2 * MAX_DISTINCT);

function distinctOver({ first, last, rows: { numbers, from, to } }: Span): number {
  let count = 0;
  seen.fill(Number.NaN);
  for (let at = from; at < to && count < MAX_DISTINCT; at += 2) {
    if (numbers[at]! < first || numbers[at]! > last) continue;
    const hash = numbers[at + 1]!;
    let slot = (hash >>> 0) % seen.length;
    while (seen[slot] !== hash && !Number.isNaN(seen[slot])) slot = (slot + 1) % seen.length;
    if (seen[slot] !== hash) count += 1;
    seen[slot] = hash;
  }
  return count;
}

function reportsOver({ first, last, rows: { numbers, from, to } }: Span, measure: Measure): number {
  let records = 0;
  let members: Set<number> | undefined;
  for (let at = from; at < to; at += 3) {
    if (numbers[at]! < first || numbers[at]! > last) continue;
    if (numbers[at + 1] === 0) records += numbers[at + 2]!;
    else members = (members ?? new Set<number>()).add(numbers[at + 1]!);
  }
  return measure === 'reported' ? records : (members?.size ?? 0);
}
