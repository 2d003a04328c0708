/** One session: the keys of one handshake on one connection. The link chooses which session of a peer is used. */
import { equalBytes } from '../../crypto/bytes.ts';
import type { Clock } from '../clock.ts';
import { KEY_AGE_JITTER, KEY_OVERDUE_MS } from '../constants.ts';
import type { Counters } from '../counters.ts';
import { type CommitteeId, decodeCommitteeId, encodeCommitteeId } from '../handshake/frames.ts';
import type { Established } from '../handshake/handshake.ts';
import { erase } from '../handshake/schedule.ts';
import type { ConnectionId, SendResult, Wire } from '../wire/wire.ts';
import { decodeBatch, type Item, isChannel } from './batch.ts';
import { INNER, type KeyLimits, type OpenedRecord, RecordOpener, RecordSealer } from './records.ts';

export interface SessionEnvironment {
  readonly wire: Wire;
  readonly clock: Clock;
  readonly counters: Counters;
  readonly keyLimits: KeyLimits;
}

/** Callbacks to the owner of a session. */
export interface SessionOwner {
  /** READY was exchanged: both sides know that the other has the keys. */
  onConfirmed(session: Session): void;
  /** Called for every authentic record. */
  onAlive(session: Session): void;
  onItems(session: Session, items: readonly Item[]): void;
  /** The peer's key is old or nearly used up: the initiator should begin a new handshake. */
  onRenew(session: Session): void;
  onClosed(session: Session): void;
}

/** Bytes of the key's limit that are reserved for RENEW, PING and CLOSE. */
const RESERVED_BYTES = 4_096;

export class Session {
  readonly established: Established;
  readonly connection: ConnectionId;
  readonly owner: SessionOwner;
  readonly #wire: Wire;
  readonly #clock: Clock;
  readonly #counters: Counters;
  readonly #sealer: RecordSealer;
  readonly #opener: RecordOpener;
  readonly #renewAtMs: number;
  /** The session is closed at this time, even if no other one has replaced it. */
  readonly expiresMs: number;
  #confirmed = false;
  /** The peer's committee: first the one in the handshake, then the one that it announced last. */
  #peerCommittee: CommitteeId;
  /** This node's committee, if the connection was too full to tell the peer. */
  #unannounced: CommitteeId | undefined;
  lastReceivedMs: number;
  lastSentMs: number;
  /** When an unanswered PING was sent. */
  pingedMs: number | undefined;
  renewAskedMs: number | undefined;
  /** Set if another session has replaced this one. It still receives until this time. */
  retireAtMs: number | undefined;

  constructor(
    established: Established,
    connection: ConnectionId,
    owner: SessionOwner,
    environment: SessionEnvironment,
  ) {
    const { keys, suite, role, peerSid } = established;
    const { keyLimits } = environment;
    const [sendSecret, receiveSecret] =
      role === 'initiator' ? [keys.initiator, keys.responder] : [keys.responder, keys.initiator];
    this.established = established;
    this.#peerCommittee = established.peerCommittee;
    this.connection = connection;
    this.owner = owner;
    this.#wire = environment.wire;
    this.#clock = environment.clock;
    this.#counters = environment.counters;
    this.#sealer = new RecordSealer(sendSecret, suite, peerSid, keyLimits);
    this.#opener = new RecordOpener(receiveSecret, suite, keyLimits);
    // The ciphers hold keys derived from them; nothing needs the secrets again.
    erase(...Object.values(keys));
    const nowMs = this.#clock.monotonicMs();
    this.lastReceivedMs = nowMs;
    this.lastSentMs = nowMs;
    const jitterMs = keyLimits.ageMs * KEY_AGE_JITTER * Math.random();
    this.#renewAtMs = nowMs + keyLimits.ageMs + (role === 'initiator' ? -jitterMs : jitterMs);
    this.expiresMs = nowMs + keyLimits.ageMs + KEY_OVERDUE_MS;
  }

  /** Key of the session table. */
  get name(): string {
    return Buffer.from(this.established.ownSid).toString('latin1');
  }

  get confirmed(): boolean {
    return this.#confirmed;
  }

  get peerCommittee(): CommitteeId {
    return this.#peerCommittee;
  }

