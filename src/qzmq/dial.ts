/** One outbound connection and its handshakes. The first handshake begins when the connection is up. Failed ones are repeated with back-off. */
import { PqError } from '../common/errors.ts';
import type { Clock } from './clock.ts';
import { HANDSHAKE_TIMEOUT_MS, RETRY_MAX_MS, RETRY_MIN_MS, UNREACHABLE_AFTER_MS } from './constants.ts';
import type { Counters } from './counters.ts';
import { type Established, type LocalParty, membersOnly, otherVersion, signerFailed } from './handshake/handshake.ts';
import { Initiator, type InitiatorTarget } from './handshake/initiator.ts';
import type { Session } from './session/session.ts';
import type { Switchboard } from './switchboard.ts';
import type { ConnectionId, Wire } from './wire/wire.ts';

export interface DialEnvironment {
  readonly wire: Wire;
  readonly clock: Clock;
  readonly counters: Counters;
  readonly local: LocalParty;
  /** Routes the connection's frames here, and drops a session that was never confirmed. */
  readonly switchboard: Pick<Switchboard, 'attach' | 'detach' | 'discard'>;
  /** Makes the session of a finished handshake. Returns undefined if no session with this peer is wanted. */
  open(established: Established, dial: Dial): Session | undefined;
  onFailed(dial: Dial, error: PqError): void;
}

