/**
 * Chooses the implementation of every operation in Node: the fastest one that computes it correctly. Each choice is backed by a row
 * of `npm run bench:wasm`, whose results are in docs/performance.md. Browsers have no native implementation, so they use the core
 * for everything. The signer is not chosen here, because `src/validator/signer.ts` leaves that choice to the operator.
 */
import type { Kernels } from './kernels.ts';
import { createTwinKernels } from './twin/kernels.ts';
import { lengthOf } from './wasm/staging.ts';

/** From this length on, OpenSSL's faster permutation outweighs its more expensive call. */
export const LONG_MESSAGE_BYTES = 4096;

/** With or without SIMD, the core is the fastest for everything but the hash of a long message. */
export function fastestWith(core: Kernels, nativeSha3: Kernels['sha3_256']): Kernels {
  return {
    ...core,
    sha3_256: (...parts) => (lengthOf(parts) >= LONG_MESSAGE_BYTES ? nativeSha3(...parts) : core.sha3_256(...parts)),
  };
}

/**
 * Node with `--jitless` has no WebAssembly, and interprets the twins. So OpenSSL computes SHA3-256, and verifies signatures. Where
 * OpenSSL has no ML-DSA, src/crypto uses @noble/post-quantum.
 */
export function fastestWithoutCore(nativeSha3: Kernels['sha3_256']): Kernels {
  return { ...createTwinKernels(nativeSha3), name: 'native', verifies: false };
}
