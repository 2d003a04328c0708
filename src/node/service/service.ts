/**
 * The service of a node answers every call, whether it comes over HTTP, gRPC or QZMQ, or from the node's own process. This folder has the
 * service and its helpers. It knows no transport: `src/api` and `sessions/client-service.ts` decode the calls.
 */

import { type Field, WHOLE_RECORD } from '../../agent/features/fields.ts';
import type { Caller } from '../../api/access/access.ts';
import { DEFAULT_EXPIRY_MS, MAX_BATCH, MAX_WAIT_MS } from '../../api/limits.ts';
import type { DecisionQuery, NetworkStatus, Outcome, RecordName } from '../../api/outcome.ts';
import type { QueryAnswer } from '../../app/application.ts';
import type { SharedModel } from '../../app/learning/shared-model.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import { equalBytes, fromHex, toHex } from '../../bytes.ts';
import type { NodeEvent, NodeStats } from '../../client/events.ts';
import { clientMessageOf } from '../../client/file-names.ts';
import type { LearnedState } from '../../client/learning.ts';
import {
  type DecisionAnswer,
  ID_BYTES,
  type KeptEvidence,
  NEWEST_CERTIFICATE,
  type NodeStatus,
  type Refusal,
  type SubmitResult,
  type Submitted,
  type Topic,
} from '../../client/messages.ts';
import { PqError } from '../../errors.ts';
import { encodeProposal } from '../../protocol/blocks/proposal.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import { encodeCertificate } from '../../protocol/proofs/certificate.ts';
import { type Checkpoint, spansOf } from '../../protocol/proofs/checkpoint.ts';
import type { DecisionRules, Proposal, ProposalId } from '../../protocol/types.ts';
import { type ClientName, LOCAL_CLIENT } from '../../qzmq/shares.ts';
import type { Admission } from '../admission/admission.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import type { Archivist } from '../archive/archivist.ts';
import { type ArchivedProposals, CLIENTS } from '../archive/proposals.ts';
import type { ArchiveReader } from '../archive/reader.ts';
import type { DecidedVotes } from '../archive/votes.ts';
import type { NodeApplication } from '../drive/application.ts';
import { recordData } from '../drive/described.ts';
import type { Certificates } from '../history/certificates.ts';
import type { Epochs } from '../history/epochs.ts';
import type { EvidenceBook } from '../history/evidence-book.ts';
import { proofAt } from '../history/proofs.ts';
import type { NodeLearning } from '../learning/node-learning.ts';
import type { Reported, TrainingItem } from '../learning/private-labels.ts';
import type { NodeMetrics } from '../metrics/metrics.ts';
import type { ClockWatch } from '../monitor/clock-watch.ts';
import type { EventHub } from '../monitor/event-hub.ts';
import type { NodeParts } from '../node-parts.ts';
import type { ReviewQueue } from '../review/review-queue.ts';
import type { Decisions } from './decisions.ts';
import { checkExpired } from './expired.ts';
import { DecisionFinder, type Page } from './finder.ts';
import type { Follower } from './followers.ts';
import { type Freshness, MAY_BE_BEHIND } from './freshness.ts';
import { labelledOf, type ReportedRecord } from './labelled.ts';
import { decidedOutcome, finalOutcome, type OutcomeDetails } from './outcomes.ts';
import { ReasonFinder, type Reasons } from './reasons.ts';
import { type Made, type MadeProposal, RecordMaker, type RecordOptions, saltIn } from './record-maker.ts';
import { CLOCK_SKEW, NOT_SIGNING, refuseAll, SubmitQueue, submitList } from './submit-queue.ts';
import { isFinal, WaitingCalls } from './waiting-calls.ts';

/** The parts of a node that the service answers from. */
export interface ServiceParts extends Pick<NodeParts, 'kernels' | 'genesis' | 'identity' | 'store' | 'agent'> {
  readonly application: NodeApplication;
  readonly decisions: Decisions;
  readonly admission: Admission;
  readonly certificates: Certificates;
  readonly epochs: Epochs;
  readonly evidence: EvidenceBook;
  readonly hub: EventHub;
  readonly metrics: NodeMetrics;
  readonly learning: NodeLearning;
  readonly reviews: ReviewQueue;
  readonly archivist: Archivist;
  readonly proposals: ArchivedProposals;
  readonly freshness: Freshness;
  readonly clockWatch: ClockWatch;
  readonly stopping: Promise<void>;
  readonly isServing: () => boolean;
  readonly isSigning: () => boolean;
  readonly status: () => NodeStatus;
  readonly stats: () => NodeStats;
}

