import { readFileSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls';
import { PqError } from '../errors.ts';
import type { Log } from '../node/log.ts';

/** Paths of PEM files. */
export interface TlsFiles {
  /** The API's certificate, followed by its intermediate certificates. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** If it is given, each client needs a certificate from one of these authorities. */
  readonly clientCa?: string | undefined;
}

/** Makes the TLS handshakes of the API. Renewed files are used from the next connection on. */
export class Tls {
  readonly #files: TlsFiles;
  readonly #log: Log;
  readonly #server: Server;
  #version: string;

  /** Throws `API_TLS`. */
  constructor(files: TlsFiles, handshakeTimeout: number, log: Log) {
    if (files.cert === undefined || files.key === undefined) {
      throw new PqError('API_TLS', 'TLS needs a certificate and its key: give both --api-cert and --api-key.');
    }
    this.#files = files;
    this.#log = log;
    const requestCert = files.clientCa !== undefined;
    this.#server = createServer({ ALPNProtocols: ['h2', 'http/1.1'], handshakeTimeout, requestCert });
    this.#server.on('tlsClientError', (_, socket) => socket.destroy());
    this.#version = this.#versionNow();
    this.#load();
  }

  /** Calls `serve` with each connection whose handshake has succeeded. */
  onSecure(serve: (socket: TLSSocket) => void): void {
    this.#server.on('secureConnection', serve);
  }

  accept(socket: Socket): void {
    const version = this.#versionNow();
    if (version !== this.#version) {
      this.#version = version;
      try {
        this.#load();
      } catch (error) {
        // A renewal may have written one of two files so far.
        this.#log({
          level: 'warn',
          code: 'API_TLS',
          message: `${(error as Error).message} The earlier files stay in use.`,
        });
      }
    }
    this.#server.emit('connection', socket);
  }

  #load(): void {
    const { cert, key, clientCa } = this.#files;
    try {
      const options: SecureContextOptions = { cert: readFileSync(cert!), key: readFileSync(key!) };
      if (clientCa !== undefined) options.ca = readFileSync(clientCa);
      // Node.js ignores other content without an error. For an empty file, it would trust the public authorities.
      for (const [path, pem] of [
        [cert, options.cert],
        [clientCa, options.ca],
      ] as const) {
        if (path !== undefined && !String(pem).includes('-----BEGIN CERTIFICATE-----'))
          throw new Error(`${path} has no certificate`);
      }
      if (!String(options.key).includes('PRIVATE KEY-----')) throw new Error(`${key} has no private key`);
      this.#server.setSecureContext(options);
    } catch (cause) {
      const message = `The API cannot use its TLS files (${(cause as Error).message}). Give PEM files: a certificate, and its key without a password.`;
      throw new PqError('API_TLS', message, {}, cause);
    }
  }

  #versionNow(): string {
    const { cert, key, clientCa } = this.#files;
    try {
      return [cert, key, clientCa].map((path) => path && statSync(path).ctimeMs).join();
    } catch {
      return 'missing';
    }
  }
}
