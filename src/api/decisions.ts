import type { JsonObject, MessageInitShape } from '@bufbuild/protobuf';
import { type Duration, type Timestamp, timestampFromMs, timestampMs } from '@bufbuild/protobuf/wkt';
import type { JsonRecord } from '../app/record-format.ts';
import type { MemberVotes } from '../client/learning.ts';
import { PqError } from '../errors.ts';
import type { NodeService, RecordResult, WaitOptions } from '../node/service/service.ts';
import type { Caller } from './access/access.ts';
import { requireRole } from './access/rules.ts';
import { escapeControls } from './escape.ts';
import { eventFeed, topicsOf } from './event-feed.ts';
import {
  type EpochsRequest,
  type EpochsResponseSchema,
  type EventSchema,
  type ExplainRequest,
  type ExplainResponseSchema,
  type GetRequest,
  type MemberVotesSchema,
  Proposal_Decision,
  Proposal_State,
  type ProposalSchema,
  type ProposeManyRequest,
  type ProposeManyResponse_ResultSchema,
  type ProposeManyResponseSchema,
  type ProposeRequest,
  type Record as RecordMessage,
  type ReportRequest,
  ReportRequest_Label,
  type ReportResponseSchema,
  type SharedModelRequest,
  type SharedModelResponseSchema,
  type StatusRequest,
  type StatusResponseSchema,
  Vote_Verdict,
  type WatchRequest,
} from './gen/pq/v1/pq_pb.ts';
import type { Outcome } from './outcome.ts';

const VERDICTS = { approve: Vote_Verdict.APPROVE, reject: Vote_Verdict.REJECT, abstain: Vote_Verdict.ABSTAIN } as const;

/** The context of a call, whichever protocol it uses. */
export interface CallContext {
  /** Aborts when the client is gone. */
  readonly signal: AbortSignal;
  readonly caller: Caller;
}

/** The methods of the schema, in terms of the service. They throw `PqError`. */
export class DecisionsService {
  readonly #service: () => NodeService;
  readonly #stopping: AbortSignal;

  /** `service` throws while there is none. `stopping` ends event streams and waits. */
  constructor(service: () => NodeService, stopping: AbortSignal) {
    this.#service = service;
    this.#stopping = stopping;
  }

