/**
 * Cookies of the responder. A cookie that comes back shows that this responder has just answered the same HELLO on the same connection. So
 * it need not remember the HELLO.
 */
import { createSecretKey, type KeyObject } from 'node:crypto';
import { equalBytes } from '../../crypto/bytes.ts';
import { COOKIE_KEY_LIFE_MS, COOKIE_VALID_MS, USED_COOKIES_MAX } from '../constants.ts';
import { decodeCookie, encodeCookie, type Hello, u32 } from './frames.ts';
import { hmac } from './schedule.ts';

export class CookieJar {
  readonly #randomBytes: (length: number) => Uint8Array;
  #keys: KeyObject[] = [];
  #rotatedMs = Number.NEGATIVE_INFINITY;
  /** Used cookies, in order of use: the MAC of each, and the time when it stops being valid anyway. */
  readonly #used = new Map<string, number>();

  constructor(randomBytes: (length: number) => Uint8Array) {
    this.#randomBytes = randomBytes;
  }

  /** Makes the COOKIE frame for a HELLO. Stores nothing about the HELLO; only the key changes, once a minute. */
  bake(hello: Hello, connection: number, nowMs: number): Buffer {
    const timeSeconds = Math.floor(nowMs / 1000) >>> 0;
    const mac = cookieMac(this.#currentKey(nowMs), timeSeconds, connection, hello);
    return encodeCookie({ timeSeconds, echo: hello.nonce.subarray(0, 16), mac });
  }

  /** True if this jar made the cookie for this HELLO and connection, and it is neither too old nor used. */
  accepts(cookieFrame: Uint8Array, hello: Hello, connection: number, nowMs: number): boolean {
    const cookie = decodeCookie(cookieFrame);
    if (cookie === undefined || Math.abs(nowMs - cookie.timeSeconds * 1000) > COOKIE_VALID_MS) return false;
    this.#currentKey(nowMs);
    const genuine = this.#keys.some((key) =>
      equalBytes(cookieMac(key, cookie.timeSeconds, connection, hello), cookie.mac),
    );
    return genuine && equalBytes(cookie.echo, hello.nonce.subarray(0, 16)) && !this.#used.has(nameOf(cookie.mac));
  }

  /** Marks an accepted cookie as used. Returns false if too many were used lately; then the INIT must be refused. */
  use(cookieFrame: Uint8Array, nowMs: number): boolean {
    for (const [name, untilMs] of this.#used) {
      // An entry from before a step back of the clock would keep all later ones. Its cookie is too far in the future to be accepted.
      if (untilMs > nowMs && untilMs <= nowMs + 4 * COOKIE_VALID_MS) break;
      this.#used.delete(name);
    }
    const cookie = decodeCookie(cookieFrame);
    if (cookie === undefined || this.#used.size >= USED_COOKIES_MAX) return false;
    // A cookie stamped in the future is valid longer; twice the time covers the tolerance on both sides.
    this.#used.set(nameOf(cookie.mac), nowMs + 2 * COOKIE_VALID_MS);
    return true;
  }

  #currentKey(nowMs: number): KeyObject {
    if (Math.abs(nowMs - this.#rotatedMs) >= COOKIE_KEY_LIFE_MS) {
      this.#keys = [createSecretKey(this.#randomBytes(48)), ...this.#keys.slice(0, 1)];
      this.#rotatedMs = nowMs;
    }
    return this.#keys[0] as KeyObject;
  }
}

function nameOf(mac: Uint8Array): string {
  return Buffer.from(mac).toString('latin1');
}

function cookieMac(key: KeyObject, timeSeconds: number, connection: number, hello: Hello): Buffer {
  const connectionBytes = Buffer.alloc(8);
  connectionBytes.writeBigUInt64BE(BigInt(connection));
  return hmac(key, u32(timeSeconds), connectionBytes, hello.body, hello.mac0).subarray(0, 32);
}
