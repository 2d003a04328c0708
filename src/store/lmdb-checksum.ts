/** The checksum of an LMDB is the sum of the CRC-32 of its other entries, modulo 2^32. So a write can update it without reading the rest. */
import { crc32 } from 'node:zlib';

/** Its value: version u8 ‖ transaction u48 ‖ checksum u32, little-endian. It sorts before the keys of all tables. */
export const CHECKSUM_KEY = Buffer.from([0, 255]);
const [VERSION, BYTES] = [1, 11];

/** The share of one entry. It depends only on key ‖ value. */
export function checksumOf(key: Uint8Array, value: Uint8Array | undefined): number {
  if (value === undefined) return 0;
  return value.length === 0 ? crc32(key) : crc32(value, crc32(key));
}

export function encodeChecksum(transaction: number, sum: number): Buffer {
  const bytes = Buffer.alloc(BYTES, VERSION);
  bytes.writeUInt32LE(sum >>> 0, bytes.writeUIntLE(transaction, 1, 6));
  return bytes;
}

/** Undefined unless this transaction has written it: release 0.2.0 changes entries, and leaves the checksum as it is. */
export function checksumAt(transaction: number, value: Uint8Array | undefined): number | undefined {
  const bytes = Buffer.from(value ?? []);
  return bytes.length === BYTES && bytes[0] === VERSION && bytes.readUIntLE(1, 6) === transaction
    ? bytes.readUInt32LE(7)
    : undefined;
}
