/** Converts between the messages of the schema and the types of the service, for all calls that carry decisions. */
import type { JsonObject, MessageInitShape } from '@bufbuild/protobuf';
import { type Timestamp, timestampFromMs } from '@bufbuild/protobuf/wkt';
import {
  type ListRequest,
  Proposal_Decision,
  Proposal_DecisionSchema,
  Proposal_State,
  type ProposalSchema,
  Review_Answer,
  Review_State,
  type ReviewSchema,
  Vote_Verdict,
  type WatchRequest,
} from './gen/pq/v1/pq_pb.ts';
import type { DecisionQuery, Outcome, OutcomeDecision } from './outcome.ts';
import type { Review } from './review.ts';

export function proposalOf(outcome: Outcome): MessageInitShape<typeof ProposalSchema> {
  const { state, decision, commit, votes, record, expiryMs, decidedMs, review, ...rest } = outcome;
  return {
    ...rest,
    state: Proposal_State[state],
    ...(decision && { decision: Proposal_Decision[decision] }),
    ...(commit !== undefined && { commit: BigInt(commit) }),
    ...(votes && { votes: votes.map((vote) => ({ ...vote, verdict: Vote_Verdict[vote.verdict] })) }),
    ...(record && { record: { ...record, data: record.data as JsonObject } }),
    ...(expiryMs !== undefined && { expireTime: timestampFromMs(expiryMs) }),
    ...(decidedMs !== undefined && { decideTime: timestampFromMs(decidedMs) }),
    ...(review && { review: reviewOf(review) }),
  };
}

function reviewOf({ state, answer, deadlineMs, ruling = '', evidence }: Review): MessageInitShape<typeof ReviewSchema> {
  return {
    state: Review_State[state],
    ruling,
    ...(answer && { answer: Review_Answer[answer] }),
    ...(deadlineMs !== undefined && { deadline: timestampFromMs(deadlineMs) }),
    ...(evidence && { evidence: { ...evidence, expireTime: timestampFromMs(evidence.expiryMs) } }),
  };
}

/** In the schema, an empty field is one that was not given. */
export function queryOf(request: ListRequest | WatchRequest): DecisionQuery {
  const { kind, key, decision, proposer, startTime, after, votes, proof } = request;
  return {
    kind: kind || undefined,
    key: key || undefined,
    // The service refuses an unknown number.
    decision:
      decision === 0
        ? undefined
        : ((Proposal_DecisionSchema.value[decision]?.name ?? String(decision)) as OutcomeDecision),
    proposer: proposer || undefined,
    startMs: boundOf(startTime),
    endMs: 'endTime' in request ? boundOf(request.endTime) : undefined,
    after: after || undefined,
    votes,
    proof,
  };
}

/** Commit times are whole milliseconds, so a bound between two of them is the later one. */
function boundOf(time: Timestamp | undefined): number | undefined {
  return time && Number(time.seconds) * 1000 + Math.ceil(time.nanos / 1e6);
}
