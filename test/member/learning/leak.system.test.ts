import { expect, test } from 'vitest';
import { leakOf } from '../../../bench/quality/leak.ts';

test("plain gradients reveal a member's records and labels, and with epsilon 8 the same attack nearly guesses", async () => {
  const plain = await leakOf(undefined, 0);
  expect(Math.min(plain.recordsAuc, plain.labelsRight)).toBeGreaterThan(0.95);
  expect((await leakOf({ epsilon: 8 }, 0)).recordsAuc).toBeLessThan(0.6);
});
