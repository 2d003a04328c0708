/**
 * Replaces ML-DSA-65 in the simulator by a keyed hash, which is a hundred times cheaper and the same in every run. No liar in a simulation
 * tries to forge signatures. Tests with real signatures show that forged ones are refused.
 */
import { equalBytes, utf8 } from '../../common/bytes.ts';
import type { Signer } from '../../crypto/identity.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from '../../protocol/constants.ts';

/** Bytes of a public key that differ from key to key. The rest is zero. */
const NAME_BYTES = 32;
const SECRET = utf8('simulated signature');

/** The public key for a name. Each name has a key of its own. */
export function publicKeyOf(kernels: Kernels, name: string): Uint8Array {
  const key = new Uint8Array(PUBLIC_KEY_BYTES);
  key.set(kernels.sha3_256(utf8(name)));
  return key;
}

export function cheapSignature(
  kernels: Kernels,
  publicKey: Uint8Array,
  message: Uint8Array,
  context: Uint8Array | string,
): Uint8Array {
  const signature = new Uint8Array(SIGNATURE_BYTES);
  signature.set(tagOf(kernels, publicKey, message, context));
  return signature;
}

/** A key whose signatures cost nothing, and no time. */
export function cheapSigner(kernels: Kernels, publicKey: Uint8Array): Signer {
  return { publicKey, sign: async (message, context) => cheapSignature(kernels, publicKey, message, context) };
}

/** The same kernels, except that they check cheap signatures. `onCheck` is called for each check. */
export function withCheapSignatures(kernels: Kernels, onCheck: () => void): Kernels {
  const verify = (publicKey: Uint8Array, message: Uint8Array, context: Uint8Array, signature: Uint8Array): boolean => {
    onCheck();
    if (signature.length !== SIGNATURE_BYTES || publicKey.length !== PUBLIC_KEY_BYTES) return false;
    const tag = tagOf(kernels, publicKey, message, context);
    return equalBytes(tag, signature.subarray(0, tag.length));
  };
  return {
    ...kernels,
    verifies: true,
    createVerifier: () => ({
      verify,
      verifyEach: (checks) => checks.map((each) => verify(each.publicKey, each.message, each.context, each.signature)),
    }),
  };
}

function tagOf(kernels: Kernels, publicKey: Uint8Array, message: Uint8Array, context: Uint8Array | string): Uint8Array {
  const named = publicKey.subarray(0, NAME_BYTES);
  return kernels.sha3_256(SECRET, named, typeof context === 'string' ? utf8(context) : context, message);
}
