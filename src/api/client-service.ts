/** Serves clients over their sessions: answers their requests, and pushes decisions and events. Each client has limits. */

import { encodeNodeMessage } from '../client/answers.ts';
import { decodeText } from '../client/codec.ts';
import { clientMessageOf } from '../client/file-names.ts';
import {
  type ClientMessage,
  decodeClientMessage,
  ID_BYTES,
  MAX_ANSWER_EVIDENCE,
  MAX_PUSH_DECISIONS,
  MAX_SUBMIT_PROPOSALS,
  type NodeMessage,
  type NodeStatus,
  requestIdOf,
  requireAtMost,
  type Topic,
} from '../client/messages.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { Access, type Caller } from '../node/access/access.ts';
import { readsAll, requireRole } from '../node/access/rules.ts';
import { isLimited, isSameScope } from '../node/access/scope.ts';
import type { Follower } from '../node/notifications/followers.ts';
import type { ClientSession } from '../node/sessions/sessions.ts';
import { DECISION_LEAF_BYTES } from '../protocol/blocks/commit.ts';
import type { DecisionList } from '../protocol/blocks/decisions.ts';
import { countProposals } from '../protocol/blocks/payload.ts';
import type { ProposalId } from '../protocol/types.ts';
import type { ClientName } from '../qzmq/shares.ts';
import type { NodeService } from '../service/service.ts';

/** Submits of one client that are checked and logged at once; one more is refused with `CLIENT_BUSY`. */
const MAX_SUBMITS_IN_FLIGHT = 32;
/** Pending proposals that one client follows; one more is refused with `CLIENT_FOLLOWS_TOO_MANY`. */
const MAX_FOLLOWED_PER_CLIENT = 20_000;

/** The requests whose answers tell a decision. */
const DECISION_QUERIES: readonly ClientMessage['kind'][] = [
  'queryDecision',
  'queryCertificate',
  'queryProof',
  'queryVotes',
];

/** Serves one client: its requests, the proposals that it follows, and its subscription. A client that reads too slowly is disconnected. */
export class ClientService implements Follower {
  readonly #session: ClientSession;
  readonly #service: NodeService;
  readonly #access: Access;
  readonly #unwatch: () => void;
  /** The rights that the client had at its last message. */
  #caller: Caller | undefined;
  #submits = 0;
  #events = 0;
  #unsubscribe: (() => void) | undefined;
  #closed = false;

