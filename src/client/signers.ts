import type { NodeStatus } from './messages.ts';

/** The stake of the members that count for a quorum. */
export function signingStakeOf(status: NodeStatus): number {
  return status.signers.reduce((sum, index) => sum + status.members[index]!.stake, 0);
}
