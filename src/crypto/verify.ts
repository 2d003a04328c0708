/** Checks ML-DSA-65 signatures with the best back end of this runtime. */
import { utf8 } from '../common/bytes.ts';
import { mlDsa, type SigningContext } from './mldsa.ts';

/** True when `signature` is valid for `publicKey`, `message` and `context`. Never throws on public input. */
export function verify(
  publicKey: Uint8Array,
  message: Uint8Array,
  context: SigningContext,
  signature: Uint8Array,
): Promise<boolean> {
  return mlDsa.verify(publicKey, message, context, signature);
}

/** The same as {@link verify}, but on the calling thread (0.2 ms native). */
export function verifySync(
  publicKey: Uint8Array,
  message: Uint8Array,
  context: SigningContext,
  signature: Uint8Array,
): boolean {
  return mlDsa.verifySync(publicKey, message, context, signature);
}

type Check = (publicKey: Uint8Array, message: Uint8Array, context: SigningContext, signature: Uint8Array) => boolean;

/** The part of the kernels (`src/kernels/kernels.ts`) that is needed here. This folder must not import them. */
interface VerifyingKernels {
  readonly verifies: boolean;
  createVerifier(options: { readonly maxKeys: number }): {
    verify(publicKey: Uint8Array, message: Uint8Array, context: Uint8Array, signature: Uint8Array): boolean;
  };
}

/**
 * Returns a check that runs in the kernels, on the calling thread. It suits keys that are used repeatedly: it keeps the last
 * `maxKeys` in expanded form, 38 KiB each. Returns undefined where OpenSSL is faster (`src/kernels/fastest.ts`); use {@link
 * verify} and {@link verifySync} then.
 *
 * Passing a check to the thread pool costs the calling thread 27 µs. That is more than the whole check takes in the core with an
 * expanded key (one machine, Node 26).
 */
export function kernelCheck(kernels: VerifyingKernels, maxKeys: number): Check | undefined {
  if (!kernels.verifies) return undefined;
  const verifier = kernels.createVerifier({ maxKeys });
  return (publicKey, message, context, signature) =>
    verifier.verify(publicKey, message, typeof context === 'string' ? utf8(context) : context, signature);
}
