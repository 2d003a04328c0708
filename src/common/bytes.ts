/** Byte strings: comparison, concatenation, hex at the edges. */
import { PqError } from './errors.ts';

const encoder = new TextEncoder();

/** Lower-case hex, two digits a byte. */
export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

/**
 * Bytes of lower-case hex without a prefix. Upper case is refused: one value has one spelling, because hex is part of
 * documents that are hashed. Throws `HEX_LENGTH`, `HEX_DIGIT`.
 */
export function fromHex(hex: string): Uint8Array {
  if (hex.length % 2 !== 0) {
    throw new PqError('HEX_LENGTH', 'Hex needs two digits for every byte.', { length: hex.length });
  }
  const bytes = new Uint8Array(hex.length / 2);
  for (let i = 0; i < bytes.length; i++) {
    bytes[i] = nibble(hex, 2 * i) * 16 + nibble(hex, 2 * i + 1);
  }
  return bytes;
}

function nibble(hex: string, position: number): number {
  const code = hex.charCodeAt(position);
  if (code >= 48 && code <= 57) return code - 48;
  if (code >= 97 && code <= 102) return code - 87;
  throw new PqError('HEX_DIGIT', 'Hex is written with the digits 0-9 and a-f, in lower case.', { position });
}

/** Lexicographic order: negative, zero or positive. A prefix comes before what it begins. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** True when both hold the same bytes. Not constant time: for public data only. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** One fresh array with the parts one after another. */
export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const joined = new Uint8Array(length);
  let position = 0;
  for (const part of parts) {
    joined.set(part, position);
    position += part.length;
  }
  return joined;
}

/** The bytes [start, end) as a view. The caller knows that they exist. This takes half the time of `subarray`, which looks up a constructor. */
export function bytesIn(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
}

/** Up to so many bytes, a loop costs less than a view. */
const SHORT_COPY_BYTES = 96;

/** Copies the bytes [start, end) of `from` to the position `at` of `to`. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start > SHORT_COPY_BYTES) to.set(bytesIn(from, start, end), at);
  else for (let i = start; i < end; i++) to[at + i - start] = from[i]!;
}

/** UTF-8 bytes of a text. Lone surrogates become U+FFFD: refuse them before where it matters. */
export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Shorter buffers are left to the garbage collector. */
const FREED_BYTES_MIN = 16 * 1024;

/**
 * Frees the memory of a long buffer that nobody reads again, unless it shares that memory. Otherwise a stream of long arrays makes the
 * garbage collector run all the time, and each array goes to memory that is not in the processor's cache.
 */
export function free({ buffer, length }: Uint8Array): void {
  if (length >= FREED_BYTES_MIN && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
}
