/**
 * CRC-32 as in zlib (RFC 1952, section 8). It detects damaged bytes on disk. It does not protect against an attacker who can write to the
 * disk.
 */
import { crc32 } from 'node:zlib';

/** Reflected form of 0x04C11DB7. */
export const POLYNOMIAL = 0xedb88320;

/** The CRC of each byte, without the inversions at the start and the end. */
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
  return crc;
});

/** The byte whose CRC begins with this byte. No two CRCs of single bytes begin alike, so a step of the CRC can be undone. */
const BYTE_OF_TOP = Uint8Array.from({ length: 256 });
for (let byte = 0; byte < 256; byte++) BYTE_OF_TOP[TABLE[byte]! >>> 24] = byte;

/**
 * Finds a single changed byte that explains why the CRC is not the stored one. Returns its position, or the length of `bytes` if the
 * changed byte is in the stored CRC, or null if no single byte explains it. Other damage looks like one changed byte with a chance of one
 * in 2^24 for each byte.
 */
export function changedByteOf(bytes: Uint8Array, stored: number, seed = 0): number | null {
  let difference = (crc32(bytes, seed) ^ stored) >>> 0;
  if (difference === 0) return null;
  if ([0, 8, 16, 24].some((shift) => (difference & ~(0xff << shift)) === 0)) return bytes.length;
  // CRCs are linear: the difference is the CRC of the changed bits, followed by zeros. Undo the zeros, one after the other.
  for (let at = bytes.length - 1; at >= 0; at--) {
    const byte = BYTE_OF_TOP[difference >>> 24]!;
    const before = difference ^ TABLE[byte]!;
    if (before === 0) return at;
    difference = ((before << 8) | byte) >>> 0;
  }
  return null;
}
