/** Reviews as clients see them. They have the same form in the node's own process and over the network. */
import type { Outcome } from './outcome.ts';

/** The answer of a finding or a ruling. */
export type ReviewAnswer = 'APPROVE' | 'REJECT';

/** The review of a record that ended undecided. Every id of the record shows it. The record's `decision` and `accepted` never change. */
export interface Review {
  /**
   * `RULED`: a ruling has ended the case. `CLOSED`: it has ended without one, mostly by an approval under its key. `QUEUE_FULL`: the
   * record got no case.
   */
  readonly state: 'OPEN' | 'RULED' | 'CLOSED' | 'QUEUE_FULL';
  /** The id that names the case: that of the record's first undecided proposal. */
  readonly case?: string;
  /** The commit time at which this node's finding becomes a rejection, in milliseconds since 1970. */
  readonly deadlineMs?: number;
  /** Present if the record gets no answer unless it is sent again: the time to do so. Its member's share of the queue has room then. */
  readonly retryMs?: number;
  /** The answer of the ruling. */
  readonly answer?: ReviewAnswer;
  /** The id of the ruling, and its commit time. */
  readonly ruling?: string;
  readonly ruledMs?: number;
  /** Present if a rejection came after the deadline, or in an early stored ruling for a client's full share. */
  readonly cause?: 'DEADLINE' | 'OVERFLOW';
  /** The id of the ruling that rejected the record before it was reconsidered. */
  readonly earlier?: string;
  /** With the option `proof`: the ruling's proof, and the values that make its id. `verifyAnswer` checks them. */
  readonly evidence?: RulingEvidence;
  /** From `connect` with a genesis document: true if the proof of the ruling was checked. */
  readonly verified?: boolean;
}

/** The proof of a ruling, and the values that make its id. */
export interface RulingEvidence {
  readonly proof: Uint8Array;
  readonly attempt: number;
  readonly salt: Uint8Array;
  readonly expiryMs: number;
}

/** `VOTE`: the first vote, or a veto of this member that `note` names. `MODEL`: the slow models. `VETO` and `DEADLINE` make every finding a rejection, and so does `OVERFLOW` in findings that were stored without a time. */
export type FindingSource = 'VOTE' | 'MODEL' | 'PERSON' | 'VETO' | 'DEADLINE' | 'OVERFLOW';

/** One reason why a case waits at this member. */
export interface CaseCause {
  /**
   * `VETO`: nobody here can approve it. `REJECTION` and `REVIEW`: a rule or check rejects it, or asks for a person. `FAILURE`: a part could
   * not judge it. `MODELS`: the models did not approve. `MEMBERS`: only other members have doubts.
   */
  readonly type: 'VETO' | 'REJECTION' | 'REVIEW' | 'FAILURE' | 'MODELS' | 'MEMBERS';
  /** A sentence for people. */
  readonly text: string;
  /** The rule or check that rejects, or asks for a person. */
  readonly name?: string;
  /** Present if it is new since the vote. An approval must then name this id in `overrule`. */
  readonly newId?: string;
  /** True if it is known only from the vote. */
  readonly isPast?: boolean;
}

/** A case at one node: the outcome of the undecided record, with its votes and its content. */
export interface ReviewCase extends Outcome {
  readonly review: Review;
  /** While the case is open: why it waits, the gravest cause first. */
  readonly causes?: readonly CaseCause[];
  /** While the case is open: the member that proposed the record, and whether `YES` needs its approval. */
  readonly sender?: string;
  readonly needsSender?: boolean;
  /** This node's finding while the case is open. */
  readonly finding?: Omit<GivenFinding, 'case'> & { readonly source: FindingSource };
  /** The findings that people have given on this record at this member, the oldest first. They stay after the case has ended. */
  readonly findings?: readonly GivenFinding[];
}

/** A person's finding. */
export interface GivenFinding {
  readonly answer: ReviewAnswer;
  /** The id of the case on which it was given. */
  readonly case: string;
  /** The name of the client that gave it; empty if it has none. */
  readonly by: string;
  /** Milliseconds since 1970. Absent if the finding was stored in format 1 of reviews. */
  readonly atMs?: number;
  readonly note?: string;
  /** In `findings`: the name, or else the type, of each overruled cause. */
  readonly overruled?: readonly string[];
}

/** Options of {@link Reviewing.answerReview}. */
export interface AnswerReviewOptions {
  /** The person's reason, in at most 1000 bytes. Only this member keeps it. */
  readonly note?: string | undefined;
  /** The `newId` of each cause that the person has read, and approves against. */
  readonly overrule?: readonly string[] | undefined;
}

/** Options of {@link Reviewing.listReviews}. */
export interface ListReviewsOptions {
  /** Only the cases on which this node has no finding. */
  readonly unanswered?: boolean | undefined;
  /** 1 … 1000. Default: 100. */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
}

/** Open cases, the oldest first. */
export interface ReviewPage {
  readonly cases: readonly ReviewCase[];
  /** Absent on the last page. */
  readonly next?: string;
  /** The number of all open cases, and of those without a finding of this node. */
  readonly open: number;
  readonly unanswered: number;
  /** The kinds that are reviewed, and those that wait until every member has the setting. */
  readonly kinds: readonly string[];
  readonly waitingKinds: readonly string[];
}

/** The calls of a reviewer to its own validator. Over the network they need the role `review`. */
export interface Reviewing {
  /** Throws `REVIEW_QUERY`. */
  listReviews(options?: ListReviewsOptions): Promise<ReviewPage>;
  /** The case of a record with its proofs, also after its end. Throws `PROPOSAL_ID`, `REVIEW_UNKNOWN`. */
  getReview(id: string): Promise<ReviewCase>;
  /** Gives a person's finding in place of any earlier one, and keeps it as a label. Throws `REVIEW_ANSWER`, `REVIEW_NOTE`, `REVIEW_OBJECTION` and `REVIEW_ENDED` too. */
  answerReview(id: string, answer: ReviewAnswer, options?: AnswerReviewOptions): Promise<ReviewCase>;
}
