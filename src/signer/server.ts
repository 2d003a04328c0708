/** Serves the calls of `calls.ts`. The file mode of the socket, or a client certificate, decides who may call. */
import { once } from 'node:events';
import { chmodSync, lstatSync, rmSync } from 'node:fs';
import * as http from 'node:http';
import { connect } from 'node:net';
import { isPqError, PqError } from '../common/errors.ts';
import { parseAddress, type SignerAddress } from './address.ts';
import { badRequest, bodyOf, KEY_HEADER, keyId, SEAL_HEADER } from './calls.ts';
import type { Guard } from './guard.ts';
import { type TlsServerOptions, tlsServer } from './tls-server.ts';

const CONNECTIONS_MAX = 512;
/** Time for a TLS handshake, and for sending a request. */
const REQUEST_MS = 5_000;

export interface SignerServerOptions extends TlsServerOptions {
  readonly listen: SignerAddress;
}

/** Listens, and returns the function that stops it. Throws `SIGNER_ADDRESS`, `SIGNER_TLS`, and the system's errors. */
export async function serve(guard: Guard, options: SignerServerOptions): Promise<() => Promise<void>> {
  const { listen, onFailure } = options;
  const place = parseAddress(listen);
  if ('path' in place && options.callers?.length) {
    throw new PqError('SIGNER_TLS', 'A socket has no certificates: leave out --caller, or listen at tls:HOST:PORT.');
  }
  const ownKey = keyId(guard.publicKey);
  const handle: http.RequestListener = (request, response) => {
    answer(guard, ownKey, request).then(
      (body) => response.end(body),
      (cause: unknown) => {
        const error = isPqError(cause) ? cause : badRequest(String(cause));
        response.writeHead(409, { 'content-type': 'application/json' });
        response.end(JSON.stringify({ code: error.code, message: error.message }));
        onFailure(error);
      },
    );
  };
  const limits = { requestTimeout: REQUEST_MS, headersTimeout: REQUEST_MS, handshakeTimeout: REQUEST_MS };
  const server = 'path' in place ? http.createServer(limits, handle) : tlsServer(limits, options, handle);
  server.maxConnections = CONNECTIONS_MAX;
  if ('path' in place) await removeStaleSocket(place.path);
  await once(server.listen(place), 'listening').catch((cause: NodeJS.ErrnoException) => {
    const message = `Cannot listen at ${listen} (${cause.code}). The address must be free, and the folder of a socket must exist and be writable.`;
    throw new PqError('SIGNER_ADDRESS', message, { address: listen }, cause);
  });
  if ('path' in place) chmodSync(place.path, 0o660);
  return async () => {
    server.close();
    server.closeAllConnections();
    await once(server, 'close');
  };
}

async function answer(guard: Guard, ownKey: string, request: http.IncomingMessage): Promise<Uint8Array | undefined> {
  const body = await bodyOf(request);
  if (request.url === '/v1/key') return Buffer.concat([Uint8Array.of(Number(guard.hasSigned)), guard.publicKey]);
  if (request.headers[KEY_HEADER] !== ownKey) {
    throw new PqError('SIGNER_OTHER_KEY', 'The signer has another key than the validator: check the setting signer.');
  }
  const seal = request.headers[SEAL_HEADER];
  switch (request.url) {
    case '/v1/check':
      return void (await guard.check());
    case '/v1/header':
      return guard.signHeader(body);
    case '/v1/sign': {
      if (typeof seal === 'string') return guard.signSeal(Buffer.from(seal, 'hex'));
      const end = 1 + (body[0] ?? 0);
      return guard.sign(body.subarray(end), body.subarray(1, end));
    }
    default:
      throw badRequest('the call is unknown');
  }
}

/** A process that was killed leaves its socket behind. A socket in use stays, and so does any other file. */
async function removeStaleSocket(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const socket = connect(path);
  try {
    await once(socket, 'connect');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') throw error;
    rmSync(path);
  } finally {
    socket.destroy();
  }
}