export class Dial {
  readonly endpoint: string;
  readonly target: InitiatorTarget;
  readonly #environment: DialEnvironment;
  #connection: ConnectionId | undefined;
  #connected = false;
  #initiator: Initiator | undefined;
  #startedMs = 0;
  /** When the current connection was dialed. */
  #dialedMs = 0;
  /** The session made last on this connection. */
  #session: Session | undefined;
  /** True if the last handshake has timed out. Its session is kept until the next one, because READY may wait behind other records. */
  #isLate = false;
  #failures = 0;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(environment: DialEnvironment, endpoint: string, target: InitiatorTarget) {
    this.#environment = environment;
    this.endpoint = endpoint;
    this.target = target;
    this.#connect();
  }

  get connection(): ConnectionId | undefined {
    return this.#connection;
  }

  /** True from the first HELLO until READY or time-out. */
  get busy(): boolean {
    return this.#initiator !== undefined || (this.#session !== undefined && !this.#session.confirmed && !this.#isLate);
  }

  onConnected(): void {
    this.#connected = true;
    this.begin();
  }

  onUnreachable(reason: string): void {
    if (this.#environment.clock.monotonicMs() < this.#dialedMs + UNREACHABLE_AFTER_MS) return;
    const message = `cannot reach ${this.endpoint}: ${reason}; check the address, the firewalls, and that the validator runs`;
    this.#environment.onFailed(this, new PqError('QZMQ_UNREACHABLE', message, this.#whom));
  }

  /** The address, and the member's number if it is known whose address this is. */
  get #whom(): Record<string, unknown> {
    const [only, other] = this.target.mode === 'validator' ? this.target.candidates : [];
    return { endpoint: this.endpoint, ...(only && !other && { member: only.member.index }) };
  }

  /** Starts over on a new connection, with a new handshake. */
  onDisconnected(): void {
    this.#abandon();
    this.#hangUp();
    this.#retryAtMs = this.#environment.clock.monotonicMs() + this.#jittered(RETRY_MIN_MS / 4);
  }

  /** Begins a handshake, unless one is under way. An older session on this connection goes on meanwhile. */
  begin(): void {
    if (!this.#connected || this.busy) return;
    const { local, clock } = this.#environment;
    this.#initiator = new Initiator(local, this.target, clock.wallMs());
    this.#startedMs = clock.monotonicMs();
    for (const hello of this.#initiator.hellos) this.#send(hello);
  }

  /** As {@link begin}, to replace a session whose key is old or nearly used up. Does nothing during the back-off after a failure. */
  renew(): void {
    if (this.#environment.clock.monotonicMs() >= this.#retryAtMs) this.begin();
  }

  /** Handles a handshake frame of the peer. */
  async onFrame(frame: Uint8Array): Promise<void> {
    const { counters } = this.#environment;
    const initiator = this.#initiator;
    if (initiator === undefined) return counters.reject('unexpected');
    const step = await initiator.receive(frame).catch((cause: unknown) => this.#onSignerFailed(cause));
    if (step === undefined || this.#initiator !== initiator) return;
    if (step.kind === 'refused') return counters.reject(step.reason);
    if (step.kind === 'otherVersion') {
      counters.reject('other-version');
      return this.#environment.onFailed(this, otherVersion(this.endpoint, step.version));
    }
    if (step.kind === 'membersOnly') return this.#environment.onFailed(this, membersOnly(this.endpoint));
    this.#send(step.frame);
    if (step.kind !== 'authenticated') return;
    this.#abandon();
    this.#isLate = false;
    this.#session = this.#environment.open(step.established, this);
  }

  /** Ends a handshake that takes too long, and tries again. `wanted`: a session is needed here. */
  tick(nowMs: number, wanted: boolean): void {
    if (this.#session?.confirmed === true) this.#failures = 0;
    if (this.busy && nowMs - this.#startedMs > HANDSHAKE_TIMEOUT_MS) return this.#fail(nowMs, wanted);
    if (!wanted || this.busy || nowMs < this.#retryAtMs) return;
    if (this.#connection === undefined) this.#connect();
    else this.begin();
  }

  close(): void {
    this.#abandon();
    this.#hangUp();
  }

  /** Never throws. The address may come from another validator, and a bad one must not end this process. */
  #connect(): void {
    const { wire, clock } = this.#environment;
    this.#dialedMs = clock.monotonicMs();
    try {
      this.#connection = wire.dial(this.endpoint);
    } catch (cause) {
      const message = `cannot dial ${this.endpoint}; check the address`;
      const error = new PqError('QZMQ_CANNOT_DIAL', message, { endpoint: this.endpoint }, cause);
      return this.#backOff(clock.monotonicMs(), error);
    }
    this.#connected = false;
    this.#environment.switchboard.attach(this, this.#connection);
  }

  /**
   * Ends a failed handshake together with its connection, so that the next attempt begins afresh. The connection stays if the handshake was
   * to replace a session that still works.
   */
  #fail(nowMs: number, wanted: boolean): void {
    this.#initiator = undefined;
    this.#isLate = true;
    if (wanted) this.close();
    const message =
      `nobody at ${this.endpoint} answered as a validator of this chain; check the address, ` +
      'that it runs the same genesis and protocol version, and that the clocks agree within two minutes. ' +
      'Or the committee has changed meanwhile: this validator may have left it, or needs the setting epochs';
    this.#backOff(nowMs, new PqError('QZMQ_NO_ANSWER', message, this.#whom));
  }

  #backOff(nowMs: number, error: PqError): void {
    const backOffMs = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** this.#failures++);
    this.#retryAtMs = nowMs + this.#jittered(backOffMs);
    this.#environment.onFailed(this, error);
  }

  /**
   * Reports a failure of the signer, which is the only part of a handshake that can fail by itself. The handshake is repeated after its
   * timeout.
   */
  #onSignerFailed(cause: unknown): undefined {
    this.#environment.onFailed(this, signerFailed(cause));
    return undefined;
  }

  /** Varies a time at random, between 0.5 and 1.5 times as long, so that not all peers dial a restarted node at once. */
  #jittered(ms: number): number {
    return ms * (0.5 + (this.#environment.local.ephemerals.bytes(1)[0] ?? 0) / 256);
  }

  #abandon(): void {
    this.#initiator = undefined;
    if (this.#session?.confirmed === false) {
      this.#session.erase();
      this.#environment.switchboard.discard(this.#session);
    }
    this.#session = undefined;
  }

  #hangUp(): void {
    if (this.#connection === undefined) return;
    this.#environment.wire.hangUp(this.#connection);
    this.#environment.switchboard.detach(this.#connection);
    this.#connection = undefined;
    this.#connected = false;
  }

  #send(frame: Buffer): void {
    if (this.#connection === undefined) return;
    this.#environment.counters.bytesOut += frame.length;
    // A frame that the wire does not take counts as lost: the handshake times out and is repeated.
    this.#environment.wire.send(this.#connection, frame);
  }
}
