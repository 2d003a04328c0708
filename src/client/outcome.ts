/** The outcome of a proposal. It has the same form in the node's own process and over the network. */

import type { Plain } from '../app/masked-format.ts';
import type { JsonRecord } from '../app/record-format.ts';
import type { Cause } from '../common/cause.ts';
import type { ReasonName } from '../protocol/types.ts';
import type { NodeProblem } from './messages.ts';
import type { Review, RulingEvidence } from './review.ts';

/** FINAL: nothing can change the decision any more. */
export type OutcomeState = 'PENDING' | 'DECIDED' | 'FINAL';
/** CONFLICT: another proposal with the same key was approved. EXPIRED: neither approved nor rejected in time. */
export type OutcomeDecision = 'APPROVED' | 'REJECTED' | 'CONFLICT' | 'EXPIRED';

/** Whether a client may act on a record. `YES` never changes, and only one id of a key says it. `NOT_YET`: ask again, or repeat the call. */
export type Act = 'YES' | 'NO' | 'NOT_YET';

/** The proofs behind `act` and `key`, besides that of the decision. `verifyAnswer` checks them. They hold no content of a record. */
export interface Evidence {
  /** The proposal with the hash of its body in place of the body. It shows the hash of the key. */
  readonly head?: Uint8Array;
  /** The proof and the head of the proposal that has the key. */
  readonly winnerProof?: Uint8Array;
  readonly winnerHead?: Uint8Array;
  /** With `votes` and `copyOf`: the salt of that proposal. It shows that the record is the same. */
  readonly winnerSalt?: Uint8Array;
  /** The rejecting ruling on this id, where `review` shows the ruling on another id of the record. */
  readonly rejection?: RulingEvidence;
}

/** The vote of one validator on one proposal. */
export interface OutcomeVote {
  /** Its name in the committee. */
  readonly validator: string;
  /** Its set of models: the first 16 hex digits of the hash. Empty without models. */
  readonly model: string;
  readonly verdict: 'APPROVE' | 'REJECT' | 'ABSTAIN';
  /** 0 … 1: how sure it was of its verdict on this proposal. 0 if the client's scope hides scores. */
  readonly confidence: number;
}

/** The result for one proposal, as far as the network has come with it. */
export interface Outcome {
  /** 64 hex digits. Empty if a veto has refused the record, which then is no proposal. */
  readonly id: string;
  readonly state: OutcomeState;
  /** The one field to test: whether the client may act on the record under this id. It takes rulings and rivals into account. */
  readonly act: Act;
  /** True only if this proposal is final, approved, and was carried out. A ruling does not change it. */
  readonly accepted: boolean;
  /** While the state is `PENDING`: why no decision can be made now, such as `NODE_NO_QUORUM`. Absent if one can. */
  readonly problem?: NodeProblem;
  /** From `propose` and `get`, at the member that took the record: why it has no `YES`. No proof covers it. */
  readonly cause?: Cause;
  /** This field and those up to `commit` are there once the proposal is decided. After a veto, there is only this one, as `REFUSED`. */
  readonly decision?: OutcomeDecision | 'REFUSED';
  /**
   * The rule that decided. `QUORUM`: the votes of a quorum. `POOLED`: the pooled score of all votes. `CLAIMED`: another proposal has the key.
   * `MALFORMED`: the application cannot read the proposal. `TIMEOUT`, `SPLIT` and `EPOCH`: it expired because too few voted in time, because
   * no majority was possible any more, or because the epoch ended.
   */
  readonly reason?: ReasonName;
  /** The certified confidence, 0 … 1. When a quorum decides, it is a mean over all records of the block. */
  readonly confidence?: number;
  /**
   * The confidence in this record alone, 0 … 1: the median of the votes on the side of the decision. No proof covers it. It is absent if the
   * record expired, if the client's scope hides scores, or if the node lacks the details of the votes.
   */
  readonly recordConfidence?: number;
  /** The commit that holds the decision; 0 if the proposal expired before any commit held it. */
  readonly commit?: number;
  /** Result of executing an approved proposal: `OK`, or the reason why it was not carried out, such as `KEY_EXISTS`. */
  readonly execution?: string;
  /** The other proposal that has the key. */
  readonly winner?: string;
  /** The same as `winner`, if that proposal has the same record and is in the client's scope. The record is approved then, and has its `YES` under that id. */
  readonly copyOf?: string;
  /** The review of an undecided record, if its kind is reviewed. */
  readonly review?: Review;
  /** The kind of a decided record. Absent for other proposals, such as payments. */
  readonly kind?: string;
  /** The key of a decided record, while the node has its body. */
  readonly key?: string;
  /** The agreed time of the commit, in milliseconds since 1970. */
  readonly decidedMs?: number;
  /**
   * The place of the decision in the order of all decisions. It is the same at every node, and later cursors sort later as text. In a list
   * or a stream, the answer of a ruling has the place of that ruling.
   */
  readonly cursor?: string;
  /** The member whose block carried the proposal. */
  readonly proposer?: string;
  /** The named client that submitted it. Only the node that took it knows this. */
  readonly client?: string;
  /**
   * From `connect` with a genesis document: true if proofs show `id`, `kind`, `key`, `act` and the result. It is false for `NOT_YET`, and for
   * a `NO` that rests on no decision, ruling or winner. Without a proof, the outcome has no other decision than an expiry outside any commit.
   */
  readonly verified?: boolean;
  /** With `verified`: the fields of this outcome that no proof covers, such as `winner`. They are only the word of the node. */
  readonly unchecked?: readonly string[];
  /** With the option `votes`: the votes that led to the decision. */
  readonly votes?: readonly OutcomeVote[];
  /** With `votes`, while the node still has it. The id is the hash of the record, the salt and the expiry. `propose` returns the last two. */
  readonly record?: JsonRecord;
  /** The key before it was masked. Only the member that has masked the record gives it, while it has the body. */
  readonly plainKey?: string;
  /** With `votes`, at the same member: the record before it was masked. */
  readonly plain?: Plain;
  readonly salt?: Uint8Array;
  readonly expiryMs?: number;
  /** For `Verifier.verifyProof` and `pq verify`. Absent until the decision is certified. */
  readonly proof?: Uint8Array;
  readonly evidence?: Evidence;
  /** With the option `signedVotes`: the members' signatures over their verdicts and policies. `verifyAnswer` reads them. */
  readonly signedVotes?: Uint8Array;
  /** In place of `signedVotes`, why there are none: the node has deleted the blocks, nobody has voted, or the search was too long. */
  readonly signedVotesProblem?: 'BLOCKS_DELETED' | 'NO_VOTES' | 'TOO_MANY_BLOCKS';
}