export interface WaitOptions {
  /** How long to wait until the decision is final, in milliseconds, at most 60 000. Default 0. */
  readonly timeout?: number | undefined;
  /** Ends the wait early. */
  readonly signal?: AbortSignal | undefined;
}

export interface BatchOptions {
  readonly expiryMs?: number | undefined;
  /** None, or one for each record. */
  readonly salts?: readonly Uint8Array[] | undefined;
  /** As in {@link RecordOptions}. */
  readonly reconsider?: boolean | undefined;
}

/**
 * `winner`: the proposal that has the key, after `KEY_TAKEN`. `earlier`: the salt and the expiry that make the id, unless the caller has
 * chosen both. They differ from the caller's if the record became an earlier proposal under its key.
 */
export type RecordResult =
  | { readonly taken: true; readonly id: string; readonly earlier?: Made }
  | { readonly taken: false; readonly code: string; readonly message: string; readonly winner?: string };

/**
 * All calls to a node. `caller` says whose share of the node a call uses; the default is the node's own process. Do not change the byte
 * arrays that the methods return.
 */
export class NodeService {
  /** The document that the node runs with. */
  readonly genesis: Genesis;
  /** Resolves when the node begins to stop. The service still answers queries in that turn of the event loop. */
  readonly stopping: Promise<void>;
  readonly metrics: NodeMetrics;
  /** Lists and streams of decisions. */
  readonly finder: DecisionFinder;
  readonly #parts: ServiceParts;
  readonly #maker: RecordMaker;
  readonly #reasons: ReasonFinder;
  readonly #waiting = new WaitingCalls(this);
  readonly #queue = new SubmitQueue((proposals, caller) => this.submitProposals(proposals, caller));

