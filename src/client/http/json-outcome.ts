import type { JsonRecord } from '../../app/record-format.ts';
import type { Act, Evidence, Outcome, OutcomeVote } from '../outcome.ts';
import type { Review, RulingEvidence } from '../review.ts';

/** `Proposal` of the API's schema in its JSON form, which leaves out zeros and empty texts. */
export type JsonProposal = JsonFields &
  Omit<Outcome, keyof JsonFields | 'decidedMs' | 'expiryMs' | 'verified' | 'unchecked'>;

/** The fields that an outcome lacks, or has in another form. */
interface JsonFields {
  readonly act?: Act;
  readonly accepted?: boolean;
  readonly commit?: string;
  readonly votes?: readonly Partial<OutcomeVote>[];
  readonly proof?: string;
  readonly outvoted?: boolean;
  readonly plain?: { readonly record: JsonRecord; readonly salt?: string };
  readonly salt?: string;
  readonly expireTime?: string;
  readonly decideTime?: string;
  readonly review?: JsonReview;
  readonly evidence?: JsonEvidence;
  readonly signedVotes?: string;
}

interface JsonReview extends Pick<Review, 'state' | 'answer' | 'ruling' | 'case' | 'cause' | 'earlier'> {
  readonly deadline?: string;
  readonly ruleTime?: string;
  readonly retryTime?: string;
  readonly evidence?: JsonRulingEvidence;
}

interface JsonRulingEvidence {
  readonly proof: string;
  readonly attempt?: number;
  readonly salt: string;
  readonly expireTime: string;
}

interface JsonEvidence extends Partial<Record<Exclude<keyof Evidence, 'rejection'>, string>>, Pick<Review, 'answer'> {
  readonly rejection?: JsonRulingEvidence;
}

export function outcomeOf(proposal: JsonProposal): Outcome {
  const { id, state, decision, votes, proof, record, salt, expireTime, execution = 'OK' } = proposal;
  const accepted = proposal.accepted === true && state === 'FINAL' && decision === 'APPROVED' && execution === 'OK';
  return {
    id,
    state,
    act: actOf(proposal, accepted),
    accepted,
    ...(proposal.problem && { problem: proposal.problem }),
    ...(decision && {
      decision,
      ...(proposal.reason && { reason: proposal.reason }),
      confidence: proposal.confidence ?? 0,
      commit: Number(proposal.commit ?? 0),
    }),
    ...(typeof proposal.recordConfidence === 'number' && { recordConfidence: proposal.recordConfidence }),
    ...(proposal.cause && !accepted && { cause: proposal.cause }),
    ...(proposal.execution && { execution: proposal.execution }),
    ...(proposal.winner && { winner: proposal.winner }),
    ...(proposal.copyOf && { copyOf: proposal.copyOf }),
    ...(proposal.kind && { kind: proposal.kind }),
    ...(proposal.key && { key: proposal.key }),
    ...(proposal.decideTime && { decidedMs: Date.parse(proposal.decideTime) }),
    ...(proposal.cursor && { cursor: proposal.cursor }),
    ...(proposal.proposer && { proposer: proposal.proposer }),
    ...(proposal.client && { client: proposal.client }),
    ...(proposal.review && { review: reviewOf(proposal.review, proposal.evidence) }),
    ...(proposal.evidence && { evidence: evidenceOf(proposal.evidence) }),
    ...(votes && { votes: votes.map(voteOf) }),
    ...(proof && { proof: fromBase64(proof) }),
    ...(proposal.signedVotes && { signedVotes: fromBase64(proposal.signedVotes) }),
    ...(proposal.signedVotesProblem && { signedVotesProblem: proposal.signedVotesProblem }),
    ...(record && { record }),
    ...(proposal.plainKey && { plainKey: proposal.plainKey }),
    ...(proposal.plain && { plain: { record: proposal.plain.record, salt: fromBase64(proposal.plain.salt ?? '') } }),
    ...(salt && { salt: fromBase64(salt) }),
    ...(expireTime && { expiryMs: Date.parse(expireTime) }),
  };
}

/** A record with a key gets `YES` only if it is accepted, because another one may have won its key. */
function actOf({ act, state, review, key }: JsonProposal, accepted: boolean): Act {
  if (accepted) return 'YES';
  if (state !== 'FINAL') return 'NOT_YET';
  const isApproved = review?.state === 'RULED' && review.answer === 'APPROVE' && key === undefined;
  return act === 'NO' || (act === 'YES' && isApproved) ? act : 'NOT_YET';
}

function reviewOf(review: JsonReview, beside: JsonEvidence | undefined): Review {
  const { state, answer = beside?.answer, ruling, cause, earlier, deadline, ruleTime, retryTime, evidence } = review;
  return {
    state,
    ...(review.case && { case: review.case }),
    ...(deadline && { deadlineMs: Date.parse(deadline) }),
    ...(retryTime && { retryMs: Date.parse(retryTime) }),
    ...(ruling && { ruling }),
    ...(ruleTime && { ruledMs: Date.parse(ruleTime) }),
    ...(answer && { answer }),
    ...(cause && { cause }),
    ...(earlier && { earlier }),
    ...(evidence && { evidence: rulingEvidenceOf(evidence) }),
  };
}

function rulingEvidenceOf({ proof, attempt = 0, salt, expireTime }: JsonRulingEvidence): RulingEvidence {
  return { proof: fromBase64(proof), attempt, salt: fromBase64(salt), expiryMs: Date.parse(expireTime) };
}

function evidenceOf({ head, winnerProof, winnerHead, winnerSalt, rejection }: JsonEvidence): Evidence {
  return {
    ...(head && { head: fromBase64(head) }),
    ...(winnerProof && { winnerProof: fromBase64(winnerProof) }),
    ...(winnerHead && { winnerHead: fromBase64(winnerHead) }),
    ...(winnerSalt && { winnerSalt: fromBase64(winnerSalt) }),
    ...(rejection && { rejection: rulingEvidenceOf(rejection) }),
  };
}

function voteOf({
  validator = '',
  model = '',
  verdict = 'ABSTAIN',
  confidence = 0,
}: Partial<OutcomeVote>): OutcomeVote {
  return { validator, model, verdict, confidence };
}

export function durationOf(ms: number): string {
  return `${(ms / 1000).toFixed(3)}s`;
}

export function toBase64(bytes: Uint8Array): string {
  return bytes.toBase64();
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.fromBase64(text);
}
