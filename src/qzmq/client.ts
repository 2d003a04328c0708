/** The transport of a client: one session with one validator. Reconnecting is left to the caller. */

import { PqError } from '../common/errors.ts';
import type { Identity } from '../crypto/identity.ts';
import { type Clock, systemClock } from './clock.ts';
import {
  CARRIED_VERSION,
  CLIENT_QUEUE_BYTES_MAX,
  HANDSHAKE_TIMEOUT_MS,
  MESSAGE_BYTES_MAX,
  TICK_MS,
} from './constants.ts';
import { Counters, type TransportStats } from './counters.ts';
import { Dial } from './dial.ts';
import { requireEndpoint } from './endpoint.ts';
import { localParty, type Member } from './handshake/handshake.ts';
import { CHANNEL, checkSize, type Item } from './session/batch.ts';
import { Link } from './session/link.ts';
import { ownBytes } from './session/received.ts';
import { KEY_LIMITS } from './session/records.ts';
import { Switchboard } from './switchboard.ts';
import { openZmqWire, type SendResult, type Wire } from './wire/wire.ts';

export interface ClientOptions {
  /** host:port. */
  readonly endpoint: string;
  /** 32 bytes. */
  readonly chainId: Uint8Array;
  /** The validators that the client trusts. The node that answers must prove to be one of them. */
  readonly members: readonly Member[];
  /** Committee index of the only member to accept. Absent: any member. */
  readonly responder?: number;
  /** Identity that the client proves to the validator. Absent: the client stays anonymous. */
  readonly identity?: Identity;
  onMessage(bytes: Uint8Array): void;
  /** Called when the session ends, except after {@link ClientSession.close}. */
  onClose(): void;
  readonly clock?: Clock;
  /** Milliseconds until the session must be established. Default: 5000. */
  readonly timeoutMs?: number;
}

/** Opens a session. Throws `QZMQ_BAD_ADDRESS`, `QZMQ_UNKNOWN_PEER`, `QZMQ_NO_ANSWER`, `QZMQ_OTHER_VERSION`, `QZMQ_MEMBERS_ONLY`. */
export async function connectClient(options: ClientOptions): Promise<ClientSession> {
  requireEndpoint(options.endpoint);
  const responders =
    options.responder === undefined
      ? options.members
      : options.members.filter(({ index }) => index === options.responder);
  if (responders.length === 0) {
    throw new PqError('QZMQ_UNKNOWN_PEER', 'no such member in the committee; use an index of the genesis', {
      responder: options.responder,
    });
  }
  const client = new ClientSession(options, responders, await openZmqWire({}));
  try {
    await client.opened;
  } catch (error) {
    await client.close();
    throw error;
  }
  return client;
}

export class ClientSession {
  readonly opened: Promise<void>;
  readonly #options: ClientOptions;
  readonly #wire: Wire;
  readonly #clock: Clock;
  readonly #counters = new Counters();
  readonly #link: Link;
  readonly #dial: Dial;
  readonly #timer: NodeJS.Timeout;
  #responder = -1;
  #closed = false;

  constructor(options: ClientOptions, responders: readonly Member[], wire: Wire) {
    this.#options = options;
    this.#wire = wire;
    this.#clock = options.clock ?? systemClock;
    const environment = { wire, clock: this.#clock, counters: this.#counters, keyLimits: KEY_LIMITS };
    const switchboard = new Switchboard(environment);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.opened = promise;
    this.#link = new Link(
      {
        onUp: () => resolve(),
        onDown: () => this.#onDown(),
        onItems: (items) => this.#onItems(items),
        onRenewDue: () => this.#dial.renew(),
        onDiscarded: (session) => switchboard.discard(session),
      },
      { clock: this.#clock, survivingRole: 'initiator', queueBytesMax: CLIENT_QUEUE_BYTES_MAX },
    );
    wire.start(switchboard);
    this.#dial = new Dial(
      {
        ...environment,
        local: localParty(options),
        switchboard,
        open: (established, dial) => {
          const { peer } = established;
          if (peer.kind !== 'member' || dial.connection === undefined) return undefined;
          this.#responder = peer.index;
          return switchboard.open(established, dial.connection, this.#link);
        },
        // Failed attempts are repeated until the deadline. An attempt that would fail every time is reported at once.
        onFailed: (_, error) => {
          if (error.code === 'QZMQ_OTHER_VERSION' || error.code === 'QZMQ_MEMBERS_ONLY') reject(error);
        },
      },
      options.endpoint,
      { mode: 'client', responders },
    );
    const deadlineMs = this.#clock.monotonicMs() + (options.timeoutMs ?? HANDSHAKE_TIMEOUT_MS);
    this.#timer = setInterval(() => this.#tick(deadlineMs, reject), TICK_MS);
  }

  /** Committee index of the validator at the other end. */
  get responder(): number {
    return this.#responder;
  }

  /** As `Transport.send`. Throws `QZMQ_MESSAGE_SIZE`. */
  send(bytes: Uint8Array): SendResult {
    checkSize(bytes, MESSAGE_BYTES_MAX);
    return this.#link.up ? this.#link.outbox.push({ channel: CHANNEL.CLIENT, bytes }) : 'gone';
  }

  stats(): TransportStats {
    return this.#counters.snapshot();
  }

  /** Ends the session. Queued messages are dropped. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#link.close();
    await this.#shut();
  }

  async #shut(): Promise<void> {
    clearInterval(this.#timer);
    this.#dial.close();
    await this.#wire.close();
  }

  #onDown(): void {
    if (this.#closed) return;
    this.#closed = true;
    void this.#shut();
    this.#options.onClose();
  }

  #onItems(items: readonly Item[]): void {
    for (const { channel, bytes } of items) {
      if (this.#closed) return;
      if (channel === CHANNEL.CLIENT) this.#options.onMessage(ownBytes(bytes, items.length));
      else this.#counters.reject('unexpected');
    }
  }

  #tick(deadlineMs: number, reject: (error: PqError) => void): void {
    const nowMs = this.#clock.monotonicMs();
    this.#link.tick(nowMs);
    // The session may have just timed out. Then the wire is closed, and cannot dial any more.
    if (this.#closed) return;
    this.#dial.tick(nowMs, !this.#link.up);
    if (this.#link.up || nowMs < deadlineMs) return;
    const { endpoint } = this.#options;
    const message =
      `no validator of this chain answered at ${endpoint}; check the address and the genesis file, ` +
      `and that the node speaks protocol version ${CARRIED_VERSION} too`;
    reject(new PqError('QZMQ_NO_ANSWER', message, { endpoint }));
  }
}
