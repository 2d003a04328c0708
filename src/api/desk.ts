/**
 * The API for programs. The desk answers their calls, whatever protocol they use. The other files of this folder serve it on a port. They
 * import the formats of `src/app`, `src/client` and `src/protocol`, and only types of the node.
 */
import { RECEIPT, receiptName } from '../app/application.ts';
import type { SharedModel } from '../app/learning/shared-model.ts';
import { type JsonRecord, readRecord, SALT_BYTES } from '../app/record-format.ts';
import { equalBytes, fromHex, toHex } from '../bytes.ts';
import type { NodeEvent, NodeStats } from '../client/events.ts';
import type { LearnedState } from '../client/learning.ts';
import type { DecidedProposal, DecisionAnswer, NodeStatus, SubmitResult, Topic } from '../client/messages.ts';
import { PqError } from '../errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { Reported } from '../node/learning/private-labels.ts';
import { encodeProposal, identifyProposal } from '../protocol/blocks/proposal.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { CONFIDENCE_MAX, isRecordKind } from '../protocol/constants.ts';
import type { Proposal, ProposalId } from '../protocol/types.ts';
import { MAX_BATCH } from './limits.ts';
import type { Outcome } from './outcome.ts';
import { type Made, type RecordBook, RecordMaker, type RecordOptions } from './record-maker.ts';
import { SubmitQueue } from './submit-queue.ts';
import { type Decider, isFinal, WaitingCalls } from './waiting-calls.ts';

/** The part of a node that the desk needs. `Node` has all of it. */
export interface DeskNode extends Decider, RecordBook {
  /** Resolves when the node begins to stop. */
  readonly stopping: Promise<void>;
  submit(proposals: readonly Uint8Array[]): Promise<SubmitResult[]>;
  proof(id: Uint8Array): Uint8Array;
  epochsFrom(epoch: number): Uint8Array;
  report(id: Uint8Array, reject: boolean, publish: boolean): Promise<Reported>;
  modelProof(name: string, index: number): Uint8Array;
  subscribe(topics: readonly Topic[], listener: (event: NodeEvent) => void): () => void;
  sharedModels(): readonly SharedModel[];
  hallucinations(): LearnedState[];
  status(): NodeStatus;
  stats(): NodeStats;
}

export interface DeskOptions {
  readonly kernels: Kernels;
  /** The salt key of the node's `Identity`. */
  readonly saltKey: Uint8Array;
  /** The document that the node runs with. */
  readonly genesis: Genesis;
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
}

/**
 * `winner`: the proposal that has the key, after `KEY_TAKEN`. `earlier`: the caller has chosen a salt, but the record became an earlier
 * proposal under its key. With these values the caller can check the id.
 */
export type Submitted =
  | { readonly taken: true; readonly id: string; readonly earlier?: Made }
  | { readonly taken: false; readonly code: string; readonly message: string; readonly winner?: string };

export class Desk {
  readonly genesis: Genesis;
  readonly #node: DeskNode;
  readonly #kernels: Kernels;
  readonly #maker: RecordMaker;
  readonly #waiting: WaitingCalls;
  readonly #queue: SubmitQueue;

  constructor(node: DeskNode, { kernels, saltKey, genesis }: DeskOptions) {
    this.genesis = genesis;
    this.#node = node;
    this.#kernels = kernels;
    this.#maker = new RecordMaker(kernels, node, saltKey);
    this.#waiting = new WaitingCalls(node);
    this.#queue = new SubmitQueue((proposals) => node.submit(proposals));
    void node.stopping.then(() => this.stop());
  }

  /** Resolves when the node begins to stop. */
  get stopping(): Promise<void> {
    return this.#node.stopping;
  }

  /**
   * Hands in a record. Resolves with the id of its proposal once it is on disk: it will be decided, or expire. Throws the codes of
   * {@link RecordMaker.make} and of the node's `submit`.
   */
  async submit(record: JsonRecord, options: RecordOptions = {}): Promise<string> {
    return (await this.#submitOne(record, options)).id;
  }

  async #submitOne(
    record: JsonRecord,
    { salt, expiryMs }: RecordOptions,
  ): Promise<Extract<Submitted, { taken: true }>> {
    const [result] = await this.submitMany([record], { expiryMs, ...(salt && { salts: [salt] }) });
    if (result!.taken) return result!;
    const { code, message, winner } = result!;
    throw new PqError(code, message, winner === undefined ? {} : { winner });
  }

