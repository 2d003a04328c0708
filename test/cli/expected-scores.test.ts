import { expect, test } from 'vitest';
import { ExpectedScores } from '../../src/backtest/model/expected.ts';

test.each([
  [0.000_021_3, 0.000_021_31, true],
  [0.000_412, 0.000_021_31, false],
  [0.999_6, 0.999_978_7, false],
  // The file has rounded the score.
  [0.000_14, 0.000_1, true],
  [0.000_4, 0, true],
  [1.2e-7, 3.11e-9, true],
  [0.502, 0.5, false],
])('the score %d and the expected %d agree: %s', (p, python, agrees) => {
  const scores = new ExpectedScores('python');
  scores.add({ row: { data: { python } }, line: 2 }, p);
  expect(scores.isMet).toBe(agrees);
});
