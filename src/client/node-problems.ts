/** The problems with which a node still signs with a quorum and answers reads. All members may have them at once, and no restart helps. */
import type { NodeProblem, NodeStatus } from './messages.ts';

/** Clients of release 0.2.0 know none of them. Each has the nearest problem that they know. */
const BESIDE_CONSENSUS: Readonly<Partial<Record<NodeProblem, NodeProblem>>> = {
  COMMIT_TIME_AHEAD: 'CLOCK_SKEW',
  HISTORY_WANTED: 'NODE_BEHIND',
  WINDOWS_UNKNOWN: 'NODE_BEHIND',
  NODE_FEW_VOTERS: 'NODE_NO_QUORUM',
  NODE_NO_MODELS: 'NODE_NO_QUORUM',
  MODEL_UNREACHABLE: 'NODE_NO_QUORUM',
  PLUGIN_STOPPED: 'NODE_BEHIND',
};

/** True if a node has no problem, or one of these. */
export function isInConsensus(problem: NodeProblem | null): boolean {
  return problem === null || problem in BESIDE_CONSENSUS;
}

/** The code for answers on which the clients of every release must wait, or ask another node. */
export function commonCodeOf(problem: NodeProblem): NodeProblem {
  return BESIDE_CONSENSUS[problem] ?? problem;
}

/** Over QZMQ, `problem` has the common code, because `pq status` of release 0.2.0 has no text for another. */
type SentStatus = NodeStatus & { readonly exactProblem?: NodeProblem };

export function sentStatusOf(status: NodeStatus): SentStatus {
  const { problem } = status;
  return problem && isInConsensus(problem)
    ? { ...status, problem: commonCodeOf(problem), exactProblem: problem }
    : status;
}

export function receivedStatusOf({ exactProblem, ...status }: SentStatus): NodeStatus {
  return exactProblem === undefined ? status : { ...status, problem: exactProblem };
}
