import { expect, test } from 'vitest';
import { answerLines } from '../../src/cli/ui/answer.ts';

test('a verified NO says that the record is approved under another id only if a proof shows this', () => {
  const actOf = (unchecked) => answerLines({ act: 'NO', verified: true, copyOf: 'ab', unchecked })[0][1];
  expect(actOf([])).toContain('approved under another one');
  expect(actOf(['copyOf'])).toBe('NO, verified');
});
