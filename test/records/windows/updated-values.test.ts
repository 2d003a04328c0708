import { expect, test } from 'vitest';
import { updatedValues } from '../../../src/records/windows/updated-values.ts';

test.each([
  ['count', 3, 1, 3],
  ['count', 'unknown', 1, 1],
  ['count', 3, 'unknown', 'unknown'],
  ['mean', 'unknown', null, null],
  ['sum', 600, -900, -900],
  ['min', 5, 2, 2],
  ['max', null, 2, 2],
  ['since', 60, 0, 60],
  ['since', 60, 2, 2],
  ['since', 60, 900, 60],
  ['mean', 10, 4, 4],
])('a %s of %j at the vote and %j now counts as %j', (measure, atVote, now, expected) => {
  expect(updatedValues({ windows: [{ measure }] }, [atVote], { values: [now] })).toEqual([expected]);
});

test('a time since the last record that later records hide is at most the time since the newest imported row', () => {
  expect(updatedValues({ windows: [{ measure: 'since' }] }, [null], { values: [0], sinceImports: 20 })).toEqual([20]);
});