  constructor(session: ClientSession, service: NodeService, access = new Access()) {
    this.#session = session;
    this.#service = service;
    this.#access = access;
    this.#unwatch = access.onChange(() => {
      const [before, now] = [this.#caller, access.atQzmq(session.name, session.nodeId)];
      if (before === undefined || before.roles.length === 0) return;
      if (before.roles.every((role) => now.roles.includes(role)) && isSameScope(before, now)) return;
      this.sendAway(
        0,
        new PqError('CLIENT_DENIED', 'The rights of this session have changed: connect again, with a valid token.'),
      );
    });
  }

  get name(): ClientName {
    return this.#session.name;
  }

  /** Handles one message. An invalid message is answered with an error code. */
  receive(bytes: Uint8Array): void {
    try {
      this.#handle(decodeClientMessage(bytes));
    } catch (error) {
      if (!isPqError(error)) throw error;
      this.#refuse(requestIdOf(bytes), error);
    }
  }

  /** Sends `reason` to the client and ends the session. `requestId`: that of the message that broke a limit, or 0. */
  sendAway(requestId: number, reason: PqError): void {
    this.#refuse(requestId, reason);
    this.close();
    this.#session.close();
  }

  /** Call it when the session is gone. */
  close(): void {
    this.#closed = true;
    this.#unwatch();
    this.#unsubscribe?.();
    this.#service.proposals.followers.drop(this);
  }

  decided(index: number, { leaves }: DecisionList): void {
    const most = MAX_PUSH_DECISIONS * DECISION_LEAF_BYTES;
    for (let from = 0; from < leaves.length; from += most) {
      this.#send({ kind: 'decided', index, leaves: leaves.subarray(from, from + most) });
    }
  }

  certified(index: number): void {
    this.#send({ kind: 'certified', index });
  }

  #handle(message: ClientMessage): void {
    const { requestId } = message;
    const caller = this.#access.atQzmq(this.#session.name, this.#session.nodeId);
    this.#caller = caller;
    requireRole(caller, message.kind);
    const visibility = isLimited(caller) ? this.#service.visibilityOf(caller) : undefined;
    const sees = (id: Uint8Array): boolean => visibility?.seesId(id) !== false;
    if (DECISION_QUERIES.includes(message.kind)) this.#service.freshness.require('this decision was made');
    switch (message.kind) {
      case 'submit':
        return this.#submit(requestId, message.payload, caller);
      case 'queryDecision':
        if (!sees(message.id)) return this.#send({ kind: 'decision', requestId, answer: { state: 'unknown' } });
        return this.#queryDecision(requestId, message.id as ProposalId);
      case 'queryCertificate':
        return this.#send({
          kind: 'certificate',
          requestId,
          certificate: this.#service.proposals.certificate(message.index),
        });
      case 'queryProof': {
        const proof = sees(message.id) ? this.#service.proposals.proof(message.id) : new Uint8Array(0);
        return this.#send({ kind: 'proof', requestId, proof });
      }
      case 'queryVotes': {
        const counted = (sees(message.id) ? this.#service.archive.byId(message.id)?.votes : undefined) ?? [];
        return this.#send({
          kind: 'votes',
          requestId,
          votes: counted.map(({ validator, verdict }) => ({ validator, verdict })),
        });
      }
      case 'queryChange':
        return this.#send({
          kind: 'change',
          requestId,
          change: this.#service.changes.bodiesOf(decodeText(message.id)),
        });
      case 'queryEpochs':
        return this.#send({ kind: 'epochs', requestId, epochs: this.#service.epochs.chainFrom(message.epoch) });
      case 'queryEvidence': {
        const kept = this.#service.evidence.all().slice(message.from, message.from + MAX_ANSWER_EVIDENCE);
        return this.#send({ kind: 'evidence', requestId, evidence: kept.map(({ bytes }) => bytes) });
      }
      case 'queryStats':
        return this.#send({ kind: 'stats', requestId, stats: this.#service.stats() });
      case 'queryStatus':
        return this.#send({ kind: 'status', requestId, status: statusFor(caller, this.#service.status()) });
      case 'queryHallucinations':
        return this.#send({ kind: 'hallucinations', requestId, states: this.#service.learning.hallucinations() });
      case 'subscribe':
        return this.#subscribe(requestId, message.topics, visibility);
    }
  }

  #submit(requestId: number, payload: Uint8Array, caller: Caller): void {
    if (this.#submits >= MAX_SUBMITS_IN_FLIGHT) {
      throw new PqError('CLIENT_BUSY', `Wait for answers: at most ${MAX_SUBMITS_IN_FLIGHT} submits are taken at once.`);
    }
    const count = countProposals(payload);
    requireAtMost(count, MAX_SUBMIT_PROPOSALS);
    this.#requireRoom(count);
    this.#submits++;
    void this.#service.proposals.submitPayload(payload, caller).then(
      ({ ids, refusals }) => {
        this.#submits--;
        // The answer comes first. Without it, the client does not know the ids of its proposals, and would ignore their decisions.
        this.#send({ kind: 'submitted', requestId, ids, refusals });
        if (this.#closed) return;
        for (let i = 0; i < count; i++) {
          if (refusals.has(i)) continue;
          this.#service.proposals.follow(ids.subarray(i * ID_BYTES, (i + 1) * ID_BYTES) as ProposalId, this);
        }
      },
      (error: unknown) => {
        this.#submits--;
        this.#refuse(
          requestId,
          isPqError(error) ? error : new PqError('NODE_FAILED', 'The node cannot take proposals.'),
        );
      },
    );
  }

  #queryDecision(requestId: number, id: ProposalId): void {
    const answer = this.#service.proposals.answer(id);
    if (answer.state === 'pending') this.#requireRoom(1);
    this.#send({ kind: 'decision', requestId, answer });
    if (answer.state === 'pending') this.#service.proposals.follow(id, this);
    if (answer.state === 'decided') this.#service.proposals.followers.followCertificate(answer.index, this);
  }

  #requireRoom(more: number): void {
    if (this.#service.proposals.followers.followed(this) + more <= MAX_FOLLOWED_PER_CLIENT) return;
    throw new PqError(
      'CLIENT_FOLLOWS_TOO_MANY',
      `Wait for decisions: at most ${MAX_FOLLOWED_PER_CLIENT} proposals are followed for one client.`,
    );
  }

  #subscribe(
    requestId: number,
    topics: readonly Topic[],
    visibility: ReturnType<NodeService['visibilityOf']> | undefined,
  ): void {
    this.#unsubscribe?.();
    this.#send({ kind: 'subscribed', requestId });
    if (topics.length > 0) this.#session.listen();
    this.#unsubscribe = this.#service.events.subscribe(
      topics,
      (event) => {
        this.#events = (this.#events + 1) >>> 0;
        try {
          this.#send({ kind: 'event', requestId: this.#events, event });
        } catch (error) {
          // The event is too long for a message, for example a commit with ten thousand decisions. The next one may fit.
          if (!isPqError(error)) throw error;
          this.#refuse(0, error);
        }
      },
      visibility,
    );
  }

  #refuse(requestId: number, error: PqError): void {
    this.#send({ kind: 'error', requestId, code: error.code, message: clientMessageOf(error) });
  }

  #send(message: NodeMessage): void {
    if (this.#closed) return;
    for (const bytes of encodeNodeMessage(message)) {
      if (this.#session.send(bytes)) continue;
      this.close();
      return this.#session.close();
    }
  }
}

/** Only a reader of all records learns how the models vote. A problem of a model may quote a record, so a scope hides it. */
function statusFor(caller: Caller, whole: NodeStatus): NodeStatus {
  if (readsAll(caller)) return whole;
  const { shadows: _, forests: __, modelDoubts: ___, problems: ____, modelProblems, ...rest } = whole;
  const { recentVotes: _votes, proposedChanges: _changes, ...status } = rest;
  return {
    ...status,
    modelProblems: caller.roles.length > 0 && !isLimited(caller) ? modelProblems : [],
    memberVotes: [],
  };
}
