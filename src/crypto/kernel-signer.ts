/**
 * ML-DSA-65 signing by a kernel, on the calling thread. It takes a sixth of OpenSSL's time, but protects the key less: see
 * docs/security.md.
 */
import { randomFillSync } from 'node:crypto';
import { ml_dsa65 } from '@noble/post-quantum/ml-dsa.js';
import { messageHasher } from './message-hash.ts';
import { checkSeed, type MlDsaKeyPair } from './mldsa.ts';

/** The part of the signing kernel (`src/kernels/signer.ts`) that is needed here. This folder must not import it. */
interface SigningKernel {
  sign(messageHash: Uint8Array, random: Uint8Array): Uint8Array;
  close(): void;
}

/** A key pair whose secret key can be wiped. */
export interface KernelKeyPair extends MlDsaKeyPair {
  /** Wipes the secret key. Nothing can be signed afterwards. */
  close(): void;
}

/**
 * Makes the key pair of `seed`. Only the kernel that `load` returns keeps the secret key. Throws `CRYPTO_SEED_SIZE`, and the
 * codes of `load`.
 */
export function kernelKeyPair(seed: Uint8Array, load: (secretKey: Uint8Array) => SigningKernel): KernelKeyPair {
  checkSeed(seed);
  const { secretKey, publicKey } = ml_dsa65.keygen(seed);
  const hash = messageHasher(publicKey);
  let kernel: SigningKernel;
  try {
    kernel = load(secretKey);
  } finally {
    secretKey.fill(0);
  }
  return {
    publicKey,
    sign: async (message, context) => {
      const messageHash = hash(message, context);
      const random = randomFillSync(new Uint8Array(32));
      const signature = kernel.sign(messageHash, random);
      random.fill(0);
      return signature;
    },
    close: () => kernel.close(),
  };
}
