/** A client's session over QZMQ. */

import type { PublicIdentity } from '../crypto/identity.ts';
import { nodeIdOf } from '../crypto/identity.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import { connectClient } from '../qzmq/client.ts';
import type { ClientLink, LinkHandlers } from './client.ts';
import { identityOfToken } from './token.ts';

/** Validators that a client trusts, such as those of a committee. */
export interface Trusted {
  readonly validators: readonly Omit<PublicIdentity, 'nodeId'>[];
}

/**
 * Returns the option `connect` of a `Client` for the node at `endpoint` (HOST:PORT). The node must prove to be a member of `committee`,
 * which comes from the genesis document that the client trusts, or one of `others`. With `token`, the client proves that it has the token.
 */
export function linkTo(
  endpoint: string,
  committee: Committee,
  others: readonly Trusted[] = [],
  token?: string,
): (handlers: LinkHandlers) => Promise<ClientLink> {
  const validators = [committee, ...others].flatMap((each: Trusted) => each.validators);
  const members = validators.map(({ publicKey, ed25519Key, gateKey }, index) => ({
    index,
    nodeId: nodeIdOf(publicKey, ed25519Key, gateKey),
    publicKey,
    ed25519Key,
    gateKey,
  }));
  const credential = token === undefined ? {} : { identity: identityOfToken(token.trim()) };
  return async ({ onMessage, onClose }) => {
    const session = await connectClient({
      endpoint,
      chainId: committee.chainId,
      members,
      onMessage,
      onClose,
      ...credential,
    });
    return { send: (message) => session.send(message) === 'ok', close: () => session.close() };
  };
}
