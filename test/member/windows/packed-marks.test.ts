import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { packedMark, unpackedMark } from '../../../src/member/windows/packed-marks.ts';

test('a packed mark gives back its time, its ids and its facts', async () => {
  const id = fc.oneof(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: 2 ** 24 }));
  await fc.assert(
    fc.property(fc.uniqueArray(id, { minLength: 1 }), fc.array(fc.integer()), (ids, amounts) => {
      const { mark, facts } = unpackedMark(packedMark([1234, ...ids], [0, ...amounts]));
      expect(mark[0]).toBe(1234);
      expect(mark.slice(1).toSorted()).toEqual(ids.toSorted());
      expect(facts).toEqual([0, ...amounts]);
    }),
    { seed: 1 },
  );
});

test('a mark of an earlier format is read as it is', () => {
  expect(unpackedMark([1234, 3, 1, 2])).toEqual({ mark: [1234, 3, 1, 2] });
});
