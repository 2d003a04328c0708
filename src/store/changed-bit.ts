import { crc32 } from 'node:zlib';
import { POLYNOMIAL } from './crc32.ts';

const CRC_BYTES = 4;

/**
 * Restores bytes that end with their crc32 (little-endian, started from `seed`), if at most one bit has changed. Returns false if they
 * cannot be restored. In up to 11 KiB, two changed bits are never taken for one. Other damage is, with a chance of one in 2^32 for each bit.
 */
export function correctBit(bytes: Buffer, seed: number): boolean {
  const end = bytes.length - CRC_BYTES;
  const computed = crc32(bytes.subarray(0, end), seed);
  const difference = (computed ^ bytes.readUInt32LE(end)) >>> 0;
  if ((difference & (difference - 1)) === 0) {
    bytes.writeUInt32LE(computed, end);
    return true;
  }
  // The checksum is linear, so the difference depends only on the distance of the changed bit from the end.
  for (let bit = 8 * end - 1, effect = 1; bit >= 0; bit--) {
    effect = ((effect >>> 1) ^ (effect & 1 ? POLYNOMIAL : 0)) >>> 0;
    if (effect !== difference) continue;
    bytes[bit >> 3]! ^= 1 << (bit & 7);
    return true;
  }
  return false;
}
