import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { correctBit } from '../../src/store/changed-bit.ts';

const SEED = 7;
const written = Buffer.from(Array.from({ length: 44 }, (_, i) => 37 * i));
written.writeUInt32LE(crc32(written.subarray(0, -4), SEED), 40);
const BITS = Array.from({ length: 8 * written.length }, (_, i) => i);

function changed(...bits: number[]): Buffer {
  const bytes = Buffer.from(written);
  for (const bit of bits) bytes[bit >> 3]! ^= 1 << (bit & 7);
  return bytes;
}

test('any one changed bit is corrected', () => {
  for (const bytes of BITS.map((bit) => changed(bit)))
    expect([correctBit(bytes, SEED), bytes]).toEqual([true, written]);
});

test('no two changed bits are taken for one', () => {
  const pairs = BITS.flatMap((first) => BITS.slice(0, first).map((second) => [first, second]));
  expect(pairs.filter((bits) => correctBit(changed(...bits), SEED))).toEqual([]);
});
