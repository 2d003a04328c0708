/**
 * A client of a node. It submits proposals and follows each to its certified decision, asks for certificates and statistics, and listens to
 * events. With `reconnect` it opens a new session after a loss, and asks again for everything that it waits for.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { equalBytes } from '../common/bytes.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { decisionLeaf } from '../protocol/blocks/commit.ts';
import { encodePayload } from '../protocol/blocks/payload.ts';
import { NodeMessageReader } from './answers.ts';
import type { NodeEvent, NodeStats } from './events.ts';
import { Followed, idsOf, type OnEnd, type Part, refusalOf, type Watcher } from './followed.ts';
import { type FollowedProposal, PromisedSteps, RefusedError } from './followed-proposal.ts';
import type { LearnedState } from './learning.ts';
import {
  type ChangeBodies,
  type ClientMessage,
  type CountedVote,
  type DecisionAnswer,
  encodeClientMessage,
  ID_BYTES,
  listsOfSubmit,
  MAX_KEPT_EVIDENCE,
  NO_COMMIT,
  type NodeMessage,
  type NodeStatus,
  type Submitted,
  type Topic,
} from './messages.ts';
import { type Asker, ClientRequests } from './requests.ts';

/** A session with a node. `qzmq-link.ts` makes one over QZMQ; tests make others. */
export interface ClientLink {
  /** Returns false if the message was not sent, because the session is gone or its queue is full. */
  send(message: Uint8Array): boolean;
  /** Ends the session; `onClose` is not called for it. */
  close(): Promise<void>;
}

/** A client gives these functions to its {@link ClientLink}. */
export interface LinkHandlers {
  onMessage(message: Uint8Array): void;
  /** Called when the session ends, except after {@link ClientLink.close}. */
  onClose(): void;
}

/** Options of a {@link Client}. */
export interface ClientOptions {
  /** Opens a session; called again after a loss when `reconnect` is on. */
  readonly connect: (handlers: LinkHandlers) => Promise<ClientLink>;
  /** Default false: a lost session rejects everything that waits with `CLIENT_DISCONNECTED`. */
  readonly reconnect?: boolean;
  /** How long to try for a new session. After that, everything that waits rejects with `CLIENT_DISCONNECTED`. Milliseconds; default: for ever. */
  readonly reconnectForMs?: number;
  /** Called with every problem that is not the answer to a call: lost sessions, unreadable messages. */
  readonly onProblem?: (error: PqError) => void;
}

/** The questions that prove a decision. @internal */
export type ProofSource = Pick<Client, 'proof' | 'epochs'>;

/** The checks of a client that does not trust its node. @internal */
export interface DecisionChecks {
  /** The ids of encoded proposals. Throws `SSZ_…` if one cannot be read. */
  idsOf(proposals: readonly Uint8Array[]): Uint8Array[];
  /** For each decision leaf: null if commit `index` is proved to hold it, or else the error. */
  prove(source: ProofSource, index: number, leaves: readonly Uint8Array[]): Promise<(PqError | null)[]>;
}

/** Pause between two attempts to reconnect: it doubles from the first value up to the second. Milliseconds. */
const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 3000;
/** Submits that may wait for an answer at once. A node takes 32 and refuses more, so the others wait here. */
const MAX_SUBMITS_IN_FLIGHT = 16;
/** While this many submits wait for answers, only full messages are sent, because one message costs as much as many proposals. */
const FEW_SUBMITS_IN_FLIGHT = 4;
/** Questions about single proposals that wait for answers at the same time after a reconnect. */
const MAX_QUESTIONS_AT_ONCE = 64;
/** Codes of errors that refuse a whole submit: the node has taken none of its proposals. */
const REFUSED_SUBMITS = new Set([
  ...['CLIENT_BUSY', 'CLIENT_FLOOD', 'CLIENT_FOLLOWS_TOO_MANY', 'CLIENT_FULL', 'CLIENT_REQUESTS'],
  ...['CLIENT_MESSAGE_BIG', 'CLIENT_DENIED', 'NODE_STOPPED'],
]);

