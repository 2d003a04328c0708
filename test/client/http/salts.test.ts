import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { randomSalt } from '../../../src/client/http/salts.ts';
import { toHex } from '../../../src/common/bytes.ts';

test('salts differ, and none is kept beyond its turn of the event loop', async () => {
  const draws = vi.spyOn(crypto, 'getRandomValues');
  const salts = Array.from({ length: 130 }, () => toHex(randomSalt()));
  expect(new Set(salts).size).toBe(130);
  expect(salts.every((salt) => salt.length === 32)).toBe(true);
  expect(draws).toHaveBeenCalledTimes(3);
  await nextTurn();
  randomSalt();
  expect(draws).toHaveBeenCalledTimes(4);
});
