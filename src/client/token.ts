/** A client's token, and the QZMQ identity that follows from it. */

import { utf8 } from '../common/bytes.ts';
import { sha3_256 } from '../crypto/bytes.ts';
import { type Identity, identityFromSeed } from '../crypto/identity.ts';

const IDENTITY_PREFIX = utf8('pq/client-identity/1');

/** The identity that a client proves in the handshake. The token itself is never sent, so another node cannot use it. */
export function identityOfToken(token: string): Identity {
  return identityFromSeed(sha3_256(IDENTITY_PREFIX, utf8(token)));
}
