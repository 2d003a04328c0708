// The rows of buckets, and the measures over them. Its twin is src/records/windows/buckets.ts. Both add numbers in the same order, so that
// their sums have the same bits.
import { BUCKETS, DISTINCT, Flight, inFlight, MARK_COUNT, MARKS, scratch, Series, SUMS } from './window-plan';

export const COUNT = 0, SINCE = 1, SUM = 2, MEAN = 3, MIN = 4, MAX = 5, REPORTED = 6;
const MAX_DISTINCT = 64;
const SUMS_HEAD_BYTES = 32, FIELD_BYTES = 32;

@unmanaged
class Sums {
  bucket: f64;
  count: f64;
  newestMs: f64;
  secondMs: f64;
}

@unmanaged
class Field {
  count: f64;
  sum: f64;
  least: f64;
  most: f64;
}

/** Tells the marks of one count of distinct values from those of earlier counts. */
let stamp: u64 = 0;

function addSums(row: i32, series: Series, flight: Flight, timeMs: f64): void {
  const sums = changetype<Sums>(row);
  sums.count++;
  sums.secondMs = max(sums.secondMs, min(sums.newestMs, timeMs));
  sums.newestMs = max(sums.newestMs, timeMs);
  let number = inFlight(flight, series.numbersAt);
  for (let at = row + SUMS_HEAD_BYTES; at < row + series.rowBytes; at += FIELD_BYTES, number += 8) {
    const field = changetype<Field>(at), value = load<f64>(number);
    if (isNaN(value)) continue;
    field.count++;
    field.sum += value;
    field.least = min(field.least, value);
    field.most = max(field.most, value);
  }
}

/** Counts a record in the rows `from` … `to`. Returns false if it needs a row of its own. */
export function addToRows(from: i32, to: i32, series: Series, flight: Flight, timeMs: f64): bool {
  const bucket = floor(timeMs / series.bucketMs);
  if (series.type === SUMS) {
    for (let row = to - series.rowBytes; row >= from; row -= series.rowBytes) {
      if (load<f64>(row) !== bucket) continue;
      addSums(row, series, flight, timeMs);
      return true;
    }
    return false;
  }
  const value = load<f64>(inFlight(flight, series.numbersAt));
  for (let row = from, count = 0; row < to; row += series.rowBytes) {
    if (load<f64>(row) !== bucket) continue;
    count++;
    if (load<f64>(row, 8) === value || count === MAX_DISTINCT) return true;
  }
  return isNaN(value);
}

/** Gives a record a row of its own, unless it has no distinct value. Returns the end of the rows. */
export function writeRow(row: i32, series: Series, flight: Flight, timeMs: f64): i32 {
  const sums = changetype<Sums>(row), end = row + series.rowBytes;
  sums.bucket = floor(timeMs / series.bucketMs);
  if (series.type === DISTINCT) {
    const value = load<f64>(inFlight(flight, series.numbersAt));
    store<f64>(row, value, 8);
    return isNaN(value) ? row : end;
  }
  sums.count = 0;
  sums.newestMs = -1;
  sums.secondMs = -1;
  for (let at = row + SUMS_HEAD_BYTES; at < end; at += FIELD_BYTES) {
    const field = changetype<Field>(at);
    field.count = 0;
    field.sum = 0;
    field.least = Infinity;
    field.most = -Infinity;
  }
  addSums(row, series, flight, timeMs);
  return end;
}

@inline
function isInWindow(row: i32, last: f64): bool {
  return load<f64>(row) >= last - BUCKETS && load<f64>(row) <= last;
}

/** The first bucket of the window that ends at `timeMs`. The oldest bucket of sums leaves it once its newest record is too old. */
export function firstOf(from: i32, to: i32, series: Series, timeMs: f64): f64 {
  const oldest = floor(timeMs / series.bucketMs) - BUCKETS;
  if (series.type !== SUMS) return oldest;
  for (let row = from; row < to; row += series.rowBytes)
    if (load<f64>(row) === oldest && changetype<Sums>(row).newestMs > timeMs - series.overMs) return oldest;
  return oldest + 1;
}

function sumOver(from: i32, to: i32, rowBytes: i32, first: f64, last: f64, measure: i32, column: i32): f64 {
  let count: f64 = 0, value: f64 = measure === MIN ? Infinity : measure === MAX ? -Infinity : 0;
  for (let row = from; row < to; row += rowBytes) {
    if (load<f64>(row) < first || load<f64>(row) > last) continue;
    const field = changetype<Field>(row + SUMS_HEAD_BYTES + FIELD_BYTES * column);
    count += measure === COUNT ? changetype<Sums>(row).count : field.count;
    if (measure === MIN) value = min(value, field.least);
    else if (measure === MAX) value = max(value, field.most);
    else if (measure !== COUNT) value += field.sum;
  }
  if (measure === COUNT) return count;
  if (count === 0) return NaN;
  if (isNaN(value)) return Infinity;
  return measure === MEAN ? value / count : value;
}

/** Returns true if this count has not met the hash before. */
function mark(hash: f64): bool {
  for (let place = i32(i64(hash)); ; place++) {
    const at = scratch + MARKS + ((place & (MARK_COUNT - 1)) << 4);
    if (load<u64>(at, 8) !== stamp) {
      store<f64>(at, hash);
      store<u64>(at, stamp, 8);
      break;
    }
    if (load<f64>(at) === hash) return false;
  }
  return true;
}

/** The value of any measure but `since`, in the buckets `first` … `last`. NaN without a number, and infinite if unsure. */
export function valueOver(from: i32, to: i32, series: Series, first: f64, last: f64, measure: i32, column: i32): f64 {
  if (series.type === SUMS) return sumOver(from, to, series.rowBytes, first, last, measure, column);
  const isDistinct = series.type === DISTINCT;
  let hashes = 0, reported: f64 = 0;
  stamp++;
  for (let row = from; row < to; row += series.rowBytes) {
    if (!isInWindow(row, last)) continue;
    if (!isDistinct && load<f64>(row, 8) === 0) reported += load<f64>(row, 16);
    else hashes += i32(mark(load<f64>(row, 8)));
    if (isDistinct && hashes === MAX_DISTINCT) break;
    if (hashes === MARK_COUNT) return Infinity;
  }
  return measure === REPORTED ? reported : f64(hashes);
}

/** The newest time in a window, or -1. `ownMs`: the time of one record that is left out. */
export function newestOver(from: i32, to: i32, series: Series, last: f64, ownMs: f64): f64 {
  let newestMs: f64 = -1, leftOutMs = ownMs;
  for (let row = from; row < to; row += series.rowBytes) {
    if (!isInWindow(row, last)) continue;
    for (let at = row + 16; at < row + SUMS_HEAD_BYTES; at += 8) {
      if (load<f64>(at) === leftOutMs) leftOutMs = NaN;
      else newestMs = max(newestMs, load<f64>(at));
    }
  }
  return newestMs;
}