  /** As {@link submit} for up to 1000 records: one result each, in order. Throws `BATCH_BIG`, `BATCH_SALTS`, and what concerns the node. */
  async submitMany(records: readonly JsonRecord[], { expiryMs, salts = [] }: BatchOptions = {}): Promise<Submitted[]> {
    if (records.length > MAX_BATCH) {
      throw new PqError('BATCH_BIG', `Send at most ${MAX_BATCH} records in one call.`, { records: records.length });
    }
    if (salts.length > 0 && salts.length !== records.length) {
      throw new PqError('BATCH_SALTS', 'Send one salt for each record, or none.', { salts: salts.length });
    }
    const results: (Submitted | undefined)[] = [];
    const made: { readonly at: number; readonly proposal: Proposal }[] = [];
    const taken = (at: number, id: Uint8Array, proposal: Proposal): Submitted => {
      const own = { salt: proposal.body.slice(0, SALT_BYTES), expiryMs: proposal.expiryMs };
      const isAsked =
        salts[at] === undefined || (equalBytes(salts[at], own.salt) && (expiryMs ?? own.expiryMs) === own.expiryMs);
      return { taken: true, id: toHex(id), ...(!isAsked && { earlier: own }) };
    };
    for (const [at, record] of records.entries()) {
      try {
        const proposal = await this.#maker.make(record, { expiryMs, salt: salts[at] });
        // The record became an earlier proposal that is past its expiry. The maker has found it, so the node need not look it up again.
        const isFound = proposal.expiryMs !== expiryMs && proposal.expiryMs <= Date.now();
        const id = isFound ? identifyProposal(this.#kernels, encodeProposal(proposal)).id : undefined;
        if (id !== undefined && isFinal(this.#node.answer(id))) results[at] = taken(at, id, proposal);
        else made.push({ at, proposal });
      } catch (error) {
        if (!(error instanceof PqError)) throw error;
        results[at] = refused(error);
      }
    }
    const answers =
      made.length === 0 ? [] : await this.#queue.submit(made.map(({ proposal }) => encodeProposal(proposal)));
    for (const [i, { at, proposal }] of made.entries()) {
      const answer = answers[i]!;
      if (!answer.taken) this.#maker.forget(proposal);
      results[at] = answer.taken ? taken(at, answer.id, proposal) : answer;
    }
    return results as Submitted[];
  }

  /** {@link submit}, then waits for the decision. When the time is over the outcome says PENDING or DECIDED: ask again with {@link get}. */
  async propose(record: JsonRecord, options: RecordOptions & WaitOptions = {}): Promise<Outcome> {
    const { id, earlier } = await this.#submitOne(record, options);
    const bytes = fromHex(id) as ProposalId;
    await this.#waiting.wait(bytes, options.timeout ?? 0, options.signal);
    return { ...(await this.#outcomeOf(id, this.#node.answer(bytes))), ...earlier };
  }

  /**
   * The outcome of a proposal, also if another node took it. `votes` adds the votes and the record, `proof` the proof. Throws `PROPOSAL_ID`,
   * `NODE_BUSY` when too many calls wait, and `PROPOSAL_UNKNOWN` when nothing is known of it: that does not mean refused.
   */
  async get(
    id: string,
    options: WaitOptions & { readonly votes?: boolean; readonly proof?: boolean } = {},
  ): Promise<Outcome> {
    const bytes = idOf(id);
    const { timeout = 0, signal, votes = false, proof = false } = options;
    if (timeout > 0 && this.#waiting.isFull) {
      throw new PqError('NODE_BUSY', 'Too many calls wait for decisions here: ask again without waiting.');
    }
    await this.#waiting.wait(bytes, timeout, signal);
    const answer = this.#node.answer(bytes);
    if (answer.state === 'unknown') {
      const message = `This node did not take it, and knows of no decision on it: ask the node that took it, or propose the record again.`;
      throw new PqError('PROPOSAL_UNKNOWN', message, { id });
    }
    const proved = proof && answer.state === 'certified' ? this.#node.proof(bytes) : undefined;
    return {
      ...(await this.#outcomeOf(id, answer)),
      ...(votes && (await this.#details(bytes))),
      ...(proved && proved.length > 0 && { proof: proved }),
    };
  }

  /** Labels a decided proposal: see `NodeLearning.report`. Throws `PROPOSAL_ID` too. */
  async report(id: string, reject: boolean, publish = false): Promise<Reported> {
    return this.#node.report(idOf(id), reject, publish);
  }

  /** The encoded proof of a shared model, as the node gives it. Throws `MODEL_UNKNOWN`. */
  modelProof(name: string, index: number): Uint8Array {
    return this.#node.modelProof(name, index);
  }

  /** Calls `listener` with the events of these topics until the returned function is called. */
  subscribe(topics: readonly Topic[], listener: (event: NodeEvent) => void): () => void {
    return this.#node.subscribe(topics, listener);
  }

  /** Kinds of data that are decided by pooled score, in the order of genesis. */
  get pooledKinds(): readonly string[] {
    const { rules } = this.#node;
    return Object.keys(rules).filter((kind) => rules[kind] === 'pooled');
  }

  /** The encoded chain of closing certificates from the committee of `epoch` on, for `Verifier.follow`. */
  epochsFrom(epoch: number): Uint8Array {
    return this.#node.epochsFrom(epoch);
  }

  /** The models that the members train together. They change with every commit. */
  sharedModels(): readonly SharedModel[] {
    return this.#node.sharedModels();
  }

  /** How the shared models have evolved, as the node has seen it. */
  hallucinations(): LearnedState[] {
    return this.#node.hallucinations();
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  stats(): NodeStats & { readonly waitingCalls: number } {
    return { ...this.#node.stats(), waitingCalls: this.#waiting.size };
  }

  /** Answers every waiting call with the current outcome. The desk does this itself when the node stops. */
  stop(): void {
    this.#waiting.stop();
  }

  async #outcomeOf(id: string, answer: DecisionAnswer): Promise<Outcome> {
    if (!('index' in answer)) {
      const { problem } = this.#node.status();
      return { id, state: 'PENDING', accepted: false, ...(problem && { problem }) };
    }
    const { index, decided } = answer;
    const { decision, reason, confidence, receipt } = decided;
    const certain = isFinal(answer);
    const winner = await this.#winnerOver(decided);
    return {
      id,
      state: certain ? 'FINAL' : 'DECIDED',
      accepted: certain && decision === 'APPROVED' && receipt === RECEIPT.OK,
      decision,
      reason,
      confidence: confidence / CONFIDENCE_MAX,
      commit: index,
      ...(decision === 'APPROVED' && { execution: receiptName(receipt) }),
      ...(winner && { winner: toHex(winner) }),
    };
  }

  async #winnerOver({ id, decision, receipt }: DecidedProposal): Promise<Uint8Array | undefined> {
    if (decision !== 'CONFLICT' && receipt !== RECEIPT.KEY_EXISTS) return undefined;
    const proposal = (await this.#node.votes(id))?.proposal.proposal;
    return proposal && isRecordKind(proposal.kind) ? this.#maker.winner(proposal.sender) : undefined;
  }

  async #details(id: ProposalId): Promise<Partial<Outcome>> {
    const decided = await this.#node.votes(id);
    if (decided === undefined) return {};
    const { votes, proposal } = decided;
    const record = readRecord(this.#kernels, proposal.proposal);
    if (record === null) return { votes };
    const { body, expiryMs } = proposal.proposal;
    return { votes, record, salt: body.slice(0, SALT_BYTES), expiryMs };
  }
}

function idOf(id: string): ProposalId {
  if (/^[0-9a-f]{64}$/.test(id)) return fromHex(id) as ProposalId;
  throw new PqError('PROPOSAL_ID', 'An id has 64 hex digits, in lower case.', { id });
}

function refused({ code, message, data }: PqError): Submitted {
  return { taken: false, code, message, ...(typeof data.winner === 'string' && { winner: data.winner }) };
}