  constructor(parts: ServiceParts) {
    this.genesis = parts.genesis;
    this.stopping = parts.stopping;
    this.metrics = parts.metrics;
    this.#parts = parts;
    const { kernels, archivist, freshness, identity } = parts;
    const name = (): string | undefined => {
      const { members, validator } = parts.status();
      return members[validator ?? -1]?.name;
    };
    this.#reasons = new ReasonFinder({ agent: parts.agent, archive: this.archive, name });
    const requireCurrent = (): void => {
      if (!freshness.isCurrent || !archivist.knowsKeys) throw new PqError('NODE_STARTING', MAY_BE_BEHIND.message);
    };
    const { reader: archive, keys } = archivist;
    const requireNewest = (): void => {
      if (!freshness.knowsNewest || !keys.areComplete) throw new PqError('NODE_STARTING', MAY_BE_BEHIND.message);
    };
    const { saltKey } = identity;
    this.#maker = new RecordMaker({ kernels, service: this, archive, keys, requireCurrent, requireNewest, saltKey });
    this.finder = new DecisionFinder({
      ...{ kernels, archive, keys },
      isPending: (id) => parts.admission.isPending(id),
      requireCheckpoint: () => freshness.requireCheckpoint(),
      outcomeOf: (decision, details) => finalOutcome(parts, decision, details),
    });
    void parts.stopping.then(() => this.#waiting.stop());
  }

  /**
   * Submits a record. Resolves with the id of its proposal once it is on disk: it will be decided, or expire. Throws the codes of
   * {@link RecordMaker.make} and of {@link submitPayload}.
   */
  async submit(record: JsonRecord, options: RecordOptions = {}, caller?: ClientName): Promise<string> {
    return (await this.#submitOne(record, options, caller)).id;
  }

  async #submitOne(
    record: JsonRecord,
    { salt, expiryMs, reconsider }: RecordOptions,
    caller?: ClientName,
  ): Promise<Extract<RecordResult, { taken: true }>> {
    const [result] = await this.submitMany([record], { expiryMs, reconsider, ...(salt && { salts: [salt] }) }, caller);
    if (result!.taken) return result!;
    const { code, message, winner } = result!;
    throw new PqError(code, message, winner === undefined ? {} : { winner });
  }

  /** As {@link submit} for up to 1000 records: one result each, in order. Throws `BATCH_BIG`, `BATCH_SALTS`, and what concerns the node. */
  async submitMany(
    records: readonly JsonRecord[],
    { expiryMs, salts = [], reconsider }: BatchOptions = {},
    caller = LOCAL_CLIENT,
  ): Promise<RecordResult[]> {
    if (records.length > MAX_BATCH) {
      throw new PqError('BATCH_BIG', `Send at most ${MAX_BATCH} records in one call.`, { records: records.length });
    }
    if (salts.length > 0 && salts.length !== records.length) {
      throw new PqError('BATCH_SALTS', 'Send one salt for each record, or none.', { salts: salts.length });
    }
    const { freshness } = this.#parts;
    freshness.requireCheckpoint();
    if (!freshness.isCurrent && records.some((record) => record?.key !== undefined)) await freshness.catchUp();
    const results: (RecordResult | undefined)[] = [];
    const made: { readonly at: number; readonly each: MadeProposal }[] = [];
    const taken = (at: number, id: Uint8Array, proposal: Proposal): RecordResult => {
      const own = { salt: saltIn(proposal), expiryMs: proposal.expiryMs };
      const isAsked = salts[at] !== undefined && equalBytes(salts[at], own.salt) && expiryMs === own.expiryMs;
      return { taken: true, id: toHex(id), ...(!isAsked && { earlier: own }) };
    };
    const overload = this.#parts.admission.overloadCheck(
      caller,
      expiryMs === undefined ? DEFAULT_EXPIRY_MS : expiryMs - Date.now(),
    );
    const refusals = new Map<number, Refusal>();
    for (const [at, record] of records.entries()) {
      try {
        const refusal = overload(record?.kind, () => this.#maker.isNew(record, { expiryMs }));
        if (refusal !== null) {
          refusals.set(refusals.size, refusal);
          results[at] = { taken: false, ...refusal };
          continue;
        }
        const each = this.#maker.make(record, { expiryMs, salt: salts[at], reconsider });
        if (each.decidedId !== undefined) results[at] = taken(at, each.decidedId, each.proposal);
        else made.push({ at, each });
      } catch (error) {
        if (!(error instanceof PqError)) throw error;
        results[at] = refused(error);
      }
    }
    if (refusals.size > 0) this.metrics.submitted(caller, { ids: new Uint8Array(ID_BYTES * refusals.size), refusals });
    const answers =
      made.length === 0
        ? []
        : await this.#queue.submit(
            made.map(({ each }) => encodeProposal(each.proposal)),
            caller,
          );
    this.#maker.dropDecided((id) => this.#parts.admission.isPending(id));
    this.finder.dropDecided();
    for (const [i, { at, each }] of made.entries()) {
      const [answer, { proposal }] = [answers[i]!, each];
      this.#maker.submitted(each, answer.taken ? answer.id : undefined);
      if (answer.taken && proposal.sender.length > 0) this.finder.noteTaken(proposal.sender, answer.id);
      results[at] = answer.taken ? taken(at, answer.id, proposal) : answer;
    }
    return results as RecordResult[];
  }

  /** {@link submit}, then waits for the decision. When the time is over the outcome says PENDING or DECIDED: ask again with {@link get}. */
  async propose(record: JsonRecord, options: RecordOptions & WaitOptions = {}, caller?: ClientName): Promise<Outcome> {
    const { id, earlier } = await this.#submitOne(record, options, caller);
    const bytes = fromHex(id) as ProposalId;
    await this.#waiting.wait(bytes, options.timeout ?? 0, options.signal);
    return this.#outcomeOfRecord(bytes, earlier);
  }

