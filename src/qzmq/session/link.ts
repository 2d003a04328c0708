/**
 * The link to one peer: its sessions, the one that is used for sending, and the messages that wait to be sent.
 *
 * A session ends with its connection. A new handshake takes milliseconds, and frames of two connections can never be mixed.
 */
import type { Clock } from '../clock.ts';
import {
  KEEPALIVE_ANSWER_MS,
  KEEPALIVE_MS,
  LINGER_RESPONDER_MS,
  LINGER_SESSION_MS,
  RENEW_INTERVAL_MS,
  SILENT_SESSION_MS,
} from '../constants.ts';
import type { CommitteeId } from '../handshake/frames.ts';
import type { Established } from '../handshake/handshake.ts';
import type { Item } from './batch.ts';
import { Outbox, type OutboxOwner } from './outbox.ts';
import { INNER } from './records.ts';
import type { Session, SessionOwner } from './session.ts';

export interface LinkHandlers {
  onUp(session: Session): void;
  onDown(): void;
  onItems(items: readonly Item[], session: Session): void;
  /** A session was confirmed, and can be used from now on. */
  onConfirmed?(session: Session): void;
  /** The session's key is old or nearly used up, and this side is the initiator. */
  onRenewDue(session: Session): void;
  /** The session has ended: remove it from the table. */
  onDiscarded(session: Session): void;
}

export class Link implements SessionOwner, OutboxOwner {
  readonly outbox: Outbox;
  readonly #handlers: LinkHandlers;
  readonly #clock: Clock;
  /** Of two sessions begun by different sides, the one in which this side has this role is kept. */
  readonly #survivingRole: Established['role'];
  readonly #sessions = new Set<Session>();
  #current: Session | undefined;
  /** When the peer's last request for a new handshake was granted. */
  #renewedMs = Number.NEGATIVE_INFINITY;

  constructor(
    handlers: LinkHandlers,
    options: { readonly clock: Clock; readonly survivingRole: Established['role']; readonly queueBytesMax: number },
  ) {
    this.#handlers = handlers;
    this.#clock = options.clock;
    this.#survivingRole = options.survivingRole;
    this.outbox = new Outbox(this, options.queueBytesMax);
  }

  get current(): Session | undefined {
    return this.#current;
  }

  get up(): boolean {
    return this.#current !== undefined;
  }

  /** True while a session of this link lives on the connection. */
  uses(connection: number): boolean {
    for (const session of this.#sessions) if (session.connection === connection) return true;
    return false;
  }

  onConfirmed(session: Session): void {
    const previous = this.#current;
    this.#sessions.add(session);
    this.#current = session;
    this.#handlers.onConfirmed?.(session);
    if (previous === undefined) this.#handlers.onUp(session);
    else if (this.#contested(previous, session)) previous.ping();
    else this.#retire(previous, session);
    this.outbox.flush();
  }

  /**
   * True if `previous` should be kept. Its connection may be lost without notice. So the new session is used until a record arrives on the
   * previous one (see {@link onAlive}).
   */
  #contested(previous: Session, next: Session): boolean {
    const { role } = previous.established;
    return role === this.#survivingRole && next.established.role !== role;
  }

  onAlive(session: Session): void {
    const current = this.#current;
    if (current === undefined || session === current || session.retireAtMs !== undefined) return;
    if (!this.#contested(session, current)) return;
    this.#current = session;
    this.#retire(current, session);
  }

  onItems(session: Session, items: readonly Item[]): void {
    this.#handlers.onItems(items, session);
  }

  onRenew(session: Session): void {
    const nowMs = this.#clock.monotonicMs();
    if (session !== this.#current || session.established.role !== 'initiator') return;
    if (nowMs - this.#renewedMs < RENEW_INTERVAL_MS) return;
    this.#renewedMs = nowMs;
    this.#handlers.onRenewDue(session);
  }

  onClosed(session: Session): void {
    this.#drop(session);
  }

  onUnusable(session: Session): void {
    session.sendControl(INNER.CLOSE);
    this.#drop(session);
  }

  /** Tells the peer on every session that this node has another committee now. Call it before sending any message of that committee. */
  announce(committee: CommitteeId): void {
    for (const session of this.#sessions) session.announce(committee);
  }

  /** Sends keepalives, renews sessions, and ends those that were replaced. */
  tick(nowMs: number): void {
    for (const session of [...this.#sessions]) this.#tend(session, nowMs);
  }

  /** Closes every session, and tells the peer. */
  close(): void {
    for (const session of [...this.#sessions]) this.onUnusable(session);
  }

  #tend(session: Session, nowMs: number): void {
    const silentMs = nowMs - session.lastReceivedMs;
    // An initiator that only receives must send PINGs too, or the responder takes it for dead.
    const idleMs = Math.max(silentMs, nowMs - session.lastSentMs);
    if (nowMs >= Math.min(session.expiresMs, session.retireAtMs ?? Infinity)) return this.onUnusable(session);
    if (session.pingedMs !== undefined) {
      if (nowMs - session.pingedMs > KEEPALIVE_ANSWER_MS) this.onUnusable(session);
    } else if (silentMs > SILENT_SESSION_MS) this.onUnusable(session);
    else if (session.established.role === 'initiator' && idleMs > KEEPALIVE_MS) session.ping();
    if (session === this.#current && session.renewDue) this.#renew(session, nowMs);
    session.announceAgain();
  }

  #renew(session: Session, nowMs: number): void {
    if (session.established.role === 'initiator') return this.#handlers.onRenewDue(session);
    if (session.renewAskedMs !== undefined && nowMs - session.renewAskedMs < KEEPALIVE_ANSWER_MS) return;
    session.renewAskedMs = nowMs;
    session.sendControl(INNER.RENEW);
  }

  #retire(session: Session, next: Session): void {
    const awaitsClose = next.connection === session.connection && next.established.role === 'responder';
    session.retireAtMs = this.#clock.monotonicMs() + (awaitsClose ? LINGER_RESPONDER_MS : LINGER_SESSION_MS);
  }

  #drop(session: Session): void {
    session.erase();
    this.#handlers.onDiscarded(session);
    if (!this.#sessions.delete(session) || session !== this.#current) return;
    // Uses the newest remaining session, even one that was to be ended: the other side may have made the same choice.
    this.#current = [...this.#sessions].at(-1);
    if (this.#current !== undefined) {
      this.#current.retireAtMs = undefined;
      this.outbox.flush();
      return;
    }
    this.outbox.clear();
    this.#handlers.onDown();
  }
}
