/** The gate keys that a node shares with its possible peers. */
import type { KeyObject } from 'node:crypto';
import { isPqError, type PqError } from '../../common/errors.ts';
import type { Identity } from '../../crypto/identity.ts';
import { gateKey } from './gate.ts';
import type { Member } from './handshake.ts';

/** Gate keys by the number of the peer. `outward`: this node is the initiator. `inward`: it is the responder. */
export interface Gates {
  readonly outward: ReadonlyMap<number, KeyObject>;
  readonly inward: ReadonlyMap<number, KeyObject>;
}

export const NO_GATES: Gates = { outward: new Map(), inward: new Map() };

/**
 * Makes the gate keys with `members`, or takes them from `known`. `onUnusable` is called for a member whose gate key cannot be used: there
 * will be no session with it.
 */
export async function gatesWith(
  identity: Identity,
  members: readonly Member[],
  known: Gates,
  onUnusable: (member: Member, error: PqError) => void,
): Promise<Gates> {
  const outward = new Map<number, KeyObject>();
  const inward = new Map<number, KeyObject>();
  const make = async (member: Member): Promise<void> => {
    const { index } = member;
    try {
      outward.set(index, known.outward.get(index) ?? (await gateKey(identity, member, 'initiator')));
      inward.set(index, known.inward.get(index) ?? (await gateKey(identity, member, 'responder')));
    } catch (error) {
      if (!isPqError(error)) throw error;
      onUnusable(member, error);
    }
  };
  await Promise.all(members.map(make));
  return { outward, inward };
}
