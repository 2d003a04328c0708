import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodePair } from '../../src/app/kv.ts';
import { PairTable } from '../../src/app/pair-table.ts';
import { Slabs } from '../../src/app/slabs.ts';
import { toHex } from '../../src/common/bytes.ts';

test('a copy in a slab keeps its bytes while other copies are released and made', async () => {
  const step = fc.record({ length: fc.nat(300), released: fc.nat(20) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 400, size: 'max' }), (steps) => {
      const slabs = new Slabs();
      const held: { copy: Uint8Array; text: string }[] = [];
      for (const [i, { length, released }] of steps.entries()) {
        const bytes = new Uint8Array(length).fill(i);
        held.push({ copy: slabs.copy(bytes), text: toHex(bytes) });
        const old = held[released];
        if (old !== undefined) {
          held.splice(released, 1);
          slabs.release(old.copy);
        }
      }
      for (const { copy, text } of held) expect(toHex(copy)).toBe(text);
    }),
    { numRuns: 40 },
  );
});

test('strings that grow little by little leave at most as much free room behind as they have', () => {
  const slabs = new Slabs();
  const arrays = new Set<ArrayBufferLike>();
  const count = 64;
  const longest = 8192;
  let held = Array.from({ length: count }, () => slabs.copy(new Uint8Array(1)));
  for (let length = 64; length <= longest; length += 64) {
    held = held.map((old) => {
      slabs.release(old);
      return slabs.copy(new Uint8Array(length));
    });
    for (const { buffer } of held) arrays.add(buffer);
  }
  const bytes = [...arrays].reduce((sum, { byteLength }) => sum + byteLength, 0);
  expect(bytes / (count * longest)).toBeLessThan(2.5);
});

test('a pair table finds the same pairs as a map with text as keys, whatever the seed', async () => {
  const byte = fc.constantFrom(0, 1, 255);
  const key = fc.oneof(
    fc.array(byte, { minLength: 1, maxLength: 9 }).map((bytes) => Uint8Array.from(bytes)),
    fc.uint8Array({ minLength: 1, maxLength: 255 }),
  );
  const seed = fc.uint8Array({ minLength: 16, maxLength: 16 });
  await fc.assert(
    fc.property(fc.array(key, { minLength: 1, maxLength: 300, size: 'max' }), seed, (keys, bytes) => {
      const table = new PairTable(bytes);
      const positions = new Map<string, number>();
      for (const [i, each] of keys.entries()) {
        const pair = encodePair(each, Uint8Array.of(i));
        const expected = positions.get(toHex(each)) ?? -1;
        expect(table.find(pair)).toBe(expected);
        if (expected < 0) positions.set(toHex(each), table.add(pair));
        else table.replace(expected, pair);
        expect(table.size).toBe(positions.size);
      }
      for (const [i, each] of keys.entries()) {
        const position = positions.get(toHex(each))!;
        expect(table.find(encodePair(each, Uint8Array.of(i)))).toBe(position);
        expect(toHex(table.get(position)!.subarray(1, 1 + each.length))).toBe(toHex(each));
      }
    }),
    { numRuns: 60 },
  );
});
