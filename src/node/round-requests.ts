/** A node that does not sign cannot start rounds in an idle network. So it asks its peers, when it needs a commit to show that it is current. */
import type { PeerChannel } from './peer-channel.ts';

const FEATURE = 'rounds/1';
const NOTHING = new Uint8Array(0);

export interface RoundRequestsParts {
  readonly channel: Pick<PeerChannel, 'offer' | 'peersWith' | 'request'>;
  readonly isSigning: () => boolean;
  readonly makeRounds: () => void;
}

/** Answers such requests, and returns the function that makes rounds or asks for them. Call it before the first peer connects. */
export function shareRounds({ channel, isSigning, makeRounds }: RoundRequestsParts): () => void {
  channel.offer(FEATURE, () => {
    if (isSigning()) makeRounds();
    return NOTHING;
  });
  return () => {
    if (isSigning()) makeRounds();
    else askForRounds(channel);
  };
}

export function askForRounds(channel: RoundRequestsParts['channel']): void {
  for (const peer of channel.peersWith(FEATURE)) void channel.request(peer, FEATURE, NOTHING);
}
