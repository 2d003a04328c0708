/** A node's report about the shared models and about the votes of the members, as plain JSON. */

/** A state that a shared model has had. */
export interface LearnedState {
  /** Name of the model in genesis. */
  readonly model: string;
  /** Learning rounds since genesis. */
  readonly round: number;
  /** Hash of the state, hex: the same on every validator. */
  readonly hash: string;
  /** Hash of the state that it was learned from. */
  readonly parent: string;
  /** Commit time of its round, in milliseconds since 1970; 0 for the first state. */
  readonly timeMs: number;
  /** Names of the members whose gradients took part. */
  readonly contributors: readonly string[];
  /** Number of agreed examples that the network had at that time. */
  readonly evidence: number;
  /**
   * The share of this node's held-out labels that the state judges right, 0 … 1: the mean of both labels. Null if it had too few labels at the
   * time of the round.
   */
  readonly heldOut: number | null;
  /** The head learns, the state in force votes, and an earlier one can come back. Null for all others. */
  readonly role: 'head' | 'in force' | 'earlier' | null;
}

/** How the votes of one member compare with the decisions, for one proposal of each block, and with the labels that people gave at this node. */
export interface MemberVotes {
  /** The member's name in the committee. */
  readonly validator: string;
  readonly agreed: number;
  readonly disagreed: number;
  readonly abstained: number;
  /** Number of the member's votes on proposals that people have labelled. */
  readonly labelled: number;
  /** Brier score of these votes: 0 is perfect, 0.25 is no better than a coin. Null without such votes. */
  readonly brier: number | null;
  /** Its votes on records that were labelled bad, and the rejections among them. */
  readonly bad?: number;
  readonly caught?: number;
  /** Its votes on records that were labelled good, and the rejections among them. */
  readonly good?: number;
  readonly refused?: number;
  /** True if it is clearly no better than approving everything. */
  readonly notJudging?: boolean;
  /** The kinds for which that holds. The other figures are over all kinds. */
  readonly notJudgingKinds?: readonly string[];
}

/** How a person's label is used. */
export interface Reported {
  /** Names of the shared models that learn from it at this node. */
  readonly models: readonly string[];
  /** Ids of the proposals that publish it, hex: one for each model. Where no model takes it, the id of the record of labels. */
  readonly published: readonly string[];
}
