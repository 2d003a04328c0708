import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toHex } from '../../src/common/bytes.ts';
import { IdMap } from '../../src/protocol/id-map.ts';

const SEED = Uint8Array.from({ length: 16 }, (_, i) => 17 * i + 3);

/** Ids that differ in one byte only, so that many of them share a place. */
const id = fc.record({ byte: fc.nat(31), value: fc.nat(255) }).map(({ byte, value }) => {
  const bytes = new Uint8Array(40);
  bytes[4 + byte] = value;
  return bytes;
});
const step = fc.record({ id, value: fc.nat(2 ** 32 - 1), isDeleted: fc.boolean() });

test('the id map gives the same answers as a map with text as keys', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 600 }), (steps) => {
      const map = new IdMap(SEED);
      const plain = new Map<string, number>();
      for (const { id: bytes, value, isDeleted } of steps) {
        const key = toHex(bytes.subarray(4, 36));
        expect(map.get(bytes, 4)).toBe(plain.get(key) ?? -1);
        if (isDeleted) {
          expect(map.delete(bytes, 4)).toBe(plain.get(key) ?? -1);
          plain.delete(key);
        } else {
          map.set(bytes, 4, value);
          plain.set(key, value);
        }
        expect(map.has(bytes, 4)).toBe(plain.has(key));
        expect(map.size).toBe(plain.size);
      }
      for (const [key, value] of plain) expect(map.get(Buffer.from(key, 'hex'))).toBe(value);
    }),
  );
});

test('the id map keeps thousands of ids, and uses the room of deleted ones again', () => {
  const map = new IdMap(SEED);
  const idOf = (i: number) => Buffer.from(`id ${i}`.padEnd(32, '.'));
  for (let i = 0; i < 5000; i++) map.set(idOf(i), 0, i);
  for (let i = 0; i < 5000; i += 3) expect(map.delete(idOf(i))).toBe(i);
  for (let i = 5000; i < 8000; i++) map.set(idOf(i), 0, i);
  for (let i = 0; i < 8000; i++) expect(map.get(idOf(i))).toBe(i < 5000 && i % 3 === 0 ? -1 : i);
});
