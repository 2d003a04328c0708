/**
 * Reads a store of format 1 (release 0.1.0-a) as if it had today's format. Its log has the layout of `segment.ts` with CRC-32C. Its blocks
 * are in LMDB, each behind one byte of state, and each decision leaf is behind its id and its length.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { FORMAT, FORMAT_KEY } from './format.ts';
import { BLOCK, LEAVES } from './keys.ts';
import { LEAF_BYTES } from './leaves.ts';
import type { SortedReads } from './merged-view.ts';
import { decodeOperations, type Operation } from './operation.ts';
import { FRAME_HEADER_BYTES, paddedFrameBytes, SEGMENT_HEADER_BYTES } from './segment.ts';

const LEAF_HEAD_BYTES = 32 + 2;
const SALT_AT = 16;
const CRC_32C = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  return crc;
});

/** The index with its values in today's format. */
export function format1Index(index: SortedReads): SortedReads {
  function* converted(entries: ReturnType<SortedReads['upwards']>): ReturnType<SortedReads['upwards']> {
    for (const { key, value } of entries) yield { key, value: convert(key, value) };
  }
  return {
    get: (key) => {
      const value = index.get(key);
      return value && convert(key, value);
    },
    upwards: (from, to) => converted(index.upwards(from, to)),
    downwards: (before, from) => converted(index.downwards(before, from)),
  };
}

/** The writes in the log that the index lacks after a crash, in order and in today's format. Throws `STORE_CORRUPT` if one is lost. */
export function* format1Writes(index: SortedReads, directory: string): Generator<Operation> {
  const flushed = index.get(Uint8Array.of(0, 0));
  let last = flushed ? Number(Buffer.from(flushed).readBigUInt64BE(0)) : 0;
  const names = fs.existsSync(directory) ? fs.readdirSync(directory).filter((name) => /^\d{12}\.wal$/.test(name)) : [];
  for (const name of names.sort()) {
    for (const { sequence, payload } of framesOf(fs.readFileSync(join(directory, name)))) {
      if (sequence <= last) continue;
      if (sequence > last + 1) {
        const message = `The log has lost frame ${last + 1}: export the store of another validator`;
        throw new PqError('STORE_CORRUPT', message, { expected: last + 1, found: sequence });
      }
      last = sequence;
      for (let at = 0; at < payload.length; at += 4 + payload.readUInt32LE(at)) {
        for (const { key, value } of decodeOperations(payload.subarray(at + 4, at + 4 + payload.readUInt32LE(at)))) {
          yield value === undefined ? { key } : { key, value: convert(key, value) };
        }
      }
    }
  }
}

/** The frames whose checksums are right. Frames begin at multiples of 8 bytes. */
function* framesOf(segment: Buffer): Generator<{ readonly sequence: number; readonly payload: Buffer }> {
  const salt = segment.readUInt32LE(SALT_AT);
  for (let at = SEGMENT_HEADER_BYTES; at + FRAME_HEADER_BYTES <= segment.length;) {
    const hasHeader =
      segment.toString('latin1', at, at + 4) === 'PFRM' &&
      segment.readUInt32LE(at + 20) === crc32c(segment.subarray(at, at + 20), salt);
    const from = at + FRAME_HEADER_BYTES;
    const payload = hasHeader ? segment.subarray(from, from + segment.readUInt32LE(at + 4)) : undefined;
    const isWhole = payload !== undefined && segment.readUInt32LE(at + 16) === crc32c(payload, salt);
    if (isWhole) yield { sequence: Number(segment.readBigUInt64LE(at + 8)), payload };
    at += isWhole ? paddedFrameBytes(payload.length) : 8;
  }
}

function convert(key: Uint8Array, value: Uint8Array): Uint8Array {
  if (FORMAT_KEY.equals(key)) return Uint8Array.of(FORMAT);
  if (key[0] === BLOCK) return value.subarray(1);
  return key[0] === LEAVES ? value.filter((_, at) => at % (LEAF_HEAD_BYTES + LEAF_BYTES) >= LEAF_HEAD_BYTES) : value;
}

function crc32c(bytes: Uint8Array, seed: number): number {
  return ~bytes.reduce((crc, byte) => (crc >>> 8) ^ CRC_32C[(crc ^ byte) & 0xff]!, ~seed) >>> 0;
}
