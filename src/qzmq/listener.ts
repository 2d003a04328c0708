/**
 * The listening side of the wire. It limits the number of connections, and can close single ones. Otherwise unknown peers that connect and
 * stay silent could take every file descriptor of the process, and its store could open no file.
 */
import { lookup } from 'node:dns/promises';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { free } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { FRAME_BYTES_MAX, LISTEN_BACKLOG, STRANGER_MS, type Standing } from './constants.ts';
import { Crowd } from './crowd.ts';
import { type Endpoint, formatEndpoint, hostOf, parseEndpoint, requireEndpoint } from './endpoint.ts';
import type { ConnectionId, SendResult, WireHandlers } from './wire/wire.ts';
import { GREETING, isFull, pongOf, readyOf, sendMessage, ZmtpReader } from './zmtp.ts';

/** The first message on a connection, one byte: the peer may begin its handshake. */
export const WELCOME = Buffer.from([3]);

interface Caller {
  readonly connection: ConnectionId;
  readonly socket: Socket;
  readonly host: string;
  frameBytesMax: number;
  /** Closes the connection if the peer has no session in time. Undefined: it has one. */
  timer: NodeJS.Timeout | undefined;
}

export interface ListenerOptions {
  /** Address to listen at. Port 0: the system chooses a free port. */
  readonly listen: Endpoint;
  /** Connections held at once. */
  readonly connectionsMax: number;
  /** Connections are numbered from here, so that two listeners never share a number. Default: 1. */
  readonly firstConnection?: number;
}

export class Listener {
  /** host:port. */
  readonly address: string;
  readonly #server: Server;
  readonly #connectionsMax: number;
  readonly #callers = new Map<ConnectionId, Caller>();
  readonly #strangers = new Crowd<Caller>();
  #nextConnection: ConnectionId;

  private constructor(server: Server, address: string, options: ListenerOptions) {
    this.#server = server;
    this.address = address;
    this.#connectionsMax = options.connectionsMax;
    this.#nextConnection = options.firstConnection ?? 1;
  }

  /** Binds. Throws `QZMQ_PORT_IN_USE`, `QZMQ_PORT_FORBIDDEN`, `QZMQ_BAD_ADDRESS`. */
  static async open(options: ListenerOptions): Promise<Listener> {
    const { listen } = options;
    const { host, port } = listen;
    const text = formatEndpoint(listen);
    // Port 0 is not valid in an endpoint, but it is here.
    if (!Number.isInteger(port) || (port !== 0 && parseEndpoint(text) === undefined)) requireEndpoint(text);
    const server = createServer({ noDelay: true, keepAlive: true });
    try {
      const { address } = await lookup(host);
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject);
        server.listen({ host: address, port, backlog: LISTEN_BACKLOG }, resolve);
      });
    } catch (cause) {
      throw bindError(text, cause);
    }
    const bound = server.address() as AddressInfo;
    return new Listener(server, formatEndpoint({ host, port: bound.port }), options);
  }

  start(handlers: WireHandlers): void {
    this.#server.on('connection', (socket: Socket) => this.#accept(socket, handlers));
    // A connection that cannot be accepted is ignored: the peer will try again.
    this.#server.on('error', () => undefined);
  }

  /** The host at the other end; empty when the connection is gone. */
  hostOf(connection: ConnectionId): string {
    return this.#callers.get(connection)?.host ?? '';
  }

  /** See {@link Wire.setStanding}. */
  setStanding(connection: ConnectionId, standing: Standing): void {
    const caller = this.#callers.get(connection);
    if (caller === undefined) return;
    caller.frameBytesMax = FRAME_BYTES_MAX[standing];
    const isKnown = standing !== 'stranger';
    if (isKnown === (caller.timer === undefined)) return;
    if (!isKnown) return this.#watch(caller);
    this.#strangers.delete(caller);
    clearTimeout(caller.timer);
    caller.timer = undefined;
  }

  isFull(connection: ConnectionId): boolean {
    const socket = this.#callers.get(connection)?.socket;
    return socket !== undefined && isFull(socket);
  }

  send(connection: ConnectionId, ...frame: Uint8Array[]): SendResult {
    const socket = this.#callers.get(connection)?.socket;
    return socket === undefined ? 'gone' : sendMessage(socket, frame);
  }

  hangUp(connection: ConnectionId): void {
    const caller = this.#callers.get(connection);
    if (caller !== undefined) this.#end(caller);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const caller of [...this.#callers.values()]) this.#end(caller);
    await closed;
  }

  #accept(socket: Socket, handlers: WireHandlers): void {
    const caller: Caller = {
      connection: this.#nextConnection++,
      socket,
      host: hostOf(socket.remoteAddress ?? ''),
      frameBytesMax: FRAME_BYTES_MAX.stranger,
      timer: undefined,
    };
    const { connection } = caller;
    this.#callers.set(connection, caller);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#end(caller);
      handlers.onDisconnected(connection);
    });
    this.#watch(caller);
    const { first } = this.#strangers;
    if (this.#callers.size > this.#connectionsMax && first !== undefined) this.#end(first);
    if (socket.destroyed) return;
    const reader = new ZmtpReader(['CLIENT', 'DEALER'], {
      onReady: (type) => {
        socket.write(readyOf(type === 'DEALER' ? 'ROUTER' : 'SERVER'));
        this.send(connection, WELCOME);
      },
      onPing: (context) => {
        if (!isFull(socket)) socket.write(pongOf(context));
      },
      onMessage: (message) => {
        handlers.onFrame(connection, message);
        return !socket.destroyed;
      },
    });
    socket.on('data', (chunk: Buffer) => {
      if (!reader.read(chunk, caller.frameBytesMax)) this.#end(caller);
      free(chunk);
    });
    socket.write(GREETING);
  }

  #watch(caller: Caller): void {
    this.#strangers.add(caller);
    caller.timer = setTimeout(() => this.#end(caller), STRANGER_MS);
  }

  /** Closes a connection. Its file descriptor is free when this returns. */
  #end(caller: Caller): void {
    clearTimeout(caller.timer);
    this.#strangers.delete(caller);
    this.#callers.delete(caller.connection);
    caller.socket.destroy();
  }
}

function bindError(endpoint: string, cause: unknown): PqError {
  const { code } = cause as NodeJS.ErrnoException;
  const data = { endpoint };
  if (code === 'EADDRINUSE') {
    const message = `${endpoint} is in use; stop what listens there or choose another port`;
    return new PqError('QZMQ_PORT_IN_USE', message, data, cause);
  }
  if (code === 'EACCES') {
    const message = `not allowed to listen at ${endpoint}; use a port above 1023`;
    return new PqError('QZMQ_PORT_FORBIDDEN', message, data, cause);
  }
  const message = `cannot listen at ${endpoint}: it is no address of this machine`;
  return new PqError('QZMQ_BAD_ADDRESS', message, data, cause);
}
