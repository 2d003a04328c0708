/** The signer's port for TLS. It admits only the validator's certificate, and uses renewed files at once. */
import type { RequestListener } from 'node:http';
import { createServer, type Server, type ServerOptions } from 'node:https';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { PqError } from '../common/errors.ts';
import { watchExpiry } from '../crypto/tls-files.ts';
import { EXPIRY_HEADER } from './calls.ts';
import { isCaller, type LinkTls, openLinkTls } from './link-tls.ts';

export interface TlsServerOptions {
  /** Folder with the files for TLS. */
  readonly tls?: string | undefined;
  /** Names or fingerprints of the certificates that may call. Default: the self-signed ones in `ca.crt`, because an authority also serves others. */
  readonly callers?: readonly string[] | undefined;
  /** Gets the failure of each call and of each TLS handshake, and warnings about the certificates. */
  readonly onFailure: (error: PqError) => void;
}

/** Throws `SIGNER_TLS`. */
export function tlsServer(
  limits: ServerOptions,
  { tls, callers = [], onFailure }: TlsServerOptions,
  handle: RequestListener,
): Server {
  const files = openLinkTls(tls, onFailure);
  let inUse = files.current();
  const server = createServer({ ...limits, ...inUse.options, requestCert: true, rejectUnauthorized: true });
  /** The files with which each connection began, by the caller's address and port. */
  const filesOf = new Map<string, LinkTls>();
  const nameOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;
  server.prependListener('connection', (socket: Socket) => {
    const current = files.current();
    if (current !== inUse) server.setSecureContext(current.options);
    inUse = current;
    const name = nameOf(socket);
    filesOf.set(name, current);
    socket.once('close', () => filesOf.delete(name));
  });

  const admitted = new WeakSet<object>();
  server.prependListener('secureConnection', (socket: TLSSocket) => {
    const certificate = socket.getPeerX509Certificate()!;
    const names = certificate.subjectAltName ?? certificate.subject;
    const isPinned = callers.length === 0 && certificate.verify(certificate.publicKey);
    if (!isPinned && !callers.some((caller) => isCaller(certificate, caller))) {
      const message = `A caller is refused, because no --caller names its certificate: ${JSON.stringify(names)}, fingerprint ${certificate.fingerprint256}.`;
      onFailure(new PqError('SIGNER_CALLER', message));
      return void socket.destroy();
    }
    admitted.add(socket);
  });
  server.on('tlsClientError', (cause: NodeJS.ErrnoException, { authorizationError }) => {
    const message = `A TLS handshake failed (${authorizationError ?? cause.code}). If this was the validator, compare the certificates.`;
    onFailure(new PqError('SIGNER_TLS', message, {}, cause));
  });

  server.on('request', (request, response) => {
    const { socket } = request;
    const current = files.current();
    // The new ca.crt may no longer accept this caller. The validator connects again, and repeats its call.
    if (!admitted.has(socket) || filesOf.get(nameOf(socket)) !== current) return void socket.destroy();
    response.setHeader(EXPIRY_HEADER, Math.min(...current.expiries.map(({ atMs }) => atMs)));
    handle(request, response);
  });
  server.once('listening', () => {
    const stop = watchExpiry(
      () => files.current().expiries,
      ({ code, message }) => onFailure(new PqError(code, message)),
    );
    server.once('close', stop);
  });
  return server;
}
