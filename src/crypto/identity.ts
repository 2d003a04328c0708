/** A validator's keys, all derived from one 32-byte master seed, and its nodeId, the hash of its public keys. */

import { utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { hkdfSha384, sha3_256 } from './bytes.ts';
import { CURVE_KEY_BYTES, type Ed25519KeyPair, ed25519KeyPair, type X25519KeyPair, x25519KeyPair } from './curves.ts';
import { ML_DSA_PUBLIC_KEY_BYTES, ML_DSA_SEED_BYTES, mlDsa, type SigningContext } from './mldsa.ts';
import type { Expiry } from './tls-files.ts';

export const MASTER_SEED_BYTES = 32;
/** SHA3-256. */
export const NODE_ID_BYTES = 32;

/** The signer of a validator: a local key, a process behind a socket, or a hardware token. */
export interface Signer {
  /** ML-DSA-65, 1952 bytes. */
  readonly publicKey: Uint8Array;
  /** Returns an ML-DSA-65 signature with this context, 3309 bytes. With OpenSSL it never blocks the event loop. */
  sign(message: Uint8Array, context: SigningContext): Promise<Uint8Array>;
  /** Signs the digest of these bytes as a header. A signer that has this method reads the round, and may reject with `SIGNER_REFUSED`. */
  signHeader?(preimage: Uint8Array): Promise<Uint8Array>;
  /** Signs the digest of an encoded seal. A signer that has this method reads the segment, and may reject with `SIGNER_SEAL_REFUSED`. */
  signSeal?(digest: Uint8Array, seal: Uint8Array): Promise<Uint8Array>;
  /** Rejects if the signer cannot sign now. Only a signer outside this process has this method. */
  check?(): Promise<void>;
  /** The TLS certificates of the link to a signer outside this process. The signer's own are those of its last answer. */
  expiries?(): readonly Expiry[];
  /** Wipes the secret key, if the signer can. Nothing can be signed afterwards. */
  close?(): void;
}

/** The public half of an identity, as the genesis document lists it. */
export interface PublicIdentity {
  /** SHA3-256(publicKey ‖ ed25519Key ‖ gateKey). */
  readonly nodeId: Uint8Array;
  /** ML-DSA-65. */
  readonly publicKey: Uint8Array;
  readonly ed25519Key: Uint8Array;
  /** X25519: limits who may start a handshake. */
  readonly gateKey: Uint8Array;
}

export interface Identity {
  readonly nodeId: Uint8Array;
  readonly signing: Signer;
  readonly ed25519: Ed25519KeyPair;
  readonly gate: X25519KeyPair;
  /** 32 secret bytes from which the salts of records are derived. */
  readonly saltKey: Uint8Array;
}

/** SHA3-256 over the three public keys. Throws `CRYPTO_KEY_SIZE` when one has a wrong length. */
export function nodeIdOf(publicKey: Uint8Array, ed25519Key: Uint8Array, gateKey: Uint8Array): Uint8Array {
  const sizesHold =
    publicKey.length === ML_DSA_PUBLIC_KEY_BYTES &&
    ed25519Key.length === CURVE_KEY_BYTES &&
    gateKey.length === CURVE_KEY_BYTES;
  if (!sizesHold) {
    throw new PqError('CRYPTO_KEY_SIZE', 'pass public keys of 1952, 32 and 32 bytes', {
      lengths: [publicKey.length, ed25519Key.length, gateKey.length],
    });
  }
  return sha3_256(publicKey, ed25519Key, gateKey);
}

/** The content of a keystore. */
export interface StoredKeys {
  /** The master seed. */
  readonly seed: Uint8Array;
  /** The ML-DSA-65 public key of `pq signer`. If it is set, the seed gives only the other keys. */
  readonly signerKey?: Uint8Array | undefined;
}

/** The public keys of a keystore's content. Throws `CRYPTO_SEED_SIZE`. */
export function publicKeysOf({ seed, signerKey }: StoredKeys): PublicIdentity {
  const derived = publicIdentity(identityFromSeed(seed));
  if (signerKey === undefined) return derived;
  return { ...derived, publicKey: signerKey, nodeId: nodeIdOf(signerKey, derived.ed25519Key, derived.gateKey) };
}

const SALT = utf8('photon-quasar/identity/1');
const SALT_KEY_BYTES = 32;

/** Derives the seed of one key with HKDF. Each key has a label of its own, so that no key reveals anything about another. */
function derive(masterSeed: Uint8Array, label: string, length: number): Uint8Array {
  return hkdfSha384(masterSeed, SALT, utf8(label), length);
}

/**
 * Derives all keys of a validator. `signerOf` makes the ML-DSA-65 key pair from a seed of 32 bytes. Throws `CRYPTO_SEED_SIZE`
 * unless the master seed has 32 bytes.
 */
export function identityFromSeed(
  masterSeed: Uint8Array,
  signerOf: (seed: Uint8Array) => Signer = mlDsa.keyPair,
): Identity {
  if (masterSeed.length !== MASTER_SEED_BYTES) {
    throw new PqError('CRYPTO_SEED_SIZE', 'pass a master seed of 32 bytes', { length: masterSeed.length });
  }
  const signing = signerOf(derive(masterSeed, 'ml-dsa-65', ML_DSA_SEED_BYTES));
  const ed25519 = ed25519KeyPair(derive(masterSeed, 'ed25519', CURVE_KEY_BYTES));
  const gate = x25519KeyPair(derive(masterSeed, 'gate x25519', CURVE_KEY_BYTES));
  const nodeId = nodeIdOf(signing.publicKey, ed25519.publicKey, gate.publicKey);
  return { nodeId, signing, ed25519, gate, saltKey: derive(masterSeed, 'record salts', SALT_KEY_BYTES) };
}

/** The public part of an identity. */
export function publicIdentity(identity: Identity): PublicIdentity {
  return {
    nodeId: identity.nodeId,
    publicKey: identity.signing.publicKey,
    ed25519Key: identity.ed25519.publicKey,
    gateKey: identity.gate.publicKey,
  };
}
