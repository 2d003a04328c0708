import type { Outcome, OutcomeVote } from '../api/outcome.ts';
import type { Review } from '../api/review.ts';
import type { JsonRecord } from '../app/record-format.ts';

/** `Proposal` of the API's schema in its JSON form, which leaves out zeros and empty texts. */
export interface JsonProposal {
  readonly id: string;
  readonly state: Outcome['state'];
  readonly accepted?: boolean;
  readonly problem?: NonNullable<Outcome['problem']>;
  readonly decision?: NonNullable<Outcome['decision']>;
  readonly reason?: NonNullable<Outcome['reason']>;
  readonly confidence?: number;
  readonly execution?: string;
  readonly commit?: string;
  readonly winner?: string;
  readonly votes?: readonly Partial<OutcomeVote>[];
  readonly proof?: string;
  readonly record?: JsonRecord;
  readonly salt?: string;
  readonly expireTime?: string;
  readonly kind?: string;
  readonly key?: string;
  readonly decideTime?: string;
  readonly cursor?: string;
  readonly proposer?: string;
  readonly client?: string;
  readonly review?: JsonReview;
}

interface JsonReview extends Pick<Review, 'state' | 'answer' | 'ruling'> {
  readonly deadline?: string;
  readonly evidence?: {
    readonly proof: string;
    readonly attempt?: number;
    readonly salt: string;
    readonly expireTime: string;
  };
}

export function outcomeOf(proposal: JsonProposal): Outcome {
  const { id, state, accepted, decision, votes, proof, record, salt, expireTime } = proposal;
  return {
    id,
    state,
    accepted:
      accepted === true && state === 'FINAL' && decision === 'APPROVED' && (proposal.execution ?? 'OK') === 'OK',
    ...(proposal.problem && { problem: proposal.problem }),
    ...(decision && {
      decision,
      ...(proposal.reason && { reason: proposal.reason }),
      confidence: proposal.confidence ?? 0,
      commit: Number(proposal.commit ?? 0),
    }),
    ...(proposal.execution && { execution: proposal.execution }),
    ...(proposal.winner && { winner: proposal.winner }),
    ...(proposal.kind && { kind: proposal.kind }),
    ...(proposal.key && { key: proposal.key }),
    ...(proposal.decideTime && { decidedMs: Date.parse(proposal.decideTime) }),
    ...(proposal.cursor && { cursor: proposal.cursor }),
    ...(proposal.proposer && { proposer: proposal.proposer }),
    ...(proposal.client && { client: proposal.client }),
    ...(proposal.review && { review: reviewOf(proposal.review) }),
    ...(votes && { votes: votes.map(voteOf) }),
    ...(proof && { proof: fromBase64(proof) }),
    ...(record && { record }),
    ...(salt && { salt: fromBase64(salt) }),
    ...(expireTime && { expiryMs: Date.parse(expireTime) }),
  };
}

function reviewOf({ state, answer, ruling, deadline, evidence }: JsonReview): Review {
  return {
    state,
    ...(deadline && { deadlineMs: Date.parse(deadline) }),
    ...(ruling && { ruling }),
    ...(answer && { answer }),
    ...(evidence && {
      evidence: {
        proof: fromBase64(evidence.proof),
        attempt: evidence.attempt ?? 0,
        salt: fromBase64(evidence.salt),
        expiryMs: Date.parse(evidence.expireTime),
      },
    }),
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

export function toBase64(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes));
}

export function fromBase64(text: string): Uint8Array {
  // The engine's own, where it has one (Node.js 25 and later), is many times faster.
  const native = (Uint8Array as { fromBase64?: (text: string) => Uint8Array }).fromBase64;
  if (native) return native(text);
  const characters = atob(text);
  const bytes = new Uint8Array(characters.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = characters.charCodeAt(i);
  return bytes;
}
