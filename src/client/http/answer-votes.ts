/** Holds the votes of an answer against its signed votes. It runs in a browser too. */
import { toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import type { BallotVerdict } from '../../protocol/proofs/archive-entry.ts';
import { decodeProof } from '../../protocol/proofs/proof.ts';
import type { CheckedVote } from '../../protocol/proofs/signed-votes.ts';
import type { VerifiedDecision } from '../../protocol/proofs/verifier.ts';
import { fieldsOf } from './answer-fields.ts';

/** A vote as its member has signed it. It shows what the member declared, and not what it ran. */
export interface SignedVote {
  readonly validator: string;
  readonly verdict: BallotVerdict;
  /** The id of the member's policy: 64 hex digits. `pq policy show` prints the text behind it. */
  readonly policy: string;
  /** Present if the vote came after the decision. It was not counted, and its member may have voted otherwise before. */
  readonly late?: true;
}

/** The numbers that a member has signed with its vote. */
export interface SignedScore {
  readonly validator: string;
  /** The member's mean confidence in its verdicts on all `records` of the block, 0 … 1. */
  readonly confidence: number;
  readonly records: number;
  /** P(should be rejected) of this record, rounded to 1/16 in log-odds. Most votes have it only if the scores in their block differ. */
  readonly p?: number;
}

export interface ShownVotes {
  readonly signedVotes: readonly SignedVote[];
  readonly signedScores: readonly SignedScore[];
  readonly lacksApprovals?: true;
}

const ZERO_LOGIT = 128;
const STEPS_PER_LOGIT = 16;
/** An answer's `votes` name a policy by so many hex digits. */
const SHORT_POLICY = 16;

/** `proof`: the bytes that have proved `shown`. */
export function shownVotesOf(
  votes: readonly CheckedVote[],
  committee: Committee,
  shown: VerifiedDecision,
  proof: Uint8Array,
): ShownVotes {
  const { validators } = committee;
  // An archive proof lacks the deciding round, but has the verdicts that were counted.
  const lastRound = shown.archived ? undefined : decodeProof(proof).certificate.commits[0]!.leader.round;
  const timely = votes.filter(({ author, verdict, round }) =>
    lastRound === undefined
      ? shown.archived?.votes.some((vote) => vote.validator === validators[author]!.name && vote.verdict === verdict)
      : round <= lastRound,
  );
  return {
    ...(!coversDecision(timely, committee, shown) && { lacksApprovals: true }),
    signedVotes: votes.map((vote) => ({
      validator: validators[vote.author]!.name,
      verdict: vote.verdict,
      policy: toHex(vote.policy),
      ...(!timely.includes(vote) && { late: true }),
    })),
    signedScores: votes.map(({ author, confidence, proposals, logit }) => ({
      validator: validators[author]!.name,
      confidence: confidence / CONFIDENCE_MAX,
      records: proposals,
      ...(logit !== undefined && { p: 1 / (1 + Math.exp((ZERO_LOGIT - logit) / STEPS_PER_LOGIT)) }),
    })),
  };
}

/** The scores that are rounded to this `p` of a {@link SignedScore}. The first and the last step also stand for all scores beyond them. */
export function rangeOfSigned(p: number): [least: number, most: number] {
  const step = Math.round(STEPS_PER_LOGIT * Math.log(p / (1 - p)));
  const at = (steps: number): number => 1 / (1 + Math.exp(-steps / STEPS_PER_LOGIT));
  return [step <= 1 - ZERO_LOGIT ? 0 : at(step - 0.5), step >= ZERO_LOGIT - 1 ? 1 : at(step + 0.5)];
}

/** False if a quorum has approved the proposal, and the signed approvals have too little stake for that. */
function coversDecision(votes: readonly CheckedVote[], committee: Committee, { decision }: VerifiedDecision): boolean {
  if (decision.decision !== 'APPROVED' || decision.reason !== 'QUORUM') return true;
  const approving = votes.filter(({ verdict }) => verdict === 'APPROVE');
  return approving.reduce((sum, { author }) => sum + committee.validators[author]!.stake, 0) >= committee.requiredVotes;
}

/**
 * The fields of an answer's `votes` that the signed votes do not cover. Throws `PROOF_MISMATCH` if a verdict or a policy is not the signed
 * one, or if a member is named twice.
 */
export function uncheckedBeside(said: unknown, signed: readonly SignedVote[]): string[] {
  if (!Array.isArray(said)) return ['votes'];
  const unchecked = new Set<string>();
  const seen = new Set<unknown>();
  for (const { validator, verdict, model, ...others } of said.map((vote) => fieldsOf(vote as object))) {
    const own = signed.find((vote) => vote.validator === validator);
    const isOther =
      own !== undefined &&
      (verdict !== own.verdict || (model !== undefined && model !== own.policy.slice(0, SHORT_POLICY)));
    if (isOther || seen.has(validator)) {
      const message = 'The votes of the answer are not those that the members have signed: do not use this answer.';
      throw new PqError('PROOF_MISMATCH', message, { field: 'votes' });
    }
    seen.add(validator);
    if (own === undefined || own.late) unchecked.add('votes');
    for (const field of Object.keys(others)) unchecked.add(`votes.${field}`);
  }
  return unchecked.has('votes') ? ['votes'] : [...unchecked];
}
