import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type Server, type TLSSocket } from 'node:tls';
import { PqError } from '../common/errors.ts';
import { type Expiry, expiryOf, RenewedFiles, requireKeyOf } from '../crypto/tls-files.ts';
import type { Log } from '../node/log.ts';

/** Least time between two log lines about refused handshakes, which any stranger can cause. Milliseconds. */
const REFUSAL_EVERY_MS = 10_000;

/** Paths of PEM files. */
export interface TlsFiles {
  /** The API's certificate, followed by its intermediate certificates. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** If it is given, each client needs a certificate from one of these authorities. */
  readonly clientCa?: string | undefined;
}

interface TlsContent {
  readonly options: { readonly cert: string; readonly key: string; readonly ca?: string };
  readonly expiries: readonly Expiry[];
}

/** Makes the TLS handshakes of the API. Renewed files are used from the next connection on. */
export class Tls {
  readonly #files: RenewedFiles<TlsContent>;
  readonly #log: Log;
  readonly #server: Server;
  #inUse: TlsContent | undefined;
  #refusalLoggedMs = Number.NEGATIVE_INFINITY;

  /** Throws `API_TLS`. */
  constructor(files: TlsFiles, handshakeTimeout: number, log: Log) {
    this.#log = log;
    this.#files = new RenewedFiles(
      [files.cert, files.key, files.clientCa].filter((path) => path !== undefined),
      () => readTlsFiles(files),
      (message) => log({ level: 'warn', code: 'API_TLS', message }),
    );
    const requestCert = files.clientCa !== undefined;
    this.#server = createServer({ ALPNProtocols: ['h2', 'http/1.1'], handshakeTimeout, requestCert });
    this.#server.on('tlsClientError', (error, socket) => {
      this.#logRefusal(error, socket);
      socket.destroy();
    });
  }

  /** Calls `serve` with each connection whose handshake has succeeded. */
  onSecure(serve: (socket: TLSSocket) => void): void {
    this.#server.on('secureConnection', serve);
  }

  accept(socket: Socket): void {
    const content = this.#files.current();
    if (content !== this.#inUse) this.#server.setSecureContext(content.options);
    this.#inUse = content;
    this.#server.emit('connection', socket);
  }

  expiries(): readonly Expiry[] {
    return this.#files.current().expiries;
  }

  #logRefusal({ code }: NodeJS.ErrnoException, { authorizationError }: TLSSocket): void {
    // A load balancer's probe connects and hangs up.
    if (!authorizationError && code === 'ECONNRESET') return;
    if (performance.now() < this.#refusalLoggedMs + REFUSAL_EVERY_MS) return;
    this.#refusalLoggedMs = performance.now();
    const advice = authorizationError
      ? "The client's certificate must be valid now, and --api-client-ca must have its authorities up to the root."
      : "The client must use https, trust the API's certificate, and show its own if --api-client-ca is set.";
    const message = `A TLS handshake with the API failed (${authorizationError ?? code}). ${advice}`;
    this.#log({ level: 'warn', code: 'API_HANDSHAKE', message });
  }
}

/** Throws `API_TLS`. */
export function readTlsFiles({ cert, key, clientCa }: TlsFiles): TlsContent {
  if (cert === undefined || key === undefined) {
    throw new PqError('API_TLS', 'TLS needs a certificate and its key: give both --api-cert and --api-key.');
  }
  try {
    const read = (path: string): string => readFileSync(path, 'utf8');
    const options = { cert: read(cert), key: read(key), ...(clientCa !== undefined && { ca: read(clientCa) }) };
    const expiries = [expiryOf('api', cert, options.cert)];
    if (clientCa !== undefined) expiries.push(expiryOf('api-client-ca', clientCa, options.ca!));
    requireKeyOf(options.cert, key, options.key);
    createSecureContext(options);
    return { options, expiries };
  } catch (cause) {
    const message = `The API cannot use its TLS files (${(cause as Error).message}). Give PEM files: a certificate, and its key without a password.`;
    throw new PqError('API_TLS', message, {}, cause);
  }
}
