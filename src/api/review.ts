/** Reviews as clients see them. They have the same form in the node's own process and over the network. */
import type { Outcome } from './outcome.ts';

/** The answer of a finding or a ruling. */
export type ReviewAnswer = 'APPROVE' | 'REJECT';

/** The review of a record that ended undecided. The record's `decision` and `accepted` never change. */
export interface Review {
  /** `RULED`: a ruling has ended it. `CLOSED`: it has no case of its own any more, mostly because of another record under its key. */
  readonly state: 'OPEN' | 'RULED' | 'CLOSED';
  /** The commit time at which this node's finding becomes a rejection, in milliseconds since 1970. Absent if it reviews no such records. */
  readonly deadlineMs?: number;
  /** The answer of the ruling. Absent once the ruling's body is deleted. */
  readonly answer?: ReviewAnswer;
  /** The id of the ruling. */
  readonly ruling?: string;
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

/** `VOTE`: the first vote. `MODEL`: the slow models. The last three make every finding a rejection. */
export type FindingSource = 'VOTE' | 'MODEL' | 'PERSON' | 'VETO' | 'DEADLINE' | 'OVERFLOW';

/** A case at one node: the outcome of the undecided record, with its votes and its content. */
export interface ReviewCase extends Outcome {
  readonly review: Review;
  /** This node's finding while the case is open. `by`: the name of the client that gave it. */
  readonly finding?: { readonly answer: ReviewAnswer; readonly source: FindingSource; readonly by: string };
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
  /** Gives a person's finding in place of any earlier one, and keeps it as a label. Throws `REVIEW_ANSWER` and `REVIEW_ENDED` too. */
  answerReview(id: string, answer: ReviewAnswer): Promise<ReviewCase>;
}
