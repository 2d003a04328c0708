import { createHash } from 'node:crypto';
import { type SigningContext, signingContext } from './mldsa.ts';

/**
 * Returns the function that computes the hash which ML-DSA signs for this key: µ of FIPS 204, algorithms 2 and 7. It has 64 bytes, and is
 * not secret. The function throws `CRYPTO_CONTEXT_TOO_LONG`.
 */
export function messageHasher(publicKey: Uint8Array): (message: Uint8Array, context: SigningContext) => Uint8Array {
  const publicKeyHash = shake256(publicKey);
  return (message, context) => {
    const bytes = signingContext(context);
    return shake256(publicKeyHash, Uint8Array.of(0, bytes.length), bytes, message);
  };
}

/** 64 bytes of SHAKE256 over the parts. */
function shake256(...parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash('shake256', { outputLength: 64 });
  for (const part of parts) hash.update(part);
  return hash.digest();
}
