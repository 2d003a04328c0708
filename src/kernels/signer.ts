/**
 * ML-DSA-65 signing through the core. The instance holds one secret key and does nothing else, so no data from the network is
 * ever in the same memory. docs/security.md explains what this protects against, and its limits.
 */
import { PqError } from '../common/errors.ts';
import { SIGNATURE_BYTES } from './mldsa-checks.ts';
import { outOfMemory, type WasmInstance } from './wasm/instance.ts';

/** FIPS 204, table 2. */
const SECRET_KEY_BYTES = 4032;
/** µ of algorithm 7. */
const MESSAGE_HASH_BYTES = 64;
const RANDOM_BYTES = 32;

/** Signs with one secret key, on the calling thread. */
export interface SigningKernel {
  /**
   * Returns the signature (3309 bytes) over µ = H(tr ‖ M′, 64), as in algorithm 7 of FIPS 204. `random` is 32 fresh random bytes;
   * zeros select the deterministic variant. Throws `KERNEL_ARGUMENT` for other lengths, `SIGNER_CLOSED` after {@link close}.
   */
  sign(messageHash: Uint8Array, random: Uint8Array): Uint8Array;
  /** Overwrites the key with zeros. Nothing can be signed afterwards. */
  close(): void;
}

export class CoreSigner implements SigningKernel {
  readonly #core: WasmInstance;
  readonly #key: number;
  #isClosed = false;

  /** Copies the secret key; the caller wipes its own copy. Nothing else may use the instance `core`. */
  constructor(core: WasmInstance, secretKey: Uint8Array) {
    checkSecretKey(secretKey);
    this.#core = core;
    this.#key = core.exports.mldsaSecretKeyRoom() >>> 0;
    if (this.#key === 0) throw outOfMemory({ what: 'a secret key' });
    core.refresh();
    core.u8.set(secretKey, core.exports.mldsaSecretKeyAddress());
    core.exports.mldsaExpandSecretKey(this.#key);
  }

  sign(messageHash: Uint8Array, random: Uint8Array): Uint8Array {
    checkSigning(messageHash, random, this.#isClosed);
    const { u8, exports } = this.#core;
    const input = exports.mldsaSignInputAddress();
    u8.set(random, input);
    u8.set(messageHash, input + RANDOM_BYTES);
    if (exports.mldsaSign(this.#key) === 0) {
      throw new PqError('SIGNER_GAVE_UP', 'the key or the memory is damaged: load the key again');
    }
    const at = exports.mldsaSignatureAddress();
    return u8.slice(at, at + SIGNATURE_BYTES);
  }

  close(): void {
    this.#isClosed = true;
    this.#core.exports.mldsaWipeSecretKey(this.#key);
  }
}

/** Throws `KERNEL_ARGUMENT` unless the secret key has 4032 bytes. */
export function checkSecretKey(secretKey: Uint8Array): void {
  if (secretKey.length === SECRET_KEY_BYTES) return;
  throw new PqError('KERNEL_ARGUMENT', 'pass a secret key of 4032 bytes', { length: secretKey.length });
}

/** Throws `SIGNER_CLOSED` if the key was wiped, `KERNEL_ARGUMENT` if an argument has a wrong length. */
export function checkSigning(messageHash: Uint8Array, random: Uint8Array, isClosed: boolean): void {
  if (isClosed) throw new PqError('SIGNER_CLOSED', 'this key was wiped: load it again to sign');
  if (messageHash.length === MESSAGE_HASH_BYTES && random.length === RANDOM_BYTES) return;
  throw new PqError('KERNEL_ARGUMENT', 'pass a hash of 64 bytes and 32 random bytes', {
    lengths: [messageHash.length, random.length],
  });
}
