/**
 * Recognises canonical JSON (RFC 8785) in its UTF-8 bytes, in one pass and without making objects. Each function returns the position after
 * a value, or {@link UNKNOWN}. That is the answer for every wrong value, and for some rare right ones, which the caller must parse.
 */

export const UNKNOWN = -1;

const [QUOTE, COMMA, MINUS, POINT, ZERO, NINE, COLON] = [0x22, 0x2c, 0x2d, 0x2e, 0x30, 0x39, 0x3a];
const [LIST, BACKSLASH, LIST_END, OBJECT, OBJECT_END] = [0x5b, 0x5c, 0x5d, 0x7b, 0x7d];
/** The bytes that follow a backslash in the short escapes. */
const ESCAPES = new Set(Array.from('"\\bfnrt', (character) => character.charCodeAt(0)));
/** A decimal number with so many digits is the shortest spelling of its double, and below 2^53. */
const EXACT_DIGITS = 15;
const MAX_NUMBER_BYTES = 32;
/** From this first byte of a character on, the order of UTF-8 can differ from that of UTF-16, by which names are sorted. */
const FIRST_UNORDERED = 0xee;

/** `levels`: how many objects and lists may be open at once. It bounds the recursion. */
export function valueEnd(bytes: Uint8Array, at: number, levels: number): number {
  const first = bytes[at];
  if (first === QUOTE) return textEnd(bytes, at, true);
  if (first === OBJECT) return levels === 0 ? UNKNOWN : objectEnd(bytes, at + 1, levels - 1);
  if (first === LIST) return levels === 0 ? UNKNOWN : listEnd(bytes, at + 1, levels - 1);
  if (first === 0x74) return wordEnd(bytes, at, 'true');
  if (first === 0x66) return wordEnd(bytes, at, 'false');
  return first === 0x6e ? wordEnd(bytes, at, 'null') : numberEnd(bytes, at);
}

/** `word` is ASCII. */
export function wordEnd(bytes: Uint8Array, at: number, word: string): number {
  for (let i = 0; i < word.length; i++) if (bytes[at + i] !== word.charCodeAt(i)) return UNKNOWN;
  return at + word.length;
}

/** A text with its quotes. Escapes of the form \u are unknown. */
export function textEnd(bytes: Uint8Array, at: number, mayHaveEscapes: boolean): number {
  if (bytes[at] !== QUOTE) return UNKNOWN;
  for (let i = at + 1; i < bytes.length; i++) {
    const byte = bytes[i]!;
    if (byte === QUOTE) return i + 1;
    if (byte < 0x20 || (byte === BACKSLASH && !(mayHaveEscapes && ESCAPES.has(bytes[++i]!)))) return UNKNOWN;
    if (byte < 0x80) continue;
    const following = followingBytes(bytes, i);
    if (following === UNKNOWN) return UNKNOWN;
    i += following;
  }
  return UNKNOWN;
}

/** The number of further bytes of a well-formed character (Unicode, table 3-7). */
function followingBytes(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  const count = first < 0xe0 ? 1 : first < 0xf0 ? 2 : 3;
  if (first < 0xc2 || first > 0xf4 || at + count >= bytes.length) return UNKNOWN;
  const least = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const most = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (bytes[at + 1]! < least || bytes[at + 1]! > most) return UNKNOWN;
  for (let i = 2; i <= count; i++) if ((bytes[at + i]! & 0xc0) !== 0x80) return UNKNOWN;
  return count;
}

function listEnd(bytes: Uint8Array, from: number, levels: number): number {
  if (bytes[from] === LIST_END) return from + 1;
  for (let at = from; ; at++) {
    at = valueEnd(bytes, at, levels);
    if (at === UNKNOWN) return UNKNOWN;
    if (bytes[at] !== COMMA) return bytes[at] === LIST_END ? at + 1 : UNKNOWN;
  }
}

function objectEnd(bytes: Uint8Array, from: number, levels: number): number {
  if (bytes[from] === OBJECT_END) return from + 1;
  for (let at = from, lastName = UNKNOWN; ; at++) {
    const colon = textEnd(bytes, at, false);
    if (colon === UNKNOWN || bytes[colon] !== COLON) return UNKNOWN;
    if (lastName !== UNKNOWN && !isBefore(bytes, lastName, at)) return UNKNOWN;
    lastName = at;
    at = valueEnd(bytes, colon + 1, levels);
    if (at === UNKNOWN) return UNKNOWN;
    if (bytes[at] !== COMMA) return bytes[at] === OBJECT_END ? at + 1 : UNKNOWN;
  }
}

/** Compares two names without escapes, given by their opening quotes. */
function isBefore(bytes: Uint8Array, first: number, second: number): boolean {
  for (let i = 1; ; i++) {
    const a = bytes[first + i]!;
    const b = bytes[second + i]!;
    if (a === QUOTE || b === QUOTE) return b !== QUOTE;
    if (a !== b) return a < b && a < FIRST_UNORDERED;
  }
}

function numberEnd(bytes: Uint8Array, from: number): number {
  const start = bytes[from] === MINUS ? from + 1 : from;
  const point = digitsEnd(bytes, start);
  const end = bytes[point] === POINT ? digitsEnd(bytes, point + 1) : point;
  if (point === start) return UNKNOWN;
  const isFractionPlain = end === point || (end > point + 1 && bytes[end - 1] !== ZERO);
  const isPlain = bytes[start] !== ZERO && isFractionPlain && end - start <= EXACT_DIGITS && bytes[end] !== 0x65;
  if (isPlain || (end === from + 1 && bytes[end] !== 0x65)) return end;
  return spelledNumberEnd(bytes, from, bytes[end] === 0x65 ? digitsEnd(bytes, end + 2) : end);
}

function digitsEnd(bytes: Uint8Array, from: number): number {
  let at = from;
  while (at < bytes.length && bytes[at]! >= ZERO && bytes[at]! <= NINE) at++;
  return at;
}

/** Asks the engine whether it spells a number in this way. Whole numbers beyond 2^53 are no values of a record. */
function spelledNumberEnd(bytes: Uint8Array, from: number, end: number): number {
  if (end - from > MAX_NUMBER_BYTES || end > bytes.length) return UNKNOWN;
  let text = '';
  for (let i = from; i < end; i++) text += String.fromCharCode(bytes[i]!);
  const value = Number(text);
  return Math.abs(value) <= Number.MAX_SAFE_INTEGER && String(value) === text ? end : UNKNOWN;
}
