import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { indexesBy } from '../src/common/indexes.ts';
import { sortedOrder } from '../src/common/sorted-order.ts';

test('the order of keys ascends, and equal keys keep their places', async () => {
  const edges = fc.constantFrom(0, 0xff, 0x100, 0xff00, 0xff0000, 2 ** 31, 2 ** 32 - 1);
  const keys = fc.array(fc.oneof(edges, fc.integer({ min: 0, max: 2 ** 32 - 1 })), { maxLength: 600, size: 'max' });
  await fc.assert(
    fc.property(keys, (all) => {
      const expected = [...all.keys()].sort((a, b) => all[a] - all[b]);
      expect([...sortedOrder(Uint32Array.from(all))]).toEqual(expected);
    }),
  );
});

test('indexes are grouped by their key, whether or not they are neighbours', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom('a', 'b', undefined)), (keys) => {
      const expected = Map.groupBy(keys.keys(), (i) => keys[i]);
      expect([...indexesBy(keys.length, (i) => keys[i])]).toStrictEqual([...expected]);
    }),
  );
});
