/** The identities of a group. Programs see only the public half, as text, so that no log or JSON shows a secret. */

import { PqError } from '../../common/errors.ts';
import { CURVE_KEY_BYTES } from '../../crypto/curves.ts';
import { type Identity, identityFromSeed, nodeIdOf, type PublicIdentity } from '../../crypto/identity.ts';
import { ML_DSA_PUBLIC_KEY_BYTES } from '../../crypto/mldsa.ts';
import { MEMBERS_MAX } from './limits.ts';
import type { QzmqIdentity } from './qzmq.ts';

/** A member with its public key as the program gave it. */
export interface NamedMember extends PublicIdentity {
  readonly index: number;
  readonly name: string;
}

const GATE_KEY_AT = ML_DSA_PUBLIC_KEY_BYTES + CURVE_KEY_BYTES;
const secrets = new WeakMap<QzmqIdentity, Identity>();

export function identityOf(seed: Uint8Array): QzmqIdentity {
  const keys = identityFromSeed(seed);
  const all = Buffer.concat([keys.signing.publicKey, keys.ed25519.publicKey, keys.gate.publicKey]);
  const identity = Object.freeze({ publicKey: all.toString('base64') });
  secrets.set(identity, keys);
  return identity;
}

/** Undefined unless {@link identityOf} has made the identity. */
export function keysOf(identity: QzmqIdentity): Identity | undefined {
  return secrets.get(identity);
}

/** The members other than `self`, each once. Throws `QZMQ_BAD_MEMBER`. */
export function membersOf(publicKeys: readonly string[], self: QzmqIdentity): NamedMember[] {
  const others = new Map(publicKeys.map((text, place) => [text.trim(), place]));
  others.delete(self.publicKey);
  if (others.size >= MEMBERS_MAX) {
    throw new PqError('QZMQ_BAD_MEMBER', `a group has at most ${MEMBERS_MAX} members`, { members: others.size + 1 });
  }
  return [...others].map(([name, index]) => {
    const all = Buffer.from(name, 'base64');
    if (all.length !== GATE_KEY_AT + CURVE_KEY_BYTES || all.toString('base64') !== name) {
      throw new PqError('QZMQ_BAD_MEMBER', `members[${index}] is not the publicKey of an identity; copy all of it`, {
        index,
      });
    }
    const publicKey = all.subarray(0, ML_DSA_PUBLIC_KEY_BYTES);
    const [ed25519Key, gateKey] = [all.subarray(ML_DSA_PUBLIC_KEY_BYTES, GATE_KEY_AT), all.subarray(GATE_KEY_AT)];
    return { index, name, publicKey, ed25519Key, gateKey, nodeId: nodeIdOf(publicKey, ed25519Key, gateKey) };
  });
}
