import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { cors } from '@connectrpc/connect';
import { BoundedMap } from '../bounded-map.ts';
import { toHex } from '../bytes.ts';
import { equalBytes, sha3_256, utf8 } from '../crypto/bytes.ts';
import { PqError } from '../errors.ts';
import { hostOf } from '../qzmq/endpoint.ts';
import type { ClientName } from '../qzmq/shares.ts';
import { MAX_CONNECTIONS } from './limits.ts';

const LOOPBACK = /^(?:localhost|127(?:\.\d{1,3}){3}|\[?::1\]?)$/;
const LOOPBACK_HOST = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/;
const MIN_TOKEN_LENGTH = 16;
const PREFLIGHT_SECONDS = 7200;
/** Callers of the API count down from here, because QZMQ counts its sessions up from 1. */
const FIRST_SESSION = -16;
const SESSION_PREFIX = utf8('pq/page-session/1');

export interface DoorOptions {
  readonly host: string;
  /** Required beyond the loopback: at least 16 characters without spaces. */
  readonly token?: string | undefined;
  /** Pages of these origins may call, such as `https://desk.example`. */
  readonly origins?: readonly string[] | undefined;
}

/** Decides which requests come in. */
export class Door {
  /** Compared instead of the token, so that the duration of the comparison reveals nothing. */
  readonly #tokenHash: Uint8Array | undefined;
  /** Value of the cookie for the node's own page. */
  readonly #session: string | undefined;
  readonly #origins: readonly string[];
  readonly #callers = new BoundedMap<string, ClientName>(MAX_CONNECTIONS);
  #lastSession = FIRST_SESSION;

  /** Throws `API_TOKEN_MISSING`, `API_TOKEN_WEAK`, `API_ORIGIN_INVALID`. */
  constructor({ host, token, origins = [] }: DoorOptions) {
    if (token === undefined && !LOOPBACK.test(host)) {
      const message = `Other machines could reach the API at ${host}: set a token, or listen at 127.0.0.1.`;
      throw new PqError('API_TOKEN_MISSING', message, { host });
    }
    if (token !== undefined && (token.length < MIN_TOKEN_LENGTH || !/^[\x21-\x7e]+$/.test(token))) {
      const message = `A token has at least ${MIN_TOKEN_LENGTH} printable ASCII characters and no spaces: make one with openssl rand -hex 32.`;
      throw new PqError('API_TOKEN_WEAK', message);
    }
    for (const origin of origins) {
      if (URL.canParse(origin) && new URL(origin).origin === origin) continue;
      const message = `An origin is a scheme, a host and maybe a port, such as https://desk.example, not ${origin}.`;
      throw new PqError('API_ORIGIN_INVALID', message, { origin });
    }
    this.#tokenHash = token === undefined ? undefined : hashOf(token);
    this.#session = this.#tokenHash && toHex(sha3_256(SESSION_PREFIX, this.#tokenHash));
    this.#origins = origins;
  }

  /** Throws `API_HOST`, `API_ORIGIN`, `API_TOKEN`, `API_TYPE`. True for a preflight request of a browser, which is answered here. */
  admit(request: IncomingMessage, response: ServerResponse): boolean {
    const { method, headers } = request;
    const host = headers.host ?? String(headers[':authority'] ?? '');
    // DNS rebinding: the host name of a hostile page may point to 127.0.0.1.
    if (this.#tokenHash === undefined && !LOOPBACK_HOST.test(host)) {
      throw new PqError('API_HOST', `Without a token the API answers to localhost and 127.0.0.1, not to ${host}.`);
    }
    if (headers.origin !== undefined) this.#checkOrigin(headers.origin, host, response);
    else if (isPartOfOtherPage(headers))
      throw new PqError('API_ORIGIN', 'Other pages may not load this as a part of theirs.');
    if (method === 'OPTIONS') {
      answerPreflight(response);
      return true;
    }
    const isLetIn = this.#tokenHash === undefined || this.#hasToken(headers.authorization) || this.#hasSession(request);
    if (!isLetIn) {
      throw new PqError('API_TOKEN', 'Send the header "Authorization: Bearer TOKEN" with the token of this API.');
    }
    // Other pages can send forms and plain text without a preflight request, but not JSON or gRPC.
    if (method === 'POST' && !/^application\/(?!x-www-form)/.test(headers['content-type'] ?? '')) {
      throw new PqError('API_TYPE', `Send the header "Content-Type: application/json"; curl does with --json.`);
    }
    return false;
  }

  /** The holder of the share that a request uses. All connections from one address have the same. */
  callerOf({ socket }: IncomingMessage): ClientName {
    const host = hostOf(socket.remoteAddress ?? '');
    const caller = this.#callers.get(host) ?? { session: this.#lastSession--, host };
    this.#callers.set(host, caller);
    return caller;
  }

  /**
   * Gives the page of this node a session cookie, after the request was admitted with the token. The page needs it, because browsers send no
   * token with event streams. The cookie admits only GET requests, and the token cannot be computed from it.
   */
  giveSession(request: IncomingMessage, response: ServerResponse): void {
    const secure = request.headers.origin?.startsWith('https:') === true ? '; Secure' : '';
    const cookie = `${sessionNameOf(request)}=${this.#session}; Path=/; HttpOnly; SameSite=Strict${secure}`;
    response.writeHead(204, this.#session === undefined ? {} : { 'set-cookie': cookie }).end();
  }

  #checkOrigin(origin: string, host: string, response: ServerResponse): void {
    if (origin === `http://${host}`) return;
    if (!this.#origins.includes(origin)) {
      throw new PqError('API_ORIGIN', `Pages of ${origin} may not call: start the node with --api-origin ${origin}.`);
    }
    response.setHeader('access-control-allow-origin', origin);
    response.setHeader('access-control-expose-headers', [...cors.exposedHeaders, 'pq-code', 'pq-winner'].join(', '));
    response.setHeader('vary', 'origin');
  }

  #hasToken(authorization = ''): boolean {
    const [, token = ''] = /^Bearer +(\S+)$/i.exec(authorization) ?? [];
    return equalBytes(hashOf(token), this.#tokenHash!);
  }

  #hasSession(request: IncomingMessage): boolean {
    if (request.method !== 'GET') return false;
    const start = `${sessionNameOf(request)}=`;
    const cookies = (request.headers.cookie ?? '').split(/; */);
    const given = cookies.find((cookie) => cookie.startsWith(start))?.slice(start.length) ?? '';
    return equalBytes(hashOf(given), hashOf(this.#session!));
  }
}

/**
 * Images, scripts and frames come without an origin. Another page cannot read them, but it could hold streams open, and learn from success or
 * failure which proposals this node knows.
 */
function isPartOfOtherPage(headers: IncomingHttpHeaders): boolean {
  return /^(?:cross|same)-site$/.test(String(headers['sec-fetch-site'])) && headers['sec-fetch-dest'] !== 'document';
}

/** Cookies belong to a host, whatever its ports: nodes on one machine need different names. */
function sessionNameOf({ socket }: IncomingMessage): string {
  return `pq-${socket.localPort}`;
}

function answerPreflight(response: ServerResponse): void {
  response.writeHead(204, {
    'access-control-allow-methods': cors.allowedMethods.join(', '),
    'access-control-allow-headers': [...cors.allowedHeaders, 'authorization'].join(', '),
    'access-control-max-age': String(PREFLIGHT_SECONDS),
  });
  response.end();
}

function hashOf(token: string): Uint8Array {
  return sha3_256(utf8(token));
}
