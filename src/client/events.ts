/**
 * Events of a running node as plain JSON: the five phases, and news about peers and epochs. The command line prints them, and clients
 * can subscribe to them. Digests and ids are hex; `atMs` is the node's wall clock.
 */

import type { NodeProblem } from './messages.ts';

export interface BlockName {
  readonly round: number;
  readonly author: number;
  readonly digest: string;
}

/** Number of proposals that `dag` and `wave` events describe one by one: the first ones of a block. */
export const MAX_DESCRIBED_PROPOSALS = 16;
/** Summaries of proposals by which the members train a shared model begin with this. */
export const LEARNING_SUMMARY = 'learning of ';

export interface ProposalOpinion {
  readonly id: string;
  /** Describes the proposal in one line, as in `photon`. */
  readonly summary: string;
  readonly verdict: 'APPROVE' | 'REJECT' | 'ABSTAIN';
  /** Calibrated probability that the proposal should be rejected, 0 … 1. */
  readonly p: number;
}

export interface DecisionReport {
  readonly id: string;
  readonly decision: 'APPROVED' | 'REJECTED' | 'CONFLICT' | 'EXPIRED';
  readonly reason: 'QUORUM' | 'MALFORMED' | 'CLAIMED' | 'TIMEOUT' | 'SPLIT' | 'EPOCH' | 'POOLED';
  /** The certified confidence, 0 … 10000. */
  readonly confidence: number;
  /** The confidence in this record alone, 0 … 1, as in `Outcome`. */
  readonly recordConfidence?: number | undefined;
  /** Receipt code of the execution, 0 is success. */
  readonly receipt: number;
}

/** An event at a node. `type` is its topic. Ids and digests are hex, and `atMs` is the time by the node's clock. */
export type NodeEvent =
  /** This node emitted a block. `summaries[i]` describes proposal i in one line, for example "transfer 12 → 3f9a… from app.example". */
  | {
      readonly type: 'photon';
      readonly atMs: number;
      readonly block: BlockName;
      readonly parents: number;
      readonly votes: number;
      readonly proposals: readonly string[];
      readonly summaries: readonly string[];
      /** Confidence of this node's models in their opinion on the payload, 0 … 10000; 0 without an opinion. */
      readonly confidence: number;
      readonly bytes: number;
    }
  /** The models of this node judged a block. */
  | {
      readonly type: 'opinion';
      readonly atMs: number;
      readonly block: BlockName;
      readonly confidence: number;
      readonly proposals: readonly ProposalOpinion[];
    }
  /** A vote arrived inside a block. The votes of this node count, too. */
  | {
      readonly type: 'wave';
      readonly atMs: number;
      readonly voter: number;
      /** Round of the block that brought the vote. */
      readonly round: number;
      readonly target: BlockName;
      readonly approves: number;
      readonly rejects: number;
      readonly abstains: number;
      /** 0 … 10000. */
      readonly confidence: number;
      /** A (approve), R (reject) or - (abstain) for each of the target's first {@link MAX_DESCRIBED_PROPOSALS} proposals. */
      readonly verdicts: string;
      /** How sure the voter was of each of these verdicts, 0 … 1. Empty if the client's scope hides scores; `confidence` is 0 then. */
      readonly sure: readonly number[];
    }
  /** A block entered the DAG. */
  | {
      readonly type: 'dag';
      readonly atMs: number;
      readonly block: BlockName;
      readonly parents: number;
      /** The parents themselves. */
      readonly links: readonly (readonly [round: number, author: number])[];
      readonly proposals: number;
      /** Its first proposals, at most {@link MAX_DESCRIBED_PROPOSALS}. */
      readonly described: readonly { readonly id: string; readonly summary: string }[];
      /** Number of blocks in the DAG, this one included. */
      readonly size: number;
    }
  /** Focus and Prism: a leader was committed, `blocks` were ordered, proposals were decided and executed. */
  | {
      readonly type: 'prism';
      readonly atMs: number;
      readonly index: number;
      readonly leader: BlockName;
      readonly blocks: number;
      readonly decisions: readonly DecisionReport[];
    }
  /** All commits up to `index` are final: a quorum has signed their certificate. */
  | {
      readonly type: 'horizon';
      readonly atMs: number;
      readonly index: number;
      readonly digest: string;
      readonly signers: readonly number[];
      readonly bytes: number;
    }
  | { readonly type: 'peer'; readonly atMs: number; readonly validator: number; readonly up: boolean }
  /** The connected validators, this node included, began or ceased to have the stake that decisions need. */
  | {
      readonly type: 'quorum';
      readonly atMs: number;
      readonly isReached: boolean;
      readonly connectedStake: number;
      /** The stake that decisions need. */
      readonly quorum: number;
    }
  | {
      readonly type: 'evidence';
      readonly atMs: number;
      readonly author: number;
      readonly round: number;
      readonly digests: readonly [string, string];
    }
  /** A new committee decides from the commit after `index` on. `self`: this node's place in it; null if it has none. */
  | {
      readonly type: 'epoch';
      readonly atMs: number;
      readonly epoch: number;
      readonly index: number;
      readonly validators: readonly { readonly name: string; readonly stake: number }[];
      readonly self: number | null;
    }
  /** The review of an undecided record has opened or ended. The fields are those of `review` in its outcome. */
  | {
      readonly type: 'review';
      readonly atMs: number;
      readonly id: string;
      readonly kind: string;
      readonly state: 'OPEN' | 'RULED' | 'CLOSED' | 'QUEUE_FULL';
      readonly deadlineMs?: number;
      readonly earlier?: string;
      readonly cause?: 'DEADLINE' | 'OVERFLOW';
      readonly answer?: 'APPROVE' | 'REJECT';
      readonly ruling?: string;
    }
  | {
      readonly type: 'alarm';
      readonly atMs: number;
      readonly fatal: boolean;
      readonly code: string;
      readonly message: string;
    };

