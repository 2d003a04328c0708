/** Which implementation makes a validator's signatures: the operator decides. docs/security.md compares them. */
import { type Identity, identityFromSeed, type Signer } from '../crypto/identity.ts';
import { kernelKeyPair } from '../crypto/kernel-signer.ts';
import { mlDsa } from '../crypto/mldsa.ts';
import { isPqError, PqError } from '../errors.ts';
import { loadSigner } from '../kernels/load.ts';
import { type Log, type LogLine, stderrLog } from './log.ts';

/** `openssl`: for real validators. `wasm`: faster; for keys that are no secret, as those of development networks. */
export const SIGNERS = ['openssl', 'wasm'] as const;
export type SignerName = (typeof SIGNERS)[number];

/** The signer of this name. Throws `CONFIG_SIGNER`. */
export function signerNamed(name: string): SignerName {
  const signer = SIGNERS.find((known) => known === name);
  if (signer !== undefined) return signer;
  throw new PqError('CONFIG_SIGNER', `The signer is ${SIGNERS.join(' or ')}, not ${JSON.stringify(name)}.`, { name });
}

/** A warning if the signer `openssl` falls back to JavaScript on this Node.js. Null if OpenSSL really signs. */
export function signerFallback(): LogLine | null {
  if (mlDsa.name === 'native') return null;
  const message = `Node.js ${process.versions.node} cannot sign with OpenSSL's ML-DSA, so @noble/post-quantum signs. It is slower, has no independent audit, and does not promise constant time. Use Node.js 26 for real keys.`;
  return { level: 'warn', code: 'SIGNER_FALLBACK', message };
}

/**
 * All keys of a validator, with the signer of this name. If that signer is not available, another one signs, and the log says so.
 * Throws `CRYPTO_SEED_SIZE`, `CONFIG_SIGNER`.
 */
export function openIdentity(masterSeed: Uint8Array, signer: SignerName, log: Log = stderrLog): Identity {
  const open = signerNamed(signer) === 'wasm' ? wasmSigner : opensslSigner;
  return identityFromSeed(masterSeed, (seed) => open(seed, log));
}

function opensslSigner(seed: Uint8Array, log: Log): Signer {
  const warning = signerFallback();
  if (warning !== null) log(warning);
  return mlDsa.keyPair(seed);
}

function wasmSigner(seed: Uint8Array, log: Log): Signer {
  try {
    return kernelKeyPair(seed, loadSigner);
  } catch (error) {
    if (!isPqError(error, 'SIGNER_UNAVAILABLE')) throw error;
    log({ level: 'warn', code: error.code, message: `${error.message} This node signs with OpenSSL.` });
    return opensslSigner(seed, log);
  }
}
