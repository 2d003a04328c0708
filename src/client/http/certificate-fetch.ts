/** Requests with a client certificate, which the `fetch` of Node.js cannot send. */
import { X509Certificate } from 'node:crypto';
import type { AgentOptions } from 'node:https';
import { Readable } from 'node:stream';
import { createSecureContext, type PeerCertificate } from 'node:tls';
import { PqError } from '../../common/errors.ts';
import type { Fetch } from './http-node.ts';

/** An unused connection is closed after this time, before a server or a proxy would close it. */
const IDLE_MS = 4_000;
/** Answers with these codes have no body. */
const EMPTY_STATUSES: readonly unknown[] = [204, 205, 304];

/** The argument of {@link fetchWithCertificate}: texts in PEM format. */
export interface ClientCertificate {
  /** The client's certificate, followed by its intermediate certificates. */
  readonly cert: string;
  /** The certificate's private key, without a password. */
  readonly key: string;
  /** The authorities of the nodes' certificates. Default: those that Node.js trusts. */
  readonly ca?: string;
}

/**
 * Makes the option `fetch` of `connect` for nodes that run with `--api-client-ca`. It follows no redirects. Throws `API_CLIENT_CERT`.
 */
export function fetchWithCertificate(certificate: ClientCertificate): Fetch {
  return fetchWith({ secureContext: contextOf(certificate) });
}

/**
 * Calls a server that must show exactly the first certificate of `pem`, whatever its names and its authority. Throws `API_CLIENT_CERT`.
 * @internal
 */
export function fetchFromOwner(pem: string, client?: ClientCertificate): Fetch {
  const own = new X509Certificate(pem);
  const checkServerIdentity = (_: string, { raw }: PeerCertificate): Error | undefined =>
    own.raw.equals(raw) ? undefined : new Error('The server does not have the certificate of this home');
  return fetchWith({ ...trusting(pem, client), checkServerIdentity });
}

/** Trusts only the certificates of `pem`, whatever the variables of the process say. Throws `API_CLIENT_CERT`. @internal */
export function fetchTrusting(pem: string, client?: ClientCertificate): Fetch {
  return fetchWith(trusting(pem, client));
}

function trusting(pem: string, client: ClientCertificate | undefined): AgentOptions {
  // The check of a chain needs a root. With this option, a certificate in `ca` is one, also if an authority has signed it.
  const trust = { ca: pem, allowPartialTrustChain: true };
  if (client !== undefined) contextOf(client);
  return { secureContext: createSecureContext({ ...client, ...trust }), rejectUnauthorized: true };
}

function fetchWith(tls: AgentOptions): Fetch {
  // An import of node:https would slow down the start of all commands that use no certificate.
  const https = process.getBuiltinModule('node:https');
  const agent = new https.Agent({ keepAlive: true, timeout: IDLE_MS, ...tls });
  return async (url, init) => {
    if (new URL(url).protocol !== 'https:') return fetch(url, init);
    const { body, ...options } = init;
    return new Promise((resolve, reject) => {
      const fail = (cause: unknown): void => reject(new TypeError('fetch failed', { cause }));
      const request = https.request(url, { ...options, agent }, (answer) => {
        try {
          const status = answer.statusCode!;
          const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [
            name,
            String(value),
          ]);
          const stream = EMPTY_STATUSES.includes(status) ? void answer.resume() : Readable.toWeb(answer);
          resolve(new Response(stream as ReadableStream | undefined, { status, headers }));
        } catch (cause) {
          answer.destroy();
          fail(cause);
        }
      });
      request.on('error', fail).end(body);
    });
  };
}

function contextOf({ cert, key, ca }: ClientCertificate): ReturnType<typeof createSecureContext> {
  try {
    // Node.js ignores an empty text without an error. With an empty `ca`, it would trust the public authorities.
    for (const pem of ca === undefined ? [cert] : [cert, ca]) {
      if (!String(pem).includes('-----BEGIN CERTIFICATE-----')) throw new Error('a certificate is missing');
    }
    if (!String(key).includes('PRIVATE KEY-----')) throw new Error('the private key is missing');
    return createSecureContext({ cert, key, ca });
  } catch (cause) {
    const message = `The client certificate cannot be used (${(cause as Error).message}). Give a certificate and its key in PEM format, without a password.`;
    throw new PqError('API_CLIENT_CERT', message, {}, cause);
  }
}
