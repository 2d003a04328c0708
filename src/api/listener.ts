import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import {
  CONNECTIONS_SHARE,
  IDLE_TIMEOUT_MS,
  MAX_CONNECTIONS,
  MAX_STREAMS,
  PROBE_AFTER_MS,
  REQUEST_TIMEOUT_MS,
  REUSE_SECONDS,
  STOP_GRACE_MS,
} from '../client/limits.ts';
import { connectionsAllowed } from '../common/descriptors.ts';
import type { Tls } from './tls.ts';

/** Called for both versions of HTTP: the requests and responses of HTTP/2 have the interface of those of HTTP/1.1. */
export type Handler = (request: IncomingMessage, response: ServerResponse) => void;

export interface ListenOptions {
  readonly tls?: Tls | undefined;
  readonly requestTimeoutMs?: number;
  readonly idleTimeoutMs?: number;
}

export interface Listener {
  readonly port: number;
  /** Takes no more connections, lets running answers end, then cuts the rest off. */
  close(): Promise<void>;
}

/** The first bytes from every HTTP/2 client (RFC 9113, section 3.4). */
const HTTP2_START = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** HTTP/1.1 and HTTP/2, which gRPC speaks, on one port. Rejects with the error of the system, such as EADDRINUSE. */
export async function listen(
  host: string,
  port: number,
  handler: Handler,
  { tls, requestTimeoutMs = REQUEST_TIMEOUT_MS, idleTimeoutMs = IDLE_TIMEOUT_MS }: ListenOptions = {},
): Promise<Listener> {
  const http2 = createHttp2Server({ settings: { maxConcurrentStreams: MAX_STREAMS } }, (request, response) => {
    // HTTP/1.1 has such a limit in the server. A GET request has no event `end`, because nobody reads its body.
    const timer = setTimeout(
      () => request.stream.state.remoteClose !== 1 && request.stream.destroy(),
      requestTimeoutMs,
    );
    request.once('end', () => clearTimeout(timer)).once('close', () => clearTimeout(timer));
    handler(request as unknown as IncomingMessage, response as unknown as ServerResponse);
  });
  const sessions = new Set<ServerHttp2Session>();
  http2.on('session', (session) => {
    sessions.add(session);
    closeWhenIdle(session, idleTimeoutMs);
    session.once('close', () => sessions.delete(session)).on('error', () => session.destroy());
  });

  const timeouts = {
    requestTimeout: requestTimeoutMs,
    headersTimeout: requestTimeoutMs,
    // A proxy reuses a connection for about 60 s. If this side closed it first, a request could be lost.
    keepAliveTimeout: idleTimeoutMs,
    connectionsCheckingInterval: Math.ceil(requestTimeoutMs / 4),
  };
  const http1 = createServer(timeouts, (request, response) => {
    // With this listener, Node.js leaves the connection of a silent stream open. It still ends if the client has stopped reading.
    response.on('timeout', () => response.writableLength > 0 && response.destroy());
    response.setHeader('keep-alive', `timeout=${REUSE_SECONDS}`);
    handler(request, response);
  });
  http1.timeout = idleTimeoutMs;
  http1.maxConnections = connectionsAllowed(MAX_CONNECTIONS, CONNECTIONS_SHARE);
  // This server listens, because otherwise it would not check its timeouts. It gets its sockets from `serve`.
  const [serveHttp1] = http1.listeners('connection') as [(socket: Socket) => void];
  http1.removeAllListeners('connection');
  const serve = (socket: Socket, isHttp2: boolean): void =>
    void (isHttp2 ? http2.emit('connection', socket) : serveHttp1.call(http1, socket));
  tls?.onSecure((socket) => serve(socket, socket.alpnProtocol === 'h2'));
  const sockets = new Set<Socket>();
  http1.on('connection', (socket: Socket) => {
    sockets.add(socket);
    // On a silent stream, only these probes notice that the client's machine is gone. They also keep firewalls from forgetting it.
    socket.setKeepAlive(true, PROBE_AFTER_MS);
    socket.once('close', () => sockets.delete(socket)).on('error', () => socket.destroy());
    if (tls === undefined) sniff(socket, requestTimeoutMs, (isHttp2) => serve(socket, isHttp2));
    else tls.accept(socket);
  });

  const { promise, resolve, reject } = Promise.withResolvers<void>();
  // With the default backlog of 511, the system drops a part of a burst of connections, and their clients wait for a second or more.
  http1.once('error', reject).listen({ port, host, backlog: MAX_CONNECTIONS }, resolve);
  await promise;
  const close = async (): Promise<void> => {
    const closed = new Promise<void>((done) => http1.close(() => done()));
    for (const session of sessions) session.close();
    const timer = setTimeout(() => {
      for (const socket of sockets) socket.destroy();
    }, STOP_GRACE_MS);
    await closed;
    clearTimeout(timer);
  };
  return { port: (http1.address() as AddressInfo).port, close };
}

/** Ends a connection without traffic, unless it has open streams whose client has read everything. gRPC's health `Watch` is such a stream. */
function closeWhenIdle(session: ServerHttp2Session, timeoutMs: number): void {
  const streams = new Set<ServerHttp2Stream>();
  session.on('stream', (stream: ServerHttp2Stream) => {
    streams.add(stream);
    stream.once('close', () => streams.delete(stream));
  });
  session.on('timeout', () => {
    if (streams.size === 0 || streams.values().some(({ writableLength }) => writableLength > 0)) session.destroy();
    else session.setTimeout(timeoutMs);
  });
  session.setTimeout(timeoutMs);
}

/**
 * Detects the HTTP version from the first bytes, and puts them back into the socket. A socket that does not send
 * enough in time is closed.
 */
function sniff(socket: Socket, timeoutMs: number, serve: (isHttp2: boolean) => void): void {
  const timer = setTimeout(() => socket.destroy(), timeoutMs);
  socket.once('close', () => clearTimeout(timer));
  let start = Buffer.alloc(0);
  const look = (): void => {
    const more: Buffer | null = socket.read();
    if (more === null) return;
    start = Buffer.concat([start, more]);
    const isHttp2 = HTTP2_START.subarray(0, start.length).equals(start.subarray(0, HTTP2_START.length));
    if (isHttp2 && start.length < HTTP2_START.length) return;
    socket.removeListener('readable', look);
    clearTimeout(timer);
    socket.unshift(start);
    serve(isHttp2);
  };
  socket.on('readable', look);
}