/** A final decision that a commit holds. */
export interface FinalOutcome extends Outcome {
  readonly state: 'FINAL';
  readonly decision: OutcomeDecision;
  readonly commit: number;
  readonly decidedMs: number;
  readonly cursor: string;
}

/** Accepted proposals that expired outside any commit. Their cursors are not those of decisions. */
export interface LapsedPage {
  readonly outcomes: readonly FinalOutcome[];
  readonly cursor: string;
  readonly hasMore: boolean;
}

/** The name that a client has given to a record. */
export interface RecordName {
  readonly kind: string;
  readonly key: string;
}

/** Optional parts of an outcome. */
export interface Details {
  /** Adds each validator's vote, and the record. */
  readonly votes?: boolean | undefined;
  /** Adds the proof, for `Verifier.verifyProof` and `pq verify`. */
  readonly proof?: boolean | undefined;
}

/** Selects the decisions that match all given fields. */
export interface DecisionFilter {
  readonly kind?: string | undefined;
  /** With `kind`, an index finds a key at once. Without it, all decisions are read. */
  readonly key?: string | undefined;
  /** `REJECTED` and `APPROVED` also select the answers of rulings. */
  readonly decision?: OutcomeDecision | undefined;
  /** The name of a member. */
  readonly proposer?: string | undefined;
  /** Decided at this time or later, in milliseconds since 1970. */
  readonly startMs?: number | undefined;
  /** Decided before this time. */
  readonly endMs?: number | undefined;
}

/** Asks for final decisions. */
export interface DecisionQuery extends DecisionFilter, Details {
  /** Only the decisions after this cursor, the oldest first. `'0'` is the beginning. */
  readonly after?: string | undefined;
  /** Gives every decision as its commit holds it, with the validators' own attempts at rulings, and no row for the answer of a ruling. */
  readonly attempts?: boolean | undefined;
  /** `decision` also matches the answers of rulings, although the `decision` of such a row is `EXPIRED`. */
  readonly rulings?: boolean | undefined;
}

/** The state of a network, as one node sees it. */
export interface NetworkStatus {
  /** Hash of the genesis document, hex. */
  readonly chainId: string;
  readonly version: string;
  /** True if records can be decided now. */
  readonly ready: boolean;
  /** The reason if it is not ready; null when ready. */
  readonly problem: NodeProblem | null;
  /** Validators that the node is connected with, itself included. */
  readonly connected: number;
  readonly validators: number;
  /** Newest commit, and newest certified one. */
  readonly commit: number;
  readonly certified: number;
  /** The most bytes of one record's JSON. */
  readonly maxRecordBytes?: number;
  /** Milliseconds for which validators keep the contents of records; infinite for ever. */
  readonly keepRecordsMs?: number;
  /** The names of the shared models. */
  readonly sharedModels?: readonly string[];
}
