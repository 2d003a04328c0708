/** A key in a key service, reached through a module of the operator. */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PqError } from '../common/errors.ts';
import type { Signer } from '../crypto/identity.ts';
import { messageHasher } from '../crypto/message-hash.ts';
import { ML_DSA_PUBLIC_KEY_BYTES } from '../crypto/mldsa.ts';

/** A call that never ends would block all later signatures. */
const SIGN_MS = 4_000;

/** The exports of a plug-in. */
interface Plugin {
  /** The raw ML-DSA-65 public key. */
  readonly publicKey: Uint8Array;
  /** Signs the 64 bytes µ of FIPS 204, algorithm 7. `signal` aborts when the signer stops waiting. */
  signMu(mu: Uint8Array, signal: AbortSignal): Promise<Uint8Array> | Uint8Array;
  /** Ends connections and timers that would keep the process alive. */
  close?(): void;
}

/** Throws `SIGNER_PLUGIN` for wrong exports, and `SIGNER_KEY_FAILED` if the module does not load. */
export async function openPlugin(file: string): Promise<Signer> {
  const url = pathToFileURL(resolve(file)).href;
  const { publicKey, signMu, close }: Partial<Plugin> = await import(url).catch((cause: NodeJS.ErrnoException) => {
    // Other errors may pass, such as a key service that does not answer.
    const isForGood =
      cause instanceof SyntaxError || /^ERR_(?:MODULE|UNKNOWN_FILE|UNSUPPORTED_DIR)/.test(cause?.code ?? '');
    const message = `The plug-in ${file} does not load: ${cause?.message ?? cause}`;
    throw new PqError(isForGood ? 'SIGNER_PLUGIN' : 'SIGNER_KEY_FAILED', message, { file }, cause);
  });
  if (
    !(publicKey instanceof Uint8Array) ||
    publicKey.length !== ML_DSA_PUBLIC_KEY_BYTES ||
    typeof signMu !== 'function'
  ) {
    const message = `${file} must export publicKey, the ${ML_DSA_PUBLIC_KEY_BYTES} raw bytes of an ML-DSA-65 key, and the function signMu.`;
    throw new PqError('SIGNER_PLUGIN', message, { file });
  }
  const hash = messageHasher(publicKey);
  return {
    publicKey: Uint8Array.from(publicKey),
    close: () => close?.(),
    sign: (message, context) =>
      new Promise((resolve, reject) => {
        const signal = AbortSignal.timeout(SIGN_MS);
        signal.addEventListener('abort', () =>
          reject(new Error(`the plug-in gave no answer in ${SIGN_MS / 1000} seconds`)),
        );
        Promise.resolve(signMu(hash(message, context), signal)).then(resolve, reject);
      }),
  };
}
