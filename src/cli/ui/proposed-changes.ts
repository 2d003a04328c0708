/** Proposed changes of the committee, for `pq status` and `pq committee`. */
import type { NodeStatus, ProposedChange } from '../../client/messages.ts';

type Stakes = Pick<NodeStatus, 'members' | 'requiredVotes'>;

/** Such as "approved by alice, bob (stake 2, and it needs 3)". */
export function approvalsText({ approvedBy }: ProposedChange, { members, requiredVotes }: Stakes): string {
  const stake = members.reduce((sum, { name, stake }) => sum + (approvedBy.includes(name) ? stake : 0), 0);
  return `approved by ${approvedBy.join(', ') || 'nobody'} (stake ${stake}, and it needs ${requiredVotes})`;
}

/** The lines have names and words of other members, so make them harmless. */
export function proposedChangeLines(status: Stakes & Pick<NodeStatus, 'proposedChanges'>): string[] {
  const lines = (status.proposedChanges ?? []).flatMap((change) => [
    `proposed change ${change.id}:`,
    `  ${change.words}`,
    `  proposed by ${change.proposedBy.join(', ')}; ${approvalsText(change, status)}`,
  ]);
  return lines.length === 0 ? [] : [...lines, 'If you agree to a change, give its id to pq committee approve.'];
}
