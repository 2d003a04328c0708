import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { COOKIE_KEY_LIFE_MS, USED_COOKIES_MAX } from '../../../src/qzmq/constants.ts';
import { CookieJar } from '../../../src/qzmq/handshake/cookie.ts';

const hello = { nonce: randomBytes(32), body: randomBytes(64), mac0: randomBytes(16) };
const RIGHT_MS = 1_800_000_000_000;
const YEAR_MS = 365 * 86_400_000;

test('after a clock that was far ahead is corrected, handshakes go on, and the key of cookies is renewed', () => {
  let keys = 0;
  const jar = new CookieJar((length) => {
    keys += 1;
    return randomBytes(length);
  });
  const shakeHands = (connection, nowMs) => jar.use(jar.bake(hello, connection, nowMs), nowMs);
  shakeHands(0, RIGHT_MS + YEAR_MS);
  const results = Array.from({ length: USED_COOKIES_MAX + 1 }, (_, i) => shakeHands(i + 1, RIGHT_MS + i * 1000));
  expect(results.filter((isTaken) => !isTaken)).toEqual([]);
  expect(keys).toBeGreaterThan((USED_COOKIES_MAX * 1000) / COOKIE_KEY_LIFE_MS);
});

test('a used cookie stays used after a small step back of the clock', () => {
  const jar = new CookieJar(randomBytes);
  const cookie = jar.bake(hello, 1, RIGHT_MS);
  jar.use(cookie, RIGHT_MS + 9_000);
  jar.use(jar.bake(hello, 2, RIGHT_MS - 9_000), RIGHT_MS - 9_000);
  expect(jar.accepts(cookie, hello, 1, RIGHT_MS - 9_000)).toBe(false);
});