  /** Waits until the taken records of {@link submitMany} are final. Returns an outcome for each of them, at its place. */
  async outcomesOf(results: readonly RecordResult[], options: WaitOptions): Promise<(Outcome | undefined)[]> {
    const leftMs = countdown(options.timeout);
    const ids = results.map((result) => (result.taken ? idOf(result.id) : undefined));
    for (const id of ids) if (id !== undefined) await this.#waiting.wait(id, leftMs(), options.signal);
    return results.map((result, i) => (result.taken ? this.#outcomeOfRecord(ids[i]!, result.earlier) : undefined));
  }

  /** If another node took the same record at the same time and its proposal won the key, the outcome is that of the winner. */
  #outcomeOfRecord(id: ProposalId, earlier: Made | undefined): Outcome {
    const outcome = this.#outcomeOf(id, this.answer(id));
    const winner = outcome.winner === undefined ? undefined : idOf(outcome.winner);
    const same = winner && this.#maker.sameAs(id, winner);
    if (winner === undefined || same === undefined) return { ...outcome, ...earlier };
    return { ...this.#outcomeOf(winner, this.answer(winner)), salt: saltIn(same), expiryMs: same.expiryMs };
  }

  /**
   * The outcome of a proposal, also if another node took it. By kind and key, it is the approved proposal, or else the newest. Throws
   * `PROPOSAL_ID`, `NODE_BUSY` when too many calls wait, and `PROPOSAL_UNKNOWN` when nothing is known of it: that does not mean refused.
   * `checkpoint`: the range of a checkpoint, to which the proofs then lead.
   */
  async get(
    which: string | RecordName,
    { checkpoint, ...options }: WaitOptions & OutcomeDetails & { readonly checkpoint?: string | undefined } = {},
  ): Promise<Outcome> {
    if (checkpoint === undefined) return this.#get(which, options);
    spansOf(checkpoint);
    const outcome = await this.#get(which, { ...options, proof: true, sealed: true });
    if (outcome.proof === undefined) return outcome;
    const proof = await this.#parts.archivist.checkpoints.cover(outcome.proof, outcome.commit!, checkpoint);
    const { review } = outcome;
    if (review?.evidence === undefined) return { ...outcome, proof };
    const evidence = { ...review.evidence, proof: (await this.get(review.ruling!, { checkpoint })).proof! };
    return { ...outcome, proof, review: { ...review, evidence } };
  }

  /** One page of `List`: see {@link DecisionFinder.page}. Throws `NODE_STARTING` while this node catches up. Without a quorum, it only warns. */
  async list(query: DecisionQuery, size: number, token: string): Promise<Page> {
    const { freshness } = this.#parts;
    if (token === '' || freshness.isCatchingUp) await freshness.catchUp();
    if (freshness.isCatchingUp) {
      throw new PqError('NODE_STARTING', 'This node is behind the others: ask another node, or try later.');
    }
    const page = this.finder.page(query, size, token);
    if (freshness.knowsNewest) return page;
    const warning = 'This node is cut off from the others, so the list may lack the newest decisions.';
    return { ...page, warning: page.warning === undefined ? warning : `${warning} ${page.warning}` };
  }

  /** The checkpoint of a range, or of all sealed segments. Throws `CHECKPOINT_…`, `NODE_STARTING` and `NODE_BUSY`. */
  checkpoint(range = ''): Promise<Checkpoint> {
    return this.#parts.archivist.checkpoints.of(range);
  }

  async #get(which: string | RecordName, options: WaitOptions & OutcomeDetails): Promise<Outcome> {
    const { timeout = 0, signal } = options;
    this.#parts.freshness.requireCheckpoint();
    if (timeout > 0 && this.#waiting.isFull) {
      throw new PqError('NODE_BUSY', 'Too many calls wait for decisions here: ask again without waiting.');
    }
    if (typeof which === 'object' && which !== null) return this.#getByKey(which, options);
    const id = idOf(which);
    const final = this.finder.final(id);
    if (final !== undefined) return finalOutcome(this.#parts, final, options);
    await this.#waiting.wait(id, timeout, signal);
    if (!this.#parts.freshness.isCurrent && this.answer(id).state === 'unknown') await this.#parts.freshness.catchUp();
    const answer = this.answer(id);
    if (answer.state === 'unknown') this.#refuseUnknown(toHex(id));
    return this.#outcomeOf(id, answer, options);
  }

  /** Throws `KEY_TAKEN` if the key was approved, and this node no longer has the decision. */
  async #getByKey(name: RecordName, options: WaitOptions & OutcomeDetails): Promise<Outcome> {
    const { freshness } = this.#parts;
    const { kind, key } = name;
    const final = this.finder.final(name);
    if (final !== undefined) return { ...finalOutcome(this.#parts, final, showingKey(options, final)), kind, key };
    const leftMs = countdown(options.timeout);
    if (this.finder.under(name)?.isApproved !== true && !freshness.isCurrent) await freshness.catchUp();
    await this.#waiting.until(() => this.finder.under(name) !== undefined, leftMs(), options.signal);
    const awaited = this.finder.under(name);
    if (awaited !== undefined && this.answer(awaited.id).state !== 'unknown') {
      await this.#waiting.wait(awaited.id, leftMs(), options.signal);
    }
    // Another record may have won the key meanwhile. One that expired outside any commit is no longer found by its key.
    const found = this.finder.under(name) ?? awaited;
    const answer = found && this.answer(found.id);
    if (found?.isApproved !== true || answer?.state === 'unknown') this.archive.requireComplete();
    if (found?.isApproved !== true) {
      if (answer !== undefined && 'index' in answer) freshness.requireNewest();
      else freshness.requireCurrent();
    }
    if (found === undefined || answer === undefined) {
      const message =
        'This node knows of no decision under this kind and key. That is no refusal: check both, and ask the node that took the record.';
      throw new PqError('PROPOSAL_UNKNOWN', message, { ...name });
    }
    if (answer.state === 'unknown') {
      const winner = toHex(found.id);
      const message = `A record was approved under this key, as proposal ${winner}. This node no longer keeps the decision: ask another node.`;
      throw new PqError('KEY_TAKEN', message, { winner });
    }
    return { ...this.#outcomeOf(found.id, answer, showingKey(options, this.archive.byId(found.id))), kind, key };
  }

  /** As {@link submitPayload}, for any number of encoded proposals. Returns one result for each, in order. */
  submitProposals(proposals: readonly Uint8Array[], caller?: ClientName): Promise<SubmitResult[]> {
    return submitList(proposals, (payload) => this.submitPayload(payload, caller));
  }

  /**
   * Takes the proposals of an encoded payload. A taken proposal is in the log: even after a restart, it will be decided or expire. Codes of
   * refusals: see `Admission`, `NODE_NOT_SIGNING` and `CLOCK_SKEW`. Rejects with `NODE_STOPPED` or a code of the store.
   */
  async submitPayload(payload: Uint8Array, caller = LOCAL_CLIENT): Promise<Submitted> {
    const submitted = await this.#admit(payload, caller);
    this.metrics.submitted(caller, submitted);
    const { client } = caller as Partial<Caller>;
    for (let at = 0; client !== undefined && at * ID_BYTES < submitted.ids.length; at++) {
      const id = submitted.ids.subarray(at * ID_BYTES, (at + 1) * ID_BYTES);
      if (!submitted.refusals.has(at)) this.#parts.archivist.noteClient(id, client);
    }
    return submitted;
  }

  async #admit(payload: Uint8Array, caller: ClientName): Promise<Submitted> {
    const { clockWatch, isServing, isSigning, admission } = this.#parts;
    clockWatch.look();
    if (clockWatch.comparison) await clockWatch.comparison;
    if (!isServing()) throw new PqError('NODE_STOPPED', 'This node is stopping: ask another.');
    if (!isSigning()) return refuseAll(payload, NOT_SIGNING);
    if (clockWatch.look()) return refuseAll(payload, CLOCK_SKEW);
    const { ids, refusals } = await admission.submit(payload, caller);
    if (!refusals.values().some(isForExpiry)) return { ids, refusals };
    if (!(await clockWatch.recheck()))
      return checkExpired({ ...this.#parts, archive: this.archive }, payload, { ids, refusals });
    return { ids, refusals: new Map(refusals.entries().map(([i, why]) => [i, isForExpiry(why) ? CLOCK_SKEW : why])) };
  }

  /** See {@link Freshness.requireCheckpoint}. */
  requireCheckpoint(): void {
    this.#parts.freshness.requireCheckpoint();
  }

  /** The state of a proposal, whichever node it was submitted to. */
  answer(id: Uint8Array): DecisionAnswer {
    if (this.#parts.admission.isPending(id)) return { state: 'pending' };
    return this.#parts.decisions.find(id) ?? { state: 'unknown' };
  }

  /** Notifies `follower` of the decision on proposal `id`, and then of its certificate. Notifies at once if they exist already. */
  follow(id: ProposalId, follower: Follower): void {
    if (this.#parts.admission.isPending(id)) this.#parts.decisions.await(id, follower);
    else this.#parts.decisions.follow(id, follower);
  }

  /** The followers of decisions and certificates. */
  get followers(): Pick<Decisions, 'followCertificate' | 'followed' | 'drop'> {
    return this.#parts.decisions;
  }

  /** The encoded certificate that begins with commit `index` (0: the newest); empty when there is none. */
  certificate(index: number): Uint8Array {
    const { certificates } = this.#parts;
    const certificate = certificates.of(index === NEWEST_CERTIFICATE ? certificates.newestIndex : index);
    return certificate === undefined ? new Uint8Array(0) : encodeCertificate(certificate);
  }

  /** The decisions of all commits that this node keeps. */
  get archive(): ArchiveReader {
    return this.#parts.archivist.reader;
  }

  /** The encoded proof of the decision on a proposal; empty while no certified commit holds one. `prefersSeal`: see `proofAt`. */
  proof(id: Uint8Array, prefersSeal = false): Uint8Array {
    const found = this.#parts.archivist.decision(id);
    const proof = found && proofAt(this.#parts, { commit: found.commitIndex, position: found.position }, prefersSeal);
    return proof ?? new Uint8Array(0);
  }

  /**
   * A decided proposal and the votes on it; undefined before the decision. The proposal has `deletedBytes` once its body is deleted. Rejects
   * with `NODE_BUSY` when too many proposals that are no records are read from their blocks.
   */
  async votes(id: Uint8Array): Promise<DecidedVotes | undefined> {
    const decision = this.archive.byId(id);
    const proposal = decision && this.#parts.proposals.of(decision, CLIENTS);
    if (proposal !== 'busy') return decision && { proposal: proposal ?? decision.withoutBody(), votes: decision.votes };
    throw new PqError('NODE_BUSY', 'This node reads too many old blocks: ask again in some seconds.');
  }

  /** Reads the executed state of the application: `/MODULE/PATH`. Throws `APP_QUERY_UNKNOWN`. */
  query(path: string, data: Uint8Array): QueryAnswer {
    return this.#parts.application.query(path, data);
  }

  /** The rule by which each kind of data is decided, from the genesis document. */
  get rules(): DecisionRules {
    return this.#parts.application.rules ?? {};
  }

  /** Null if a model or module of this node can judge the record. Otherwise the reason why not, as a message for the record's author. */
  unjudged(record: JsonRecord): string | null {
    return this.#parts.agent.unjudged(recordData(record));
  }

  /** The kinds that this node's models judge, each with the fields that they read. */
  kinds(): { readonly kind: string; readonly fields: readonly Field[] }[] {
    const byKind = Map.groupBy(this.#parts.agent.models?.() ?? [], ({ kind }) => kind);
    return Array.from(byKind, ([kind, models]) => ({
      kind,
      fields: models.flatMap(({ reader }) => reader?.fields ?? []).filter(({ path }) => path !== WHOLE_RECORD),
    }));
  }

  /** The encoded chain of closing certificates, which proves the committees after that of `epoch`. It has no links if `epoch` is the newest. */
  epochsFrom(epoch: number): Uint8Array {
    return this.#parts.epochs.chainFrom(epoch);
  }

  /** Equivocations in the order in which this node saw them, each with evidence that anybody can check. */
  evidence(): KeptEvidence[] {
    return this.#parts.evidence.all();
  }

  /** Keeps a labelled item on this machine, to learn from. Returns how many shared models can use it. */
  teach(item: TrainingItem): number {
    return this.#parts.learning.teach(item);
  }

  /**
   * Labels a decided proposal: see `NodeLearning.report`. `submission` stands in for a deleted body. Throws `PROPOSAL_ID`, `PROPOSAL_UNKNOWN`
   * and the codes of `labelledOf` too.
   */
  async report(id: string, reject: boolean, publish = false, submission?: ReportedRecord): Promise<Reported> {
    const decided = await this.votes(idOf(id));
    if (decided === undefined) this.#refuseUnknown(id);
    const proposal = labelledOf(this.#parts.kernels, this.rules, decided.proposal, publish, submission);
    return this.#parts.learning.report({ ...decided, proposal }, reject, publish);
  }

  /** This validator's reasons for its vote on a decided record: see {@link ReasonFinder.explain}. Throws `PROPOSAL_ID` too. */
  async explain(id: string): Promise<Reasons> {
    return this.#reasons.explain(idOf(id));
  }

  /** The cases of undecided records. */
  get reviews(): ReviewQueue {
    return this.#parts.reviews;
  }

  /** The outcome of a decision of the archive. */
  archivedOutcome(archived: ArchivedDecision, details: OutcomeDetails): Outcome {
    const {
      decided,
      cursor: { commit },
    } = archived;
    return decidedOutcome(
      this.#parts,
      { decided, commit, isFinal: commit <= this.archive.finalCommit, archived },
      details,
    );
  }

  /** The newest approved records of a kind, to compare a record with. */
  approvedRecords(kind: string): JsonRecord[] {
    return this.#reasons.approvedRecords(kind);
  }

  /** The models that the members train together, as the last executed commit left them. They change with every commit. */
  sharedModels(): readonly SharedModel[] {
    return this.#parts.learning.models;
  }

  /** The encoded proof of a shared model's state after commit `index`; 0: after the newest certified commit. Throws `MODEL_UNKNOWN`. */
  modelProof(name: string, index: number): Uint8Array {
    return this.#parts.learning.modelProof(name, index);
  }

  /** The states that the shared models have had, model by model, newest first. */
  hallucinations(): LearnedState[] {
    return this.#parts.learning.hallucinations();
  }

  /** Calls `listener` with the events of these topics until the returned function is called. */
  subscribe(topics: readonly Topic[], listener: (event: NodeEvent) => void): () => void {
    return this.#parts.hub.subscribe(topics, listener);
  }

  status(): NodeStatus {
    return this.#parts.status();
  }

  /** The short status for programs. */
  networkStatus(): NetworkStatus {
    const { chainId, version, ready, problem, peers, validator, validators, commitIndex, certifiedIndex } =
      this.status();
    const connected = peers.length + (validator === null ? 0 : 1);
    return { chainId, version, ready, problem, connected, validators, commit: commitIndex, certified: certifiedIndex };
  }

  stats(): NodeStats {
    return this.#parts.stats();
  }

  /** The number of calls that wait for a decision. */
  get waitingCalls(): number {
    return this.#waiting.size;
  }

  #outcomeOf(id: Uint8Array, answer: DecisionAnswer, details: OutcomeDetails = {}): Outcome {
    if (!('index' in answer)) {
      const { problem } = this.status();
      return { id: toHex(id), state: 'PENDING', accepted: false, ...(problem && { problem }) };
    }
    const { index: commit, decided } = answer;
    const archived = commit === 0 ? undefined : this.archive.byId(id);
    if (archived === undefined && commit > 0 && details.votes === true) this.archive.requireComplete();
    return decidedOutcome(this.#parts, { decided, commit, isFinal: isFinal(answer), archived }, details);
  }

  /** Throws `NODE_STARTING` or `ARCHIVE_DAMAGED` if there may be a decision that this node cannot find now, or else `PROPOSAL_UNKNOWN`. */
  #refuseUnknown(id: string): never {
    this.archive.byId(fromHex(id));
    this.archive.requireComplete();
    this.#parts.freshness.requireCurrent();
    const message =
      'This node knows of no decision on it. That is no refusal: check the id, and ask the node that took it.';
    throw new PqError('PROPOSAL_UNKNOWN', message, { id });
  }
}

function idOf(id: string): ProposalId {
  if (/^[0-9a-f]{64}$/i.test(id)) return fromHex(id.toLowerCase()) as ProposalId;
  throw new PqError('PROPOSAL_ID', 'An id has 64 hex digits.', { id });
}

/** Details whose proof shows the key of a record. Without the body, only an archive proof does. */
function showingKey(details: OutcomeDetails, archived: ArchivedDecision | undefined): OutcomeDetails {
  return { ...details, sealed: details.sealed || (details.proof === true && archived?.proposal() === undefined) };
}

/** Gives the milliseconds that are left of a call's time. */
function countdown(timeoutMs = 0): () => number {
  const endMs = performance.now() + Math.min(timeoutMs, MAX_WAIT_MS);
  return () => endMs - performance.now();
}

function refused(error: PqError): RecordResult {
  const [{ code, data }, message] = [error, clientMessageOf(error)];
  return { taken: false, code, message, ...(typeof data.winner === 'string' && { winner: data.winner }) };
}

function isForExpiry({ code }: { readonly code: string }): boolean {
  return code === 'PROPOSAL_EXPIRED' || code === 'PROPOSAL_EXPIRY_FAR';
}
