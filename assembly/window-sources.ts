// Takes the time, the groups and the numbers from scanned records. Its twin is src/records/windows/sources.ts.
import { timeAt } from './iso-time';
import { TAG_FALSE, TAG_NULL, TAG_NUMBER, TAG_TEXT, TAG_TRUE } from './record-scan';
import { sha256 } from './sha256';
import {
  CountedNumber, Flight, flightAt, Grouping, inFlight, inPlan, itemOf, MAX_AHEAD_MS, membershipOf, plan, scratch, TEXT,
  TEXT_BYTES,
} from './window-plan';

const UNSURE = -1;
const MAX_ID_BYTES = 512;
/** Room behind an id for its punctuation, and for the padding of SHA-256. */
const SPARE_BYTES = 80;
const BLANK = 0x20, QUOTE = 0x22, PLUS = 0x2b, COMMA = 0x2c, MINUS = 0x2d, POINT = 0x2e, ZERO = 0x30, UNDERSCORE = 0x5f;
/** It begins the head of a group whose ids have their loose form. */
const LOOSE_MARK = 0x5e;
const DIGEST = memory.data(32, 8);

/** A slot of the scan, and the address of its record. */
@unmanaged
class Cell {
  value: f64;
  tag: i32;
  record: i32;

  @inline get text(): i32 { return this.record + i32(u32(this.value) >> 16); }
  @inline get length(): i32 { return i32(u32(this.value) & 0xffff); }
  @inline get isAbsent(): bool { return this.tag <= i32(TAG_NULL) || (this.tag === TAG_TEXT && this.length === 0); }
}

@inline
function cellAt(cells: i32, i: i32): Cell {
  return changetype<Cell>(cells + (i << 4));
}

/** Each function that appends returns the new end of the text, or UNSURE. */
function append(to: i32, from: i32, bytes: i32): i32 {
  if (to < 0 || to + bytes + SPARE_BYTES > scratch + TEXT + TEXT_BYTES) return UNSURE;
  for (let i = 0; i < bytes; i += 8) store<u64>(to + i, load<u64>(from + i));
  return to + bytes;
}

function appendWhole(to: i32, value: f64): i32 {
  if (value !== floor(value)) return UNSURE;
  const end = i32(DIGEST) + 24;
  let at = end, left = u64(abs(value));
  do {
    store<u8>(--at, ZERO + i32(left % 10));
    left /= 10;
  } while (left > 0);
  if (value < 0) store<u8>(--at, MINUS);
  return append(to, at, end - at);
}

/** False for a text that may have another plain form: it has outer blanks, is not ASCII, or looks like `4711.0` or `5E+15`. */
function isPlainId(text: i32, length: i32): bool {
  if (length > MAX_ID_BYTES || load<u8>(text) === BLANK || load<u8>(text + length - 1) === BLANK) return false;
  let points = 0, hasExponent = false, isNumeric = true;
  for (let i = 0; i < length; i++) {
    const byte = i32(load<u8>(text + i));
    if (byte > 0x7e) return false;
    if (byte === POINT || byte === COMMA) points++;
    else if (byte === PLUS) hasExponent = i > 0;
    else if (u32(byte - ZERO) > 9 && byte !== MINUS && (byte | 0x20) !== 0x65) isNumeric = false;
  }
  return !isNumeric || (points !== 1 && !hasExponent);
}

function appendId(to: i32, cell: Cell): i32 {
  if (cell.tag === TAG_NUMBER) return appendWhole(to, cell.value);
  return cell.tag === TAG_TEXT && isPlainId(cell.text, cell.length) ? append(to, cell.text, cell.length) : UNSURE;
}

