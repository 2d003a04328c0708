import type { DecisionList } from '../protocol/blocks/decisions.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import type {
  AcceptedBlock,
  AuthorIndex,
  Certificate,
  Commit,
  CommitDigest,
  CommitIndex,
  ProposalId,
} from '../protocol/types.ts';
import type { DecidedCommit } from './focus/focus.ts';

/** Events of the consensus. The driver prints, stores, counts or forwards them. */
export type ConsensusEvent =
  /** Photon: an own block was signed and sent. */
  | { readonly type: 'emitted'; readonly block: AcceptedBlock }
  /** A block entered the DAG; own blocks too. Its votes belong to the Wave phase. */
  | { readonly type: 'accepted'; readonly block: AcceptedBlock }
  /** Prism and Focus: a leader was committed, its history was ordered, and proposals were decided. The commit is not executed yet. */
  | {
      readonly type: 'committed';
      readonly index: CommitIndex;
      readonly timestampMs: number;
      /** In linear order. The last one is the leader, unless the next commit continues with the same leader. */
      readonly blocks: readonly AcceptedBlock[];
      /** Their receipts are 0 until the commit is executed. */
      readonly decisions: DecisionList;
      /** True while commits are replayed after a start. */
      readonly replayed: boolean;
    }
  /** The application executed the commit. So its digest is known, and the decisions have their receipts. */
  | {
      readonly type: 'executed';
      readonly commit: Commit;
      readonly digest: CommitDigest;
      readonly decisions: DecisionList;
      /** The proposals of the decisions, and the votes on them. */
      readonly decided: Pick<DecidedCommit, 'proposals' | 'votes'>;
      readonly replayed: boolean;
    }
  /** Horizon: every commit up to `index` is final. `certificate` begins with commit `index`. */
  | {
      readonly type: 'certified';
      readonly index: CommitIndex;
      readonly digest: CommitDigest;
      readonly certificate: Certificate;
      /** True if the certificate came from a peer. Its headers may be missing in the block log, so it must be stored itself. */
      readonly isForeign?: boolean;
    }
  /** A proposal that this node accepted expired before it was opened. It gets no decision. */
  | { readonly type: 'lapsed'; readonly id: ProposalId }
  /**
   * Evidence: two blocks of one author in one round. `name` is the author's name. When the event is handled, the epoch may be over, and the
   * author may have no place in the new committee.
   */
  | {
      readonly type: 'equivocation';
      readonly name: string;
      readonly first: AcceptedBlock;
      readonly second: AcceptedBlock;
    }
  /** A message from a peer was refused; null: the peer is not in the committee. */
  | { readonly type: 'refused'; readonly peer: AuthorIndex | null; readonly code: string; readonly message: string }
  /** The last commit of the epoch was executed. `committee` takes over once this commit is certified. */
  | { readonly type: 'closing'; readonly committee: Committee }
  /**
   * A new epoch began with this committee. `certificate` is of the last commit of the previous epoch; null during replay, when the store has
   * it already.
   */
  | { readonly type: 'epoch'; readonly committee: Committee; readonly certificate: Certificate | null }
  /** Commit sync brought this node to commit `index`. */
  | { readonly type: 'synced'; readonly index: CommitIndex; readonly peer: AuthorIndex }
  /** This validator can sign only after the others have made a round without it. In an idle network, they must be asked for that. */
  | { readonly type: 'roundsWanted' }
  /** An operator must know this. After a fatal alarm the consensus executes nothing more, but it still serves peers. */
  | {
      readonly type: 'alarm';
      readonly fatal: boolean;
      readonly code: string;
      readonly message: string;
      readonly data: Readonly<Record<string, unknown>>;
    };
