import type { NodeStatus } from './messages.ts';

/** The members that count for a quorum. Earlier releases tell only which ones are connected. */
export function signersOf({ signers, peers, validator, signing }: NodeStatus): readonly number[] {
  return signers ?? (validator === null || !signing ? peers : [validator, ...peers]);
}

/** The stake of {@link signersOf}. */
export function signingStakeOf(status: NodeStatus): number {
  return signersOf(status).reduce((sum, index) => sum + status.members[index]!.stake, 0);
}
