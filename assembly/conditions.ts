// Runs the simple conditions of rules on the records of a block. Its twin is src/records/rules/quick-condition.ts, and
// src/kernels/conditions.ts describes the steps. It answers only where the twin gives the same answer.

const UNKNOWN: f64 = 0, NUMBER: f64 = 1, TRUTH: f64 = 2, TEXT: f64 = 3, OTHER: f64 = 4;
const END = 0, REQUIRE = 1, CONSTANT = 2, FIELD = 3, HAS = 4, NOT = 5, NEGATE = 6, AS_NUMBER = 7, AND = 8, OR = 9, EQUAL = 10;
const LESS = 11, AT_MOST = 12, GREATER = 13, AT_LEAST = 14, PLUS = 15, MINUS = 16, TIMES = 17;
const UNSURE: u8 = 2;
const VALUE_BYTES = 16, STEP_BYTES = 24;
const MAX_UNITS = 1e15, MAX_SCALE = 1e22;

@unmanaged
class Value {
  type: f64;
  number: f64;

  @inline set(type: f64, number: f64): void {
    this.type = type;
    this.number = number;
  }
}

@inline
function valueAt(at: i32): Value {
  return changetype<Value>(at);
}

/** The least power of ten that makes a number whole; NaN if the number is no short decimal. */
function scaleOf(number: f64): f64 {
  for (let scale: f64 = 1; scale <= MAX_SCALE && abs(number * scale) < MAX_UNITS; scale *= 10)
    if (Math.round(number * scale) / scale === number) return scale;
  return NaN;
}

/** Decimals are computed in whole units of their last place, as in src/records/rules/arithmetic.ts. */
function compute(code: i32, left: f64, right: f64): f64 {
  if (code === TIMES) {
    const scale = scaleOf(left) * scaleOf(right), units = Math.round(left * right * scale);
    return scale <= MAX_SCALE && abs(units) < MAX_UNITS ? units / scale : left * right;
  }
  const common = max(scaleOf(left), scaleOf(right)), fits = max(abs(left), abs(right)) * common < MAX_UNITS;
  const a = fits ? Math.round(left * common) : left, b = fits ? Math.round(right * common) : right, scale = fits ? common : 1;
  return code === PLUS ? (a + b) / scale : code === MINUS ? (a - b) / scale : a / b;
}

function applyToOne(code: i32, value: Value): void {
  if (value.type !== (code === NOT ? TRUTH : NUMBER)) value.type = UNKNOWN;
  else if (code === NOT) value.number = 1 - value.number;
  else if (code === NEGATE) value.number = -value.number;
}

/** The result replaces `left`. */
function applyToTwo(code: i32, left: Value, right: Value): void {
  const a = left.number, b = right.number;
  if (code === AND || code === OR) {
    if (left.type === TRUTH && a === f64(code === AND)) left.set(right.type, b);
    if (left.type !== TRUTH) left.type = UNKNOWN;
  } else if (code === EQUAL) {
    const isKnown = left.type === right.type && left.type !== UNKNOWN && (left.type !== TEXT || max(a, b) >= 0);
    left.set(isKnown ? TRUTH : UNKNOWN, f64(a === b));
  } else if (left.type !== NUMBER || right.type !== NUMBER) left.type = UNKNOWN;
  else if (code <= AT_LEAST) left.set(TRUTH, f64(code === LESS ? a < b : code === AT_MOST ? a <= b : code === GREATER ? a > b : a >= b));
  else {
    const number = compute(code, a, b);
    left.set(abs(number) <= f64.MAX_SAFE_INTEGER ? NUMBER : UNKNOWN, number);
  }
}

/** Returns the end of the results. */
function testRow(steps: i32, stepsEnd: i32, row: i32, stack: i32, results: i32): i32 {
  let top = stack - VALUE_BYTES, isPlain = true, out = results;
  for (let step = steps; step < stepsEnd; step += STEP_BYTES) {
    const code = i32(load<f64>(step)), first = load<f64>(step, 8), second = load<f64>(step, 16);
    const field = valueAt(row + VALUE_BYTES * i32(first));
    if (code === END) {
      store<u8>(out++, isPlain && valueAt(top).type === TRUTH ? u8(valueAt(top).number) : UNSURE);
      top -= VALUE_BYTES;
      isPlain = true;
    } else if (code === REQUIRE) {
      if (field.type === OTHER || field.number === second) isPlain = false;
    } else if (code <= HAS) {
      top += VALUE_BYTES;
      if (code === CONSTANT) valueAt(top).set(first, second);
      else if (code === FIELD) valueAt(top).set(field.type, field.number);
      else valueAt(top).set(TRUTH, f64(field.type !== UNKNOWN));
    } else if (code <= AS_NUMBER) applyToOne(code, valueAt(top));
    else {
      top -= VALUE_BYTES;
      applyToTwo(code, valueAt(top), valueAt(top + VALUE_BYTES));
    }
  }
  return out;
}

/** Writes one byte for each row and condition. The stack needs room for one value for each step. */
export function testConditions(steps: i32, stepsEnd: i32, rows: i32, rowBytes: i32, count: i32, stack: i32, results: i32): void {
  for (let i = 0, out = results; i < count; i++) out = testRow(steps, stepsEnd, rows + i * rowBytes, stack, out);
}
