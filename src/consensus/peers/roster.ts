import { toHex } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Keys } from '../../protocol/committee/members.ts';
import type { AuthorIndex, PeerNumber } from '../../protocol/types.ts';

/** A peer that this node may have a session with. */
export interface RosterEntry extends Keys {
  readonly number: PeerNumber;
}

/**
 * Gives every peer a number that stays the same over epochs, while its place in the committee may change. A validator with new keys counts
 * as another peer. So the roster grows by one with each set of keys that an upgrade brings.
 */
export class Roster {
  readonly #kernels: Kernels;
  readonly #numbers = new Map<string, PeerNumber>();

  constructor(kernels: Kernels) {
    this.#kernels = kernels;
  }

  /** The numbers of a committee's members, by author. In the first committee, the number of a member is its author index. */
  learn({ validators }: Pick<Committee, 'validators'>): PeerNumber[] {
    return validators.map(({ publicKey, ed25519Key, gateKey }) => {
      const name = toHex(this.#kernels.sha3_256(publicKey, ed25519Key, gateKey));
      const known = this.#numbers.get(name);
      if (known !== undefined) return known;
      const fresh = this.#numbers.size as PeerNumber;
      this.#numbers.set(name, fresh);
      return fresh;
    });
  }
}

/** The author index of each member of one committee, by roster number. */
export function authorsByNumber(numbers: readonly PeerNumber[]): ReadonlyMap<PeerNumber, AuthorIndex> {
  return new Map(numbers.map((number, author) => [number, author as AuthorIndex]));
}