/** A session with one node, which {@link connectQzmq} opens. Every question rejects with `CLIENT_DISCONNECTED` when the session is lost. */
export class Client {
  readonly #options: ClientOptions;
  readonly #requests = new ClientRequests();
  readonly #checks: DecisionChecks | undefined;
  readonly #followed: Followed;
  #link: ClientLink | null = null;
  /** Proposals that were not sent on this session yet, oldest first. */
  #unsent: Part[] = [];
  #submitsInFlight = 0;
  #topics: readonly Topic[] = [];
  #onEvent: (event: NodeEvent) => void = () => {};
  #closed = false;
  /** True when no new session will come. */
  #isLost = false;

  private constructor(options: ClientOptions, checks: DecisionChecks | undefined) {
    this.#options = options;
    this.#checks = checks;
    const source: ProofSource = {
      proof: (id) => this.#inAnySession(() => this.proof(id)),
      epochs: (epoch) => this.#inAnySession(() => this.epochs(epoch)),
    };
    this.#followed = new Followed(checks && ((index, leaves) => checks.prove(source, index, leaves)));
  }

  /** Connects once. The first failure is thrown, even with `reconnect`. Without `checks`, which `connectQzmq` gives, the client believes its node. */
  static async connect(options: ClientOptions, checks?: DecisionChecks): Promise<Client> {
    const client = new Client(options, checks);
    await client.#open();
    return client;
  }

  /** Proposals that have no final answer yet. */
  get pending(): number {
    return this.#followed.pending;
  }

