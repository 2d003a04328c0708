import { expect, test } from 'vitest';
import { updatedValues } from '../../src/agent/windows/updated-values.ts';

test.each([
  ['count', 3, 1, 3],
  ['count', 'unknown', 1, 1],
  ['count', 3, 'unknown', 3],
  ['sum', 600, -900, -900],
  ['min', 5, 2, 2],
  ['max', null, 2, 2],
  ['since', 60, 0, 60],
  ['since', 60, 2, 2],
  ['since', 60, 900, 60],
  ['mean', 10, 4, 4],
])('a %s of %j at the vote and %j now counts as %j', (measure, atVote, now, expected) => {
  expect(updatedValues({ windows: [{ measure }] }, [atVote], [now], false)).toEqual([expected]);
});

test('the mean of a late record keeps the value of the vote', () => {
  expect(updatedValues({ windows: [{ measure: 'mean' }] }, [10], [4], true)).toEqual([10]);
});
