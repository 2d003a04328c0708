/**
 * The wire over TCP: dialed sockets, and a {@link Listener}. Both speak ZeroMQ's protocol. A wire that only dials belongs to a client, and
 * dials with libzmq.
 */
import { connectionsAllowed } from '../../common/descriptors.ts';
import { PqError } from '../../common/errors.ts';
import { CONNECTIONS_MAX, CONNECTIONS_SHARE, type Standing } from '../constants.ts';
import { type Endpoint, requireEndpoint } from '../endpoint.ts';
import { Listener } from '../listener.ts';
import { DialedSocket } from './dialed-socket.ts';
import { DualStackSocket } from './dual-stack-socket.ts';

/** Names a connection of one wire; never reused while the wire lives. */
export type ConnectionId = number;

export type SendResult = 'ok' | 'full' | 'gone';

export interface WireHandlers {
  /** The frame is valid only during this call. */
  onFrame(connection: ConnectionId, frame: Buffer): void;
  /** A dialed connection is up, and frames can be sent on it. */
  onConnected(connection: ConnectionId): void;
  /** A connection that was up is lost, and does not come back. */
  onDisconnected(connection: ConnectionId): void;
  /** One attempt to make a dialed connection has failed. The wire tries again. */
  onUnreachable?(connection: ConnectionId, reason: string): void;
}

/** Connections at the address for clients are numbered from here, dialed ones from {@link DIALED_FROM}, and all others from 1. */
const CLIENTS_FROM = 2 ** 51;
const DIALED_FROM = 2 ** 52;

export interface ZmqWireOptions {
  /** Address to listen at. Port 0: the system chooses a free port. Absent: this wire only dials. */
  readonly listen?: Endpoint;
  /** Address for clients alone. They can then not use that of `listen`. Absent: there is one address for all. */
  readonly clientListen?: Endpoint | undefined;
  /** Connections held at once; by default as many as the process's descriptors allow. */
  readonly connectionsMax?: number | undefined;
}

/** Binds. Throws `QZMQ_PORT_IN_USE`, `QZMQ_PORT_FORBIDDEN`, `QZMQ_BAD_ADDRESS`. */
export async function openZmqWire(options: ZmqWireOptions): Promise<Wire> {
  const {
    listen,
    clientListen,
    connectionsMax: all = connectionsAllowed(CONNECTIONS_MAX, CONNECTIONS_SHARE),
  } = options;
  const connectionsMax = clientListen === undefined ? all : Math.floor(all / 2);
  const listener = listen === undefined ? undefined : await Listener.open({ listen, connectionsMax });
  if (clientListen === undefined) return new Wire(connectionsMax, listener);
  try {
    const forClients = { listen: clientListen, connectionsMax, firstConnection: CLIENTS_FROM };
    return new Wire(connectionsMax, listener, await Listener.open(forClients));
  } catch (error) {
    await listener?.close();
    throw error;
  }
}

/** The wire carries frames. It authenticates nothing, so nothing that it delivers can be trusted. */
export class Wire {
  /** Connections that it accepts at the address for clients, and holds at once. */
  readonly connectionsMax: number;
  readonly #listener: Listener | undefined;
  readonly #clientListener: Listener | undefined;
  readonly #dialed = new Map<ConnectionId, DialedSocket | DualStackSocket>();
  #nextDialed = DIALED_FROM;
  #handlers: WireHandlers | undefined;

  constructor(connectionsMax: number, listener?: Listener, clientListener?: Listener) {
    this.connectionsMax = connectionsMax;
    this.#listener = listener;
    this.#clientListener = clientListener;
  }

  /** Address that others can dial; undefined if the wire does not listen. */
  get address(): string | undefined {
    return this.#listener?.address;
  }

  /** Address that clients can dial: the same, or one of their own. */
  get clientAddress(): string | undefined {
    return (this.#clientListener ?? this.#listener)?.address;
  }

  /** Starts to deliver frames. Call it once. */
  start(handlers: WireHandlers): void {
    this.#handlers = handlers;
    this.#listener?.start(handlers);
    this.#clientListener?.start(handlers);
  }

  /** Tries with back-off until the connection is up, or until {@link hangUp}. Throws `QZMQ_BAD_ADDRESS`. */
  dial(address: string): ConnectionId {
    const endpoint = requireEndpoint(address);
    const handlers = this.#handlers;
    if (handlers === undefined) throw new PqError('QZMQ_NOT_STARTED', 'start the wire before dialing');
    const connection = this.#nextDialed++;
    const Socket = this.#listener === undefined ? DualStackSocket : DialedSocket;
    const socket = new Socket(endpoint, {
      onUp: () => handlers.onConnected(connection),
      onFrame: (frame) => handlers.onFrame(connection, frame),
      onUnreachable: (reason) => handlers.onUnreachable?.(connection, reason),
      onDown: () => {
        this.#dialed.delete(connection);
        handlers.onDisconnected(connection);
      },
    });
    this.#dialed.set(connection, socket);
    return connection;
  }

  /** True unless clients have an address of their own, and the connection was accepted at the other one. */
  servesClients(connection: ConnectionId): boolean {
    return this.#clientListener === undefined || connection >= CLIENTS_FROM;
  }

  /**
   * Sets the kind of the peer. It limits the length of the frames that are read. An accepted connection of a stranger has little time, and is
   * closed first when there are too many.
   */
  setStanding(connection: ConnectionId, standing: Standing): void {
    if (connection < DIALED_FROM) this.#listenerOf(connection)?.setStanding(connection, standing);
    else this.#dialed.get(connection)?.setStanding(standing);
  }

  /** The network address at the other end of an accepted connection; empty when it is gone. */
  hostOf(connection: ConnectionId): string {
    return this.#listenerOf(connection)?.hostOf(connection) ?? '';
  }

  hangUp(connection: ConnectionId): void {
    if (connection < DIALED_FROM) return this.#listenerOf(connection)?.hangUp(connection);
    this.#dialed.get(connection)?.close();
    this.#dialed.delete(connection);
  }

  /** True if too much waits on the connection. Only frames whose number is limited may be sent then. */
  isFull(connection: ConnectionId): boolean {
    if (connection < DIALED_FROM) return this.#listenerOf(connection)?.isFull(connection) ?? false;
    return this.#dialed.get(connection)?.isFull ?? false;
  }

  /**
   * Sends one frame, given in parts that need not be joined. Do not use them afterwards. `full`: libzmq has refused it, see {@link isFull}.
   * `gone`: it was not sent, and the connection is lost.
   */
  send(connection: ConnectionId, ...frame: Uint8Array[]): SendResult {
    if (connection < DIALED_FROM) return this.#listenerOf(connection)?.send(connection, ...frame) ?? 'gone';
    return this.#dialed.get(connection)?.send(...frame) ?? 'gone';
  }

  async close(): Promise<void> {
    for (const socket of this.#dialed.values()) socket.close();
    this.#dialed.clear();
    await Promise.all([this.#listener?.close(), this.#clientListener?.close()]);
  }

  #listenerOf(connection: ConnectionId): Listener | undefined {
    return connection < CLIENTS_FROM ? this.#listener : this.#clientListener;
  }
}
