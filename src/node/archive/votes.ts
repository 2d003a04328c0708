/** Votes as programs and people see them. */
import { confidenceIn, VERDICT } from '../../agent/opinion.ts';
import { bitAt } from '../../protocol/blocks/block.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import type { IdentifiedProposal, Vote } from '../../protocol/types.ts';

export interface ValidatorVote {
  /** The validator's name in the committee that decided. */
  readonly validator: string;
  /** The first 16 hex digits of the id of the validator's policy. Empty without models and modules. */
  readonly model: string;
  readonly verdict: 'APPROVE' | 'REJECT' | 'ABSTAIN';
  /** Confidence in this verdict, 0 … 1. If the vote has only one confidence for the whole block, it is that one. */
  readonly confidence: number;
}

/** A decided proposal and the votes that were counted. A vote that came after the decision is not among them. */
export interface DecidedVotes {
  readonly proposal: IdentifiedProposal;
  readonly votes: readonly ValidatorVote[];
}

/** The verdict of a vote on the proposal at this position of its target. */
export function verdictOf({ rejects, abstains }: Vote, position: number): ValidatorVote['verdict'] {
  if (bitAt(rejects, position)) return 'REJECT';
  return bitAt(abstains, position) ? 'ABSTAIN' : 'APPROVE';
}

/** How sure a vote is of its verdict on one proposal, 0 … 1. */
export function confidenceOf(vote: Vote, position: number): number {
  const logit = vote.logits[position];
  return logit === undefined ? vote.confidence / CONFIDENCE_MAX : confidenceOfLogit(verdictOf(vote, position), logit);
}

/** The confidence in a verdict that a logit byte gives, see {@link Vote}. It is rounded to the precision of that byte. */
export function confidenceOfLogit(verdict: ValidatorVote['verdict'], logit: number): number {
  return Math.round(1000 * confidenceIn(VERDICT[verdict], 1 / (1 + Math.exp((128 - logit) / 16)))) / 1000;
}