  get renewDue(): boolean {
    return this.#sealer.renewDue || this.#clock.monotonicMs() >= this.#renewAtMs;
  }

  /** True while the connection should get no more messages. */
  get isFull(): boolean {
    return this.#wire.isFull(this.connection);
  }

  /** Overwrites the keys. The session neither sends nor receives afterwards. */
  erase(): void {
    this.#sealer.erase();
    this.#opener.erase();
  }

  /** Sends READY, the first record of the responder, which tells the initiator that the handshake succeeded. Data may follow at once. */
  confirm(): void {
    this.sendControl(INNER.READY, this.established.transcript);
    this.#onConfirmed();
  }

  /** The record of a batch or of a lone message, in parts. Undefined when the key is used up. */
  seal(inner: number, body: Uint8Array): Buffer[] | undefined {
    return this.#sealer.admits(body.length + RESERVED_BYTES) ? this.#sealer.seal(inner, body) : undefined;
  }

  transmit(record: readonly Buffer[]): SendResult {
    const bytes = record.reduce((sum, part) => sum + part.length, 0);
    const result = this.#wire.send(this.connection, ...record);
    if (result === 'ok') {
      this.lastSentMs = this.#clock.monotonicMs();
      this.#counters.recordsOut++;
      this.#counters.bytesOut += bytes;
    }
    return result;
  }

  /** Sends a small record, even on a full connection: the caller must limit how often. Returns whether it was sent. */
  sendControl(inner: number, body: Uint8Array = new Uint8Array(0)): boolean {
    if (!this.#sealer.admits(body.length + 1)) return false;
    return this.transmit(this.#sealer.seal(inner, body)) === 'ok';
  }

  /** Tells the peer which committee this node has from now on. */
  announce(committee: CommitteeId): void {
    const isSent = !this.isFull && this.sendControl(INNER.COMMITTEE, encodeCommitteeId(committee));
    this.#unannounced = isSent ? undefined : committee;
  }

  /** Repeats an announcement that the connection did not take. Without it, the peer would refuse all blocks of this node from now on. */
  announceAgain(): void {
    if (this.#unannounced !== undefined) this.announce(this.#unannounced);
  }

  ping(): void {
    this.pingedMs = this.#clock.monotonicMs();
    this.sendControl(INNER.PING);
  }

  receive(frame: Buffer): void {
    const record = this.#opener.open(frame);
    if (record === undefined) return this.#counters.reject('bad-record');
    this.lastReceivedMs = this.#clock.monotonicMs();
    this.pingedMs = undefined;
    if (!this.#confirmed) {
      if (record.seq === 0) return this.#awaitReady(record);
      // Release 0.1.0-b drops READY on a full connection. A later record proves the same, because the keys depend on the transcript.
      this.#onConfirmed();
    }
    this.owner.onAlive(this);
    this.#dispatch(record);
  }

  #awaitReady({ inner, body }: OpenedRecord): void {
    if (inner !== INNER.READY || !equalBytes(body, this.established.transcript)) {
      this.#counters.reject('unexpected');
      return this.owner.onClosed(this);
    }
    this.#onConfirmed();
  }

  #onConfirmed(): void {
    this.#confirmed = true;
    this.#counters.handshakes++;
    this.owner.onConfirmed(this);
  }

  #onCommittee(body: Uint8Array): void {
    const committee = decodeCommitteeId(body);
    if (committee === undefined) return this.#counters.reject('unexpected');
    this.#peerCommittee = committee;
  }

  #dispatch({ inner, body }: OpenedRecord): void {
    const channel = inner - INNER.LONE;
    if (isChannel(channel)) this.owner.onItems(this, [{ channel, bytes: body }]);
    else if (inner === INNER.BATCH) {
      const items = decodeBatch(body);
      if (items === undefined) this.#counters.reject('bad-batch');
      else this.owner.onItems(this, items);
    } else if (inner === INNER.PING) {
      // The records that fill the connection are answer enough.
      if (!this.isFull) this.sendControl(INNER.PONG);
    } else if (inner === INNER.RENEW) this.owner.onRenew(this);
    else if (inner === INNER.CLOSE) this.owner.onClosed(this);
    else if (inner === INNER.COMMITTEE) this.#onCommittee(body);
    else if (inner !== INNER.PONG) this.#counters.reject('unexpected');
  }
}
