/** Routes frames: records to their session, handshake frames to the responder or to the dial of the connection. */
import type { PqError } from '../common/errors.ts';
import { FRAME_BURST_PER_CONNECTION, FRAME_RATE_PER_CONNECTION_HZ } from './constants.ts';
import type { Dial } from './dial.ts';
import { FRAME, frameType } from './handshake/frames.ts';
import { type Established, otherVersion, signerFailed } from './handshake/handshake.ts';
import type { Responder, ResponderStep } from './handshake/responder.ts';
import { isRecord, recordSid } from './session/records.ts';
import { Session, type SessionEnvironment, type SessionOwner } from './session/session.ts';
import { TokenBucket } from './token-bucket.ts';
import type { ConnectionId, WireHandlers } from './wire/wire.ts';

export interface SwitchboardOptions extends SessionEnvironment {
  /** Answers handshakes of peers that dial this node. Absent if nobody may dial it. */
  readonly responder?: Responder;
  /** Returns the owner of the session with a peer that dialed this node; undefined if there is no place for it. */
  readonly accept?: (established: Established, connection: ConnectionId) => SessionOwner | undefined;
  /** The responder's signer failed, or a caller speaks another version. */
  readonly onFailed?: (error: PqError) => void;
}

export class Switchboard implements WireHandlers {
  readonly #options: SwitchboardOptions;
  readonly #sessions = new Map<string, Session>();
  readonly #dials = new Map<ConnectionId, Dial>();
  /** Limits for accepted connections that are not authenticated yet. */
  readonly #budgets = new Map<ConnectionId, TokenBucket>();

  constructor(options: SwitchboardOptions) {
    this.#options = options;
  }

  attach(dial: Dial, connection: ConnectionId): void {
    this.#dials.set(connection, dial);
  }

  detach(connection: ConnectionId): void {
    this.#dials.delete(connection);
    this.#closeSessions(connection);
  }

  /** Makes a session and puts it into the table, so that its records reach it. */
  open(established: Established, connection: ConnectionId, owner: SessionOwner): Session {
    this.#options.wire.setStanding(connection, established.peer.kind);
    const session = new Session(established, connection, owner, this.#options);
    this.#sessions.set(session.name, session);
    return session;
  }

  discard(session: Session): void {
    if (this.#sessions.get(session.name) !== session) return;
    this.#sessions.delete(session.name);
    const { connection } = session;
    if (![...this.#sessions.values()].some((other) => other.connection === connection)) {
      this.#options.wire.setStanding(connection, 'stranger');
    }
  }

  onConnected(connection: ConnectionId): void {
    this.#dials.get(connection)?.onConnected();
  }

  onUnreachable(connection: ConnectionId, reason: string): void {
    this.#dials.get(connection)?.onUnreachable(reason);
  }

  onDisconnected(connection: ConnectionId): void {
    this.#budgets.delete(connection);
    this.#closeSessions(connection);
    this.#dials.get(connection)?.onDisconnected();
  }

  onFrame(connection: ConnectionId, frame: Buffer): void {
    const { counters } = this.#options;
    counters.bytesIn += frame.length;
    if (isRecord(frame)) {
      const session = this.#sessions.get(recordSid(frame));
      if (session !== undefined && session.connection === connection) return session.receive(frame);
    }
    const dial = this.#dials.get(connection);
    if (dial === undefined && !this.#affords(connection)) return;
    const type = frameType(frame);
    if (type === undefined) counters.reject(isRecord(frame) ? 'unknown-session' : 'not-a-frame');
    // A handshake goes on reading its frame after this call.
    else if (dial !== undefined) void dial.onFrame(Buffer.from(frame));
    else this.#onStranger(Buffer.from(frame), type, connection);
  }

  /** Charges an unauthenticated frame to its connection, and ends one that sends too many. */
  #affords(connection: ConnectionId): boolean {
    const { clock, counters, wire } = this.#options;
    const budget =
      this.#budgets.get(connection) ?? new TokenBucket(FRAME_RATE_PER_CONNECTION_HZ, FRAME_BURST_PER_CONNECTION);
    this.#budgets.set(connection, budget);
    if (budget.tryTake(clock.monotonicMs())) return true;
    counters.reject('flood');
    wire.hangUp(connection);
    return false;
  }

  #onStranger(frame: Uint8Array, type: number, connection: ConnectionId): void {
    const { responder, clock, counters } = this.#options;
    const nowMs = clock.wallMs();
    if (responder === undefined) counters.reject('unexpected');
    else if (type === FRAME.HELLO) this.#answer(responder.onHello(frame, connection, nowMs), connection);
    else if (type === FRAME.INIT) void this.#answerLater(responder.onInit(frame, connection, nowMs), connection);
    else if (type === FRAME.AUTH) void this.#answerLater(responder.onAuth(frame, connection, nowMs), connection);
    else counters.reject('unexpected');
  }

  async #answerLater(step: Promise<ResponderStep>, connection: ConnectionId): Promise<void> {
    try {
      this.#answer(await step, connection);
    } catch (cause) {
      this.#options.onFailed?.(signerFailed(cause));
    }
  }

  #answer(step: ResponderStep, connection: ConnectionId): void {
    const { wire, counters } = this.#options;
    if (step.kind === 'accepted') return this.#welcome(step.established, connection);
    if (step.kind === 'refused') counters.reject(step.reason);
    if (step.kind === 'otherVersion') {
      counters.reject('other-version');
      this.#options.onFailed?.(otherVersion('a node or client that dials this one', step.version));
    }
    const frame = step.kind === 'refused' ? step.notice : step.frame;
    if (frame === undefined) return;
    counters.bytesOut += frame.length;
    // A reply that the wire does not take counts as lost: the peer's handshake times out and is repeated.
    wire.send(connection, frame);
  }

  /** Opens the session of an accepted peer, unless the connection was lost while its signatures were checked. */
  #welcome(established: Established, connection: ConnectionId): void {
    if (!this.#budgets.has(connection)) return;
    const { accept, counters } = this.#options;
    const owner = accept?.(established, connection);
    if (owner === undefined) return counters.reject('too-many');
    this.open(established, connection, owner).confirm();
  }

  #closeSessions(connection: ConnectionId): void {
    for (const session of [...this.#sessions.values()]) {
      if (session.connection === connection) {
        this.discard(session);
        session.owner.onClosed(session);
      }
    }
  }
}