/** Its twin is src/records/loose-form.ts. It is sure only of letters, digits, blanks, `-` and `_`, and not of a number's sign. */
function loosen(start: i32, end: i32): i32 {
  if (load<u8>(start) === MINUS) return UNSURE;
  let to = start;
  for (let at = start; at < end; at++) {
    const byte = i32(load<u8>(at));
    if (byte === BLANK || byte === MINUS || byte === UNDERSCORE) continue;
    const isLetter = u32((byte | 0x20) - 0x61) < 26;
    if (!isLetter && u32(byte - ZERO) > 9) return UNSURE;
    if (to === start + 1 && load<u8>(start) === ZERO) to = start;
    store<u8>(to++, isLetter ? byte & ~0x20 : byte);
  }
  return to === start ? UNSURE : to;
}

@inline
function beginText(): i32 {
  return append(scratch + TEXT, inPlan(plan.secret), plan.secretBytes);
}

@inline
function hashText(end: i32): void {
  sha256(scratch + TEXT, end - scratch - TEXT, i32(DIGEST));
}

/** The name of a group is the hash of `[by, ids]` as JSON. */
function readGroup(grouping: Grouping, cells: i32, flight: Flight): bool {
  const group = membershipOf(flight, grouping.at);
  let end = append(beginText(), inPlan(grouping.head), grouping.headBytes);
  if (end < 0) return false;
  group.hasName = 1;
  for (let i = 0; i < grouping.cellCount; i++) {
    const cell = cellAt(cells, load<i32>(inPlan(grouping.cells) + (i << 2)));
    // The other fields are still read, because an unusable one makes the window unknown.
    if (cell.isAbsent) {
      group.hasName = 0;
      continue;
    }
    store<u8>(end, QUOTE);
    const start = end + 1;
    end = appendId(start, cell);
    if (end < 0) return false;
    if (load<u8>(inPlan(grouping.head)) === LOOSE_MARK) end = loosen(start, end);
    if (end < 0) return false;
    store<u8>(end++, QUOTE);
    store<u8>(end++, COMMA);
  }
  if (!group.hasName) return true;
  // Two closing brackets replace the last comma.
  store<u16>(end - 1, 0x5d5d);
  hashText(end + 1);
  group.nameStart = load<u64>(DIGEST);
  group.nameEnd = load<u32>(DIGEST, 8);
  return true;
}

function readNumber(number: CountedNumber, cell: Cell, flight: Flight): bool {
  let value = cell.value;
  if (cell.isAbsent) value = NaN;
  else if (number.isHashed) {
    const end = appendId(beginText(), cell);
    if (end < 0) return false;
    hashText(end);
    value = f64(load<u64>(DIGEST) & 0xffffffffffff);
  } else if (cell.tag === TAG_FALSE || cell.tag === TAG_TRUE) value = f64(cell.tag - TAG_FALSE);
  else if (cell.tag !== TAG_NUMBER) return false;
  store<f64>(inFlight(flight, number.at), value);
  return true;
}

function read(cells: i32, flight: Flight, nowMs: f64): bool {
  flight.timeMs = nowMs;
  if (plan.timeCell >= 0) {
    const cell = cellAt(cells, plan.timeCell);
    flight.timeMs = cell.tag === TAG_TEXT ? timeAt(cell.text, cell.length) : NaN;
    if (!(flight.timeMs <= nowMs + MAX_AHEAD_MS)) return false;
  }
  flight.statedMs = flight.timeMs;
  for (let i = 0; i < plan.groupingCount; i++) if (!readGroup(itemOf<Grouping>(plan.groupings, i), cells, flight)) return false;
  for (let i = 0; i < plan.numberCount; i++) {
    const number = itemOf<CountedNumber>(plan.numbers, i);
    if (!readNumber(number, cellAt(cells, number.cell), flight)) return false;
  }
  return true;
}

/**
 * Reads the records `from` … `count` − 1 into their slots. Returns the first one that the host must read, or `count`. The first cell of a
 * record that was not scanned has the address 0.
 */
export function windowsRead(slots: i32, cells: i32, from: i32, count: i32, nowMs: f64): i32 {
  for (let i = from; i < count; i++) {
    const first = cellAt(cells, i * plan.cellCount);
    if (first.record === 0 || !read(changetype<i32>(first), flightAt(load<i32>(slots + (i << 2))), nowMs)) return i;
  }
  return count;
}