  async propose(
    request: ProposeRequest,
    { signal, caller }: CallContext,
  ): Promise<MessageInitShape<typeof ProposalSchema>> {
    const salt = request.salt.length === 0 ? undefined : request.salt;
    const options = { salt, expiryMs: expiryOf(request.expireTime), ...this.#waitOf(request.wait, signal) };
    if (request.record === undefined) {
      throw new PqError(
        'RECORD_VALUE',
        'There is no record: send {"record": {"kind": "loan", "data": {"amount": 5000}}}.',
      );
    }
    return proposalOf(await this.#service().propose(recordOf(request.record), options, caller));
  }

  async proposeMany(
    request: ProposeManyRequest,
    { caller }: CallContext,
  ): Promise<MessageInitShape<typeof ProposeManyResponseSchema>> {
    const options = { salts: request.salts, expiryMs: expiryOf(request.expireTime) };
    const results = await this.#service().submitMany(request.records.map(recordOf), options, caller);
    return { results: results.map(resultOf) };
  }

  async get(request: GetRequest, { signal, caller }: CallContext): Promise<MessageInitShape<typeof ProposalSchema>> {
    const { id, votes, proof, wait } = request;
    if (votes) requireRole(caller, 'Get with votes');
    return proposalOf(await this.#service().get(id, { votes, proof, ...this.#waitOf(wait, signal) }));
  }

  async *watch(
    { topics }: WatchRequest,
    { signal }: CallContext,
  ): AsyncGenerator<MessageInitShape<typeof EventSchema>> {
    const until = AbortSignal.any([signal, this.#stopping]);
    for await (const { type, ...data } of eventFeed(this.#service(), topicsOf(topics), until)) {
      yield { type, data: data as unknown as JsonObject };
    }
  }

  async status({ votes }: StatusRequest): Promise<MessageInitShape<typeof StatusResponseSchema>> {
    const service = this.#service();
    const { problem, commit, certified, ...status } = service.networkStatus();
    return {
      ...status,
      problem: problem ?? '',
      commit: BigInt(commit),
      certified: BigInt(certified),
      votes: votes ? service.status().memberVotes.map(memberVotesOf) : [],
      pooledKinds: Object.keys(service.rules).filter((kind) => service.rules[kind] === 'pooled'),
    };
  }

  async report({ id, label, publish }: ReportRequest): Promise<MessageInitShape<typeof ReportResponseSchema>> {
    if (label === ReportRequest_Label.LABEL_UNSPECIFIED) {
      throw new PqError('REPORT_LABEL', 'Say what should have become of the proposal: "label": "APPROVE" or "REJECT".');
    }
    const { models, published } = await this.#service().report(id, label === ReportRequest_Label.REJECT, publish);
    return { models: [...models], published: [...published] };
  }

  async explain({ id }: ExplainRequest): Promise<MessageInitShape<typeof ExplainResponseSchema>> {
    const { verdict, vote, changed, p, thresholds, models, modules, fields, notes } = await this.#service().explain(id);
    return {
      ...{ verdict: VERDICTS[verdict], changed, ...thresholds, fields: [...fields], notes: [...notes] },
      ...(vote !== null && { vote: VERDICTS[vote] }),
      ...(p !== null && { p }),
      models: models.map(({ p, ...model }) => ({ ...model, ...(p !== null && { p }) })),
      modules: modules.map((module) => ({ ...module, verdict: VERDICTS[module.verdict] })),
    };
  }

  async sharedModel({
    model,
    commit,
  }: SharedModelRequest): Promise<MessageInitShape<typeof SharedModelResponseSchema>> {
    return { proof: this.#service().modelProof(model, Number(commit)) };
  }

  async epochs({ epoch }: EpochsRequest): Promise<MessageInitShape<typeof EpochsResponseSchema>> {
    return { chain: this.#service().epochsFrom(epoch) };
  }

  #waitOf(wait: Duration | undefined, gone: AbortSignal): WaitOptions {
    if (wait === undefined) return {};
    const timeout = Number(wait.seconds) * 1000 + wait.nanos / 1e6;
    return { timeout, signal: AbortSignal.any([gone, this.#stopping]) };
  }
}

function memberVotesOf({ validator, brier, ...counts }: MemberVotes): MessageInitShape<typeof MemberVotesSchema> {
  return {
    validator,
    agreed: BigInt(counts.agreed),
    disagreed: BigInt(counts.disagreed),
    abstained: BigInt(counts.abstained),
    labelled: BigInt(counts.labelled),
    ...(brier !== null && { brier }),
  };
}

/** The service refuses a record whose data is missing. */
function recordOf({ kind, key, data }: RecordMessage): JsonRecord {
  return { kind, ...(key !== '' && { key }), data: data as JsonRecord['data'] };
}

function expiryOf(time: Timestamp | undefined): number | undefined {
  return time && Math.max(0, timestampMs(time));
}

function resultOf(result: RecordResult): MessageInitShape<typeof ProposeManyResponse_ResultSchema> {
  if (result.taken) {
    const { id, earlier } = result;
    return { id, ...(earlier && { salt: earlier.salt, expireTime: timestampFromMs(earlier.expiryMs) }) };
  }
  return { code: result.code, message: escapeControls(result.message), winner: result.winner ?? '' };
}

function proposalOf(outcome: Outcome): MessageInitShape<typeof ProposalSchema> {
  const { state, decision, commit, votes, record, expiryMs, ...rest } = outcome;
  return {
    ...rest,
    state: Proposal_State[state],
    ...(decision && { decision: Proposal_Decision[decision] }),
    ...(commit !== undefined && { commit: BigInt(commit) }),
    ...(votes && { votes: votes.map((vote) => ({ ...vote, verdict: Vote_Verdict[vote.verdict] })) }),
    ...(record && { record: { ...record, data: record.data as JsonObject } }),
    ...(expiryMs !== undefined && { expireTime: timestampFromMs(expiryMs) }),
  };
}
