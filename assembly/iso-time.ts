// Reads the usual times of ISO 8601, such as `2026-01-31T23:59:59.999+01:00`. src/records/time.ts reads all other forms.

const DASH = 0x2d, PLUS = 0x2b, POINT = 0x2e, COLON = 0x3a, BLANK = 0x20, LETTER_T = 0x54, LETTER_Z = 0x5a;
/** Between these years, each fourth one is a leap year, and no zone leads to a time before 1970. */
const FIRST_YEAR: u32 = 1971, LAST_YEAR: u32 = 2099;
const SECONDS_END = 19, MAX_PLACES = 9;

@inline
function byteAt(at: i32): i32 {
  return load<u8>(at);
}

/** The largest u32 if a byte is no digit. */
function digitsAt(at: i32, count: i32): u32 {
  let number: u32 = 0;
  for (let i = 0; i < count; i++) {
    const digit = u32(byteAt(at + i) - 0x30);
    if (digit > 9) return u32.MAX_VALUE;
    number = 10 * number + digit;
  }
  return number;
}

/** The days since 1970 of `2026-01-31`, or NaN. */
function dayAt(at: i32): f64 {
  const year = digitsAt(at, 4), month = digitsAt(at + 5, 2), day = digitsAt(at + 8, 2);
  if (byteAt(at + 4) !== DASH || byteAt(at + 7) !== DASH || year < FIRST_YEAR || year > LAST_YEAR) return NaN;
  const days: u32 = month === 2 ? 28 + u32(year % 4 === 0) : 30 + ((month + (month >> 3)) & 1);
  if (month - 1 > 11 || day - 1 >= days) return NaN;
  // A year that begins in March has its leap day last. March 1968 began 671 days before 1970.
  const fromMarch = (month + 9) % 12, years = year - 1968 - u32(month < 3);
  const since1970: u32 = 365 * years + (years >> 2) + (153 * fromMarch + 2) / 5 + day - 1 - 671;
  return f64(since1970);
}

/** The minutes of `23:59`, or NaN. */
function minutesAt(at: i32, lastHour: u32): f64 {
  const hour = digitsAt(at, 2), minute = digitsAt(at + 3, 2);
  return hour > lastHour || minute > 59 || byteAt(at + 2) !== COLON ? NaN : f64(60 * hour + minute);
}

/** The minutes by which a zone is ahead of UTC, or NaN. */
function zoneAt(at: i32, length: i32): f64 {
  const sign = byteAt(at);
  if (length === 0 || (length === 1 && sign === LETTER_Z)) return 0;
  if (length !== 6 || (sign !== PLUS && sign !== DASH)) return NaN;
  return sign === PLUS ? minutesAt(at + 1, 14) : -minutesAt(at + 1, 14);
}

/** Whole milliseconds since 1970. NaN if the kernel is unsure. */
export function timeAt(text: i32, length: i32): f64 {
  if (length < SECONDS_END) return NaN;
  const between = byteAt(text + 10), second = digitsAt(text + 17, 2), end = text + length;
  if ((between !== LETTER_T && between !== BLANK) || byteAt(text + 16) !== COLON || second > 59) return NaN;
  let at = text + SECONDS_END, ms = 1000 * second;
  if (at < end && byteAt(at) === POINT) {
    const first = ++at;
    for (let unit: u32 = 100; at < end && digitsAt(at, 1) <= 9; unit /= 10) ms += unit * digitsAt(at++, 1);
    if (at === first || at - first > MAX_PLACES) return NaN;
  }
  return 60000 * (1440 * dayAt(text) + minutesAt(text + 11, 23) - zoneAt(at, end - at)) + f64(ms);
}
