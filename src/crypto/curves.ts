/** Ed25519 (RFC 8032) and X25519 (RFC 7748) keys from 32-byte seeds, through OpenSSL. */
import {
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import { PqError } from '../common/errors.ts';
import { viewOf } from './bytes.ts';
import { importRaw, KeyCache } from './key-cache.ts';

export const CURVE_KEY_BYTES = 32;
export const ED25519_SIGNATURE_BYTES = 64;
const CACHED_KEYS_MAX = 1024;

const ed25519Keys = new KeyCache(CACHED_KEYS_MAX, 'ed25519');

export interface Ed25519KeyPair {
  /** 32 bytes. */
  readonly publicKey: Uint8Array;
  /** Returns 64 bytes. Synchronous, takes 60 µs. */
  sign(message: Uint8Array): Uint8Array;
}

export interface X25519KeyPair {
  /** 32 bytes. */
  readonly publicKey: Uint8Array;
  /** The 32-byte shared secret, or undefined when the peer's key is invalid or the result is all zero (RFC 7748 §6.1). */
  agree(peer: Uint8Array): Promise<Uint8Array | undefined>;
}

function privateKey(seed: Uint8Array, curve: 'ed25519' | 'x25519'): KeyObject {
  if (seed.length !== CURVE_KEY_BYTES) {
    throw new PqError('CRYPTO_SEED_SIZE', 'pass a seed of 32 bytes', { length: seed.length });
  }
  const key = Buffer.from(seed.buffer, seed.byteOffset, seed.length);
  return createPrivateKey({ key, format: 'raw-private', asymmetricKeyType: curve });
}

function rawPublic(key: KeyObject): Uint8Array {
  return new Uint8Array(createPublicKey(key).export({ format: 'raw-public' }));
}

/** Throws `CRYPTO_SEED_SIZE` unless the seed has 32 bytes. */
export function ed25519KeyPair(seed: Uint8Array): Ed25519KeyPair {
  const key = privateKey(seed, 'ed25519');
  return { publicKey: rawPublic(key), sign: (message) => new Uint8Array(sign(null, message, key)) };
}

/** Never throws: a malformed key or signature is `false`. Runs on the thread pool. */
export function ed25519Verify(publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array): Promise<boolean> {
  const key = signature.length === ED25519_SIGNATURE_BYTES ? ed25519Keys.get(publicKey) : undefined;
  if (key === undefined) return Promise.resolve(false);
  return new Promise((resolve) => {
    verify(null, message, key, signature, (error, valid) => resolve(error === null && valid));
  });
}

/** Throws `CRYPTO_SEED_SIZE` unless the seed has 32 bytes. */
export function x25519KeyPair(seed: Uint8Array): X25519KeyPair {
  const key = privateKey(seed, 'x25519');
  return { publicKey: rawPublic(key), agree: async (peer) => agree(key, peer) };
}

/** True when a key agreement with this key is possible. Runs on the calling thread (0.1 ms). */
export function isX25519Key(publicKey: Uint8Array): boolean {
  return agree(generateKeyPairSync('x25519').privateKey, publicKey) !== undefined;
}

/** Runs on the calling thread (0.1 ms). */
function agree(key: KeyObject, peer: Uint8Array): Uint8Array | undefined {
  // Not cached, because most of these keys are used for one handshake only.
  const publicKey = importRaw(peer, 'x25519');
  if (publicKey === undefined) return undefined;
  try {
    const secret = diffieHellman({ privateKey: key, publicKey });
    return secret.every((byte) => byte === 0) ? undefined : viewOf(secret);
  } catch {
    // OpenSSL refuses an all-zero result itself; the check above does not rely on that.
    return undefined;
  }
}