  /**
   * Submits proposals (canonical encodings) in as many messages as it takes, and follows each. A refused one rejects with a
   * {@link RefusedError} that has the node's code. Throws `CLIENT_CLOSED`, `CLIENT_PENDING`, and then nothing was submitted.
   */
  submit(proposals: readonly Uint8Array[]): FollowedProposal[] {
    const followed = proposals.map(() => new PromisedSteps());
    this.#submit(proposals, {
      onAcknowledged: (place, acknowledged) => followed[place]!.reach('acknowledged', acknowledged),
      onDecided: (place, decided) => followed[place]!.reach('decided', decided),
      onEnd: (place, end) => followed[place]!.end(end),
    });
    return followed;
  }

  /**
   * As {@link submit}, for programs that submit thousands of proposals a second: it makes no promises. `onEnd` is called once for each
   * proposal, when its decision is certified or when an error has ended it.
   */
  submitAll(proposals: readonly Uint8Array[], onEnd: OnEnd): void {
    this.#submit(proposals, { onEnd });
  }

  #submit(proposals: readonly Uint8Array[], watcher: Watcher): void {
    if (this.#closed) throw new RefusedError('CLIENT_CLOSED', 'The client was closed: open another one.');
    const parts = this.#followed.add(proposals, watcher);
    if (this.#link !== null) for (const part of parts) this.#unsent.push(part);
    // Without a session, the proposals are sent on the next one. If there will be none, they are rejected.
    else if (this.#isLost) {
      const { code, message } = disconnectedError();
      this.#followed.reject(parts, () => new RefusedError(code, message));
    }
    this.#pump();
  }

  /** The state of the node: its committee, its newest commit, and whether proposals can be decided now. */
  async status(): Promise<NodeStatus> {
    return (await this.#ask('status', (requestId) => ({ kind: 'queryStatus', requestId }))).status;
  }

  /** The votes that decided a proposal, as the node tells them; they have no proof. Empty if it knows no decision. @internal */
  async votes(id: Uint8Array): Promise<readonly CountedVote[]> {
    return (await this.#ask('votes', (requestId) => ({ kind: 'queryVotes', requestId, id }))).votes;
  }

  /** The states that the shared models have had, model by model, newest first. */
  async hallucinations(): Promise<readonly LearnedState[]> {
    return (await this.#ask('hallucinations', (requestId) => ({ kind: 'queryHallucinations', requestId }))).states;
  }

  /** The content of a change that the status lists, or that has passed. @internal */
  async change(changeId: string): Promise<ChangeBodies> {
    const id = new TextEncoder().encode(changeId);
    return (await this.#ask('change', (requestId) => ({ kind: 'queryChange', requestId, id }))).change;
  }

  /** The counters of the node since its start. */
  async stats(): Promise<NodeStats> {
    return (await this.#ask('stats', (requestId) => ({ kind: 'queryStats', requestId }))).stats;
  }

  /** The encoded certificate of commit `index` (0: the newest), or null when the node has none. */
  async certificate(index: number): Promise<Uint8Array | null> {
    const answer = await this.#ask('certificate', (requestId) => ({ kind: 'queryCertificate', requestId, index }));
    return answer.certificate.length === 0 ? null : answer.certificate;
  }

  /** The encoded proof of the decision on any proposal, own or not; null while no certified commit holds a decision. */
  async proof(id: Uint8Array): Promise<Uint8Array | null> {
    const answer = await this.#ask('proof', (requestId) => ({ kind: 'queryProof', requestId, id }));
    return answer.proof.length === 0 ? null : answer.proof;
  }

  /** The encoded chain of closing certificates from the committee of `epoch` on, as far as one answer holds. */
  async epochs(epoch: number): Promise<Uint8Array> {
    return (await this.#ask('epochs', (requestId) => ({ kind: 'queryEpochs', requestId, epoch }))).epochs;
  }

  /** Encoded evidence of the equivocations that the node saw. It is unchecked: see `Verifier.verifyEvidence`. */
  async evidence(): Promise<Uint8Array[]> {
    const all: Uint8Array[] = [];
    while (all.length < MAX_KEPT_EVIDENCE) {
      const from = all.length;
      const answer = await this.#ask('evidence', (requestId) => ({ kind: 'queryEvidence', requestId, from }));
      if (answer.evidence.length === 0) break;
      all.push(...answer.evidence);
    }
    return all;
  }

  /** The state of any proposal, own or not, as far as the node knows it. The state `certified` is proved, or the call throws `PROOF_…`. */
  async decision(id: Uint8Array): Promise<DecisionAnswer> {
    const answer = await this.#reportedDecision(id);
    if (this.#checks === undefined || !('index' in answer)) return answer;
    const { state, index, decided } = answer;
    if (!equalBytes(decided.id, id)) throw otherProposal();
    if (state === 'decided' && index !== NO_COMMIT) return answer;
    const [problem] = await this.#checks.prove(this, index, [decisionLeaf(decided, decided.receipt)]);
    if (problem) throw problem;
    return answer;
  }

  /** Repeats a question that a lost session has ended, as long as a new session may come. */
  async #inAnySession<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    for (;;) {
      try {
        return await ask();
      } catch (error) {
        if (!isPqError(error, 'CLIENT_DISCONNECTED') || this.#isLost) throw error;
        await delay(RETRY_MIN_MS);
      }
    }
  }

  async #reportedDecision(id: Uint8Array): Promise<DecisionAnswer> {
    return (await this.#ask('decision', (requestId) => ({ kind: 'queryDecision', requestId, id }))).answer;
  }

  /** Listens to events of these topics from now on, instead of earlier ones. Events have no proofs. The subscription survives reconnects. */
  async subscribe(topics: readonly Topic[], onEvent: (event: NodeEvent) => void): Promise<void> {
    this.#topics = topics;
    this.#onEvent = onEvent;
    await this.#ask('subscribed', (requestId) => ({ kind: 'subscribe', requestId, topics }));
  }

  /** Ends the session. Everything that still waits rejects with `CLIENT_CLOSED`. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#requests.rejectAll(closedError());
    this.#followed.rejectAll(closedError());
    const link = this.#link;
    this.#link = null;
    await link?.close();
  }

  /** Opens a session, which replaces the last one. */
  async #open(): Promise<void> {
    const reader = new NodeMessageReader();
    let link: ClientLink | null = null;
    let isLost = false;
    link = await this.#options.connect({
      onMessage: (bytes) => this.#receive(reader, bytes),
      onClose: () => {
        isLost = true;
        if (link !== null) this.#lost(link);
      },
    });
    if (isLost) throw disconnectedError();
    this.#link = link;
  }

  #receive(reader: NodeMessageReader, bytes: Uint8Array): void {
    let message: NodeMessage | null;
    try {
      message = reader.read(bytes);
    } catch (error) {
      this.#problem(error);
      return;
    }
    if (message !== null) this.#handle(message);
  }

  #handle(message: NodeMessage): void {
    if (message.kind === 'event') this.#onEvent(message.event);
    else if (message.kind === 'certified') this.#followed.certified(message.index);
    else if (message.kind === 'decided') this.#followed.decided(message.index, message.leaves);
    else if (!this.#requests.answer(message) && message.kind === 'error') {
      this.#problem(new PqError(message.code, message.message));
    }
  }

  #lost(link: ClientLink): void {
    if (this.#link !== link) return;
    this.#link = null;
    this.#unsent = [];
    this.#submitsInFlight = 0;
    const error = disconnectedError();
    this.#requests.rejectAll(error);
    this.#problem(error);
    if (this.#options.reconnect === true) void this.#reconnect();
    else this.#giveUp();
  }

  #giveUp(): void {
    this.#isLost = true;
    this.#followed.rejectAll(disconnectedError());
  }

  async #reconnect(): Promise<void> {
    const deadlineMs = performance.now() + (this.#options.reconnectForMs ?? Number.POSITIVE_INFINITY);
    for (let waitMs = RETRY_MIN_MS; !this.#closed; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
      if (performance.now() > deadlineMs) return this.#giveUp();
      await delay(waitMs);
      try {
        await this.#open();
        if (this.#closed) await this.#link?.close();
        else this.#resume();
        return;
      } catch (error) {
        this.#problem(error);
      }
    }
  }

  /** Continues on a new session: subscribes again, repeats unanswered submits, and asks for missing decisions. */
  #resume(): void {
    const report = (error: unknown): void => this.#problem(error);
    if (this.#topics.length > 0) this.subscribe(this.#topics, this.#onEvent).catch(report);
    this.#askAllAgain(this.#followed.unfinished()).catch(report);
    // The same bytes have the same id, so a node that took them before acknowledges them again.
    this.#unsent = this.#followed.unacknowledged();
    this.#pump();
  }

  /** Asks in groups, because the number of questions that may wait is bounded. */
  async #askAllAgain(ids: readonly Uint8Array[]): Promise<void> {
    for (let from = 0; from < ids.length && this.#link !== null; from += MAX_QUESTIONS_AT_ONCE) {
      await Promise.all(ids.slice(from, from + MAX_QUESTIONS_AT_ONCE).map((id) => this.#askAgain(id)));
    }
  }

  async #askAgain(id: Uint8Array): Promise<void> {
    const answer = await this.#reportedDecision(id).catch(asPqError);
    if (answer instanceof PqError) {
      // The next session asks again. After any other error nobody would, and the program would wait for ever.
      if (answer.code !== 'CLIENT_DISCONNECTED') this.#followed.lost(id, answer);
      return;
    }
    if (answer.state === 'decided' || answer.state === 'certified') {
      this.#followed.decided(answer.index, decisionLeaf(answer.decided, answer.decided.receipt));
      if (answer.state === 'certified') this.#followed.certified(answer.index);
    } else if (answer.state === 'unknown') {
      const what = 'The node no longer knows this proposal, but others may: ask another node for its decision.';
      this.#followed.lost(id, new PqError('PROPOSAL_UNKNOWN', what));
    }
  }

  /** Sends unsent proposals in as few messages as hold them, up to the number of submits that may wait. */
  #pump(): void {
    while (this.#link !== null && this.#unsent.length > 0 && this.#submitsInFlight < MAX_SUBMITS_IN_FLIGHT) {
      const count = listsOfSubmit(this.#unsent);
      if (count === this.#unsent.length && this.#submitsInFlight >= FEW_SUBMITS_IN_FLIGHT) return;
      this.#submitParts(this.#unsent.splice(0, count));
    }
  }

  #submitParts(parts: readonly Part[]): void {
    const link = this.#link;
    const payload = encodePayload(parts.flatMap(({ proposals }) => proposals));
    const done = (): void => {
      // A new session has its own count.
      if (this.#link === link) this.#submitsInFlight -= 1;
      // Called later, because the calls would nest if submits fail at once.
      queueMicrotask(() => this.#pump());
    };
    this.#submitsInFlight += 1;
    this.#question((requestId) => ({ kind: 'submit', requestId, payload }), {
      // Handled at once: the next message may be a decision, and only this answer tells which proposal its id belongs to.
      resolve: (message) => {
        if (message.kind === 'submitted') this.#acknowledged(parts, message);
        else this.#submitFailed(parts, unexpected(message.kind, 'submitted'));
        done();
      },
      reject: (error) => {
        this.#submitFailed(parts, error);
        done();
      },
    });
  }

  #acknowledged(parts: readonly Part[], submitted: Submitted): void {
    if (!this.#hasOwnIds(parts, submitted)) return this.#followed.reject(parts, otherProposal);
    this.#followed.acknowledge(parts, submitted);
    const again = parts.filter((part) => part.again).flatMap(idsOf);
    if (again.length > 0) this.#askAllAgain(again).catch((error: unknown) => this.#problem(error));
  }

  /** With the id of another proposal, a node could prove the decision on that one. */
  #hasOwnIds(parts: readonly Part[], { ids, refusals }: Submitted): boolean {
    if (this.#checks === undefined) return true;
    const proposals = parts.flatMap((part) => part.proposals);
    const taken = [...proposals.keys()].filter((i) => !refusals.has(i));
    try {
      const own = this.#checks.idsOf(taken.map((i) => proposals[i]!));
      return taken.every((i, k) => equalBytes(own[k]!, ids.subarray(i * ID_BYTES, (i + 1) * ID_BYTES)));
    } catch (error) {
      // The node claims to have taken bytes that are no proposal.
      if (isPqError(error)) return false;
      throw error;
    }
  }

  #submitFailed(parts: readonly Part[], error: PqError): void {
    // A lost session says nothing about the proposals: with `reconnect` they are submitted again on the next one.
    if (error.code === 'CLIENT_DISCONNECTED' && this.#options.reconnect === true) return;
    const { code, message } = error;
    this.#followed.reject(parts, (part) => (REFUSED_SUBMITS.has(code) ? refusalOf(part, code, message) : error));
  }

  async #ask<Kind extends NodeMessage['kind']>(
    kind: Kind,
    build: (requestId: number) => ClientMessage,
  ): Promise<Extract<NodeMessage, { kind: Kind }>> {
    const { promise, resolve, reject } = Promise.withResolvers<NodeMessage>();
    this.#question(build, { resolve, reject });
    const message = await promise;
    if (message.kind !== kind) throw unexpected(message.kind, kind);
    return message as Extract<NodeMessage, { kind: Kind }>;
  }

  /** Sends a question. `asker` gets the answer or the error, also if the question cannot be sent. */
  #question(build: (requestId: number) => ClientMessage, asker: Asker): void {
    if (this.#closed) return asker.reject(closedError());
    if (this.#link === null) return asker.reject(disconnectedError());
    let requestId = 0;
    try {
      requestId = this.#requests.open(asker);
      if (this.#link.send(encodeClientMessage(build(requestId)))) return;
      throw new PqError('CLIENT_FULL', 'The send queue of this session is full: wait for answers.');
    } catch (error) {
      this.#requests.abandon(requestId);
      asker.reject(asPqError(error));
    }
  }

  #problem(error: unknown): void {
    this.#options.onProblem?.(asPqError(error));
  }
}

function asPqError(error: unknown): PqError {
  return error instanceof PqError ? error : new PqError('CLIENT_FAILED', String(error), {}, error);
}

function unexpected(given: string, due: string): PqError {
  return new PqError('CLIENT_ANSWER', `The node answered with ${given} instead of ${due}.`);
}

function otherProposal(): PqError {
  return new PqError('PROOF_ID', 'The node answered about another proposal than the one asked for.');
}

function closedError(): PqError {
  return new PqError('CLIENT_CLOSED', 'The client was closed.');
}

function disconnectedError(): PqError {
  return new PqError('CLIENT_DISCONNECTED', 'The session with the node is lost: check that the node still runs.');
}