/** Why a node cast no vote on a block: see {@link NodeStats}. */
export type MissingCause = 'decided' | 'late' | 'backlog' | 'failed' | 'noModel';

/** The counters of a node. */
export interface NodeStats {
  /** This node's place in the current committee; null while it has none. */
  readonly validator: number | null;
  readonly validators: number;
  readonly epoch: number;
  readonly uptimeMs: number;
  readonly round: number;
  readonly commitIndex: number;
  readonly certifiedIndex: number;
  readonly blocksAccepted: number;
  readonly blocksEmitted: number;
  readonly proposalsDecided: Readonly<Record<DecisionReport['decision'], number>>;
  readonly equivocations: number;
  /** Opinions of this node's models: formed, too late, or failed. `restarts`: number of restarts of model processes. */
  readonly opinions: {
    readonly scored: number;
    readonly late: number;
    readonly failed: number;
    readonly restarts: number;
  };
  /**
   * Blocks with proposals on which this node cast no vote. `decided`: the others decided first, which is normal. `late`: the models were too
   * slow. `backlog`: too many proposals of the author waited. `failed`: an error. `noModel`: no model or module.
   */
  readonly missingVotes?: Readonly<Record<MissingCause, number>>;
  /** CPU time of the node's process since its start, without the models. */
  readonly cpuMs: number;
  /** CPU time of the processes that run the models. */
  readonly aiCpuMs: number;
  /** Resident memory of the node's process. */
  readonly rssBytes: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** The other validators that this node has a session with. */
  readonly peers: readonly number[];
  /** Proposals that wait for a block. */
  readonly mempool: number;
  readonly signer?: SignerStats;
}

/** The state of a validator's signer, and the time that it took to sign block headers. */
export interface SignerStats {
  /** False from a failure of the signer until its next answer. */
  readonly isReachable: boolean;
  /** Calls to the signer that failed. */
  readonly failures: number;
  readonly signatures: number;
  /** Sum of the times of these signatures, without failed calls. */
  readonly totalMs: number;
}

export interface Heartbeat {
  readonly type: 'heartbeat';
  readonly atMs: number;
  /** All decisions up to here were sent. */
  readonly cursor?: string;
  readonly problem?: NodeProblem;
  /** Only in the first heartbeat: why decisions that were asked for may be missing. It is a text for people. */
  readonly warning?: string;
}
