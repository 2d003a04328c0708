import { toHex } from '../../../common/bytes.ts';
import type { PeerNumber } from '../../../protocol/types.ts';
import type { Offer } from './messages.ts';

/** The offers of one member of the committee. */
export interface MemberOffers {
  readonly peer: PeerNumber;
  readonly stake: number;
  readonly offers: readonly Offer[];
}

export interface SharedOffer {
  readonly offer: Offer;
  /** The members that made it. */
  readonly peers: readonly PeerNumber[];
}

/**
 * The newest offer that members with a stake of `validity` (f + 1) make alike, so at least one honest member. A certificate would not be
 * enough: its digest does not cover open proposals, ballots and remembered ids.
 */
export function sharedOffer(members: readonly MemberOffers[], validity: number): SharedOffer | undefined {
  const groups = new Map<string, { offer: Offer; peers: PeerNumber[]; stake: number }>();
  for (const { peer, stake, offers } of members) {
    for (const offer of offers) {
      const name = `${offer.index}/${offer.bytes}/${toHex(offer.hash)}`;
      const group = groups.get(name) ?? { offer, peers: [], stake: 0 };
      if (group.peers.includes(peer)) continue;
      groups.set(name, { offer, peers: [...group.peers, peer], stake: group.stake + stake });
    }
  }
  const shared = [...groups.values()].filter(({ stake }) => stake >= validity);
  return shared.sort((a, b) => b.offer.index - a.offer.index)[0];
}
