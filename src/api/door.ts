import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { cors } from '@connectrpc/connect';
import { VETOES_HEADER } from '../client/http/http-node.ts';
import { PqError } from '../common/errors.ts';
import { isLoopback } from '../common/plain-http.ts';
import type { Access, Caller, Secret } from '../node/access/access.ts';
import { requireRole, suspendedToken, tokenAdvice } from '../node/access/rules.ts';
import { isSameScope } from '../node/access/scope.ts';
import { hostOf } from '../qzmq/endpoint.ts';
import { ERROR_HEADERS } from './problems.ts';
import { type Session, Sessions } from './sessions.ts';

const PREFLIGHT_SECONDS = 7200;
const EXPOSED_HEADERS = [...cors.exposedHeaders, ...ERROR_HEADERS, VETOES_HEADER].join(', ');

export interface DoorOptions {
  readonly host: string;
  readonly access: Access;
  /** Pages of these origins may call, such as `https://desk.example`. */
  readonly origins?: readonly string[] | undefined;
  readonly scheme: 'http' | 'https';
  /** Lets other machines call without TLS. */
  readonly plainHttp?: boolean | undefined;
}

/** Throws `API_TOKEN_MISSING`, `API_PLAIN_HTTP`, `API_ORIGIN_INVALID`. */
export function checkDoor({ host, access, origins = [], scheme, plainHttp }: DoorOptions): void {
  if (!access.isApiClosed && !isLoopback(host)) {
    const message = `Other machines could reach the API at ${host} without a token: listen at 127.0.0.1. Or remove openApi, if it is set, and add a client with pq clients add.`;
    throw new PqError('API_TOKEN_MISSING', message, { host });
  }
  if (scheme === 'http' && plainHttp !== true && !isLoopback(host)) {
    const message = `Tokens and records would reach the API at ${host} unencrypted: set apiCert and apiKey, or listen at 127.0.0.1. If a proxy or a service mesh encrypts the way, set plainHttp: true or PQ_PLAIN_HTTP=true.`;
    throw new PqError('API_PLAIN_HTTP', message, { host });
  }
  for (const origin of origins) {
    if (URL.canParse(origin) && new URL(origin).origin === origin) continue;
    const message = `An origin is a scheme, a host and maybe a port, such as https://desk.example, not ${origin}.`;
    throw new PqError('API_ORIGIN_INVALID', message, { origin });
  }
}

/** Decides which requests come in. It reads only their headers. */
export class Door {
  readonly #access: Access;
  readonly #origins: readonly string[];
  readonly #scheme: string;
  readonly #sessions = new Sessions();

  constructor({ host, access, origins = [], scheme, plainHttp }: DoorOptions) {
    checkDoor({ host, access, origins, scheme, plainHttp });
    this.#access = access;
    this.#origins = origins;
    this.#scheme = scheme;
  }

  /** Lets a page of an allowed origin read the answer. Call it for every request, also for those that need no token. */
  share({ headers: { origin } }: IncomingMessage, response: ServerResponse): void {
    if (this.#origins.length === 0) return;
    // Otherwise a cache could give a page the answer to a request without an origin.
    response.setHeader('vary', 'origin');
    if (origin === undefined || !this.#origins.includes(origin)) return;
    response.setHeader('access-control-allow-origin', origin);
    response.setHeader('access-control-expose-headers', EXPOSED_HEADERS);
  }

  /** Returns the caller; null for a preflight request, which is answered here. Throws `API_HOST`, `API_ORIGIN`, `API_TOKEN`, `API_TYPE`. */
  admit(request: IncomingMessage, response: ServerResponse): Caller | null {
    const { method, headers } = request;
    const host = headers.host ?? String(headers[':authority'] ?? '');
    // DNS rebinding: the host name of a hostile page may point to 127.0.0.1.
    if (!isLoopback(host.replace(/:\d+$/, '')) && !this.#access.isApiClosed) {
      throw new PqError('API_HOST', `Without a token the API answers to localhost and 127.0.0.1, not to ${host}.`);
    }
    if (headers.origin !== undefined) this.#checkOrigin(headers.origin, host);
    else if (isPartOfOtherPage(headers))
      throw new PqError('API_ORIGIN', 'Other pages may not load this as a part of theirs.');
    if (method === 'OPTIONS') {
      answerPreflight(headers, response);
      return null;
    }
    // A refusal with this header shows the page that its token has ended, and not its session.
    if (this.#sessionOf(request) !== undefined) response.setHeader('pq-signed-in', 'true');
    const caller = this.#callerOf(request);
    // Other pages can send forms and plain text without a preflight request, but not JSON or gRPC.
    if (method === 'POST' && !/^application\/(?!x-www-form)/.test(headers['content-type'] ?? '')) {
      throw new PqError('API_TYPE', `Send the header "Content-Type: application/json"; curl does with --json.`);
    }
    return caller;
  }

  /** Throws `CLIENT_DENIED` unless `caller` may make this call. Cuts the response off if the caller loses this right or its session, or if its scope changes. */
  guard(call: string, caller: Caller, request: IncomingMessage, response: ServerResponse): void {
    requireRole(caller, call);
    const unwatch = this.#access.onChange(() => {
      try {
        const now = this.#callerOf(request);
        requireRole(now, call);
        if (!isSameScope(now, caller)) response.destroy();
      } catch {
        response.destroy();
      }
    });
    const responses = this.#sessionOf(request)?.responses.add(response);
    response.once('close', () => {
      unwatch();
      responses?.delete(response);
    });
  }

  /**
   * Gives the page of this node the cookie of a new session, in place of its earlier one. The page needs it, because browsers send no token with event streams.
   * The cookie admits only GET requests, and ends with the request's token.
   */
  giveSession(request: IncomingMessage, response: ServerResponse): void {
    const token = this.#access.isApiClosed ? tokenOf(request) : undefined;
    if (token === undefined) return void response.writeHead(204).end();
    this.#sessions.end(sessionIdOf(request));
    const isSecure = this.#scheme === 'https' || request.headers.origin?.startsWith('https:') === true;
    const cookie = `${sessionNameOf(request)}=${this.#sessions.open(token)}; Path=/; HttpOnly; SameSite=Strict`;
    response.writeHead(204, { 'set-cookie': isSecure ? `${cookie}; Secure` : cookie }).end();
  }

  /** Ends the session, also for copies of its cookie. It needs no token, and other pages cannot send its method. */
  endSession(request: IncomingMessage, response: ServerResponse): void {
    this.#sessions.end(sessionIdOf(request));
    response.writeHead(204, { 'set-cookie': `${sessionNameOf(request)}=; Path=/; Max-Age=0` }).end();
  }

  #sessionOf(request: IncomingMessage): Session | undefined {
    return request.method === 'GET' ? this.#sessions.get(sessionIdOf(request)) : undefined;
  }

  #callerOf(request: IncomingMessage): Caller {
    const token = tokenOf(request);
    const cookie = this.#sessionOf(request)?.cookie;
    const secrets: Secret[] = [...(token ? [{ token }] : []), ...(cookie ? [{ cookie }] : [])];
    const caller = this.#access.atApi(hostOf(request.socket.remoteAddress ?? ''), secrets);
    if (caller?.isSuspended) throw suspendedToken();
    if (caller !== undefined) return caller;
    const roles = request.url?.startsWith('/metrics') ? 'metrics' : 'propose,read';
    const message = `Send the header "Authorization: Bearer TOKEN" with a valid token of this node. ${tokenAdvice(roles)}`;
    throw new PqError('API_TOKEN', message);
  }

  #checkOrigin(origin: string, host: string): void {
    if (origin === `${this.#scheme}://${host}` || this.#origins.includes(origin)) return;
    throw new PqError('API_ORIGIN', `Pages of ${origin} may not call: start the node with --api-origin ${origin}.`);
  }
}

function tokenOf({ headers }: IncomingMessage): string | undefined {
  return /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1];
}

function sessionIdOf(request: IncomingMessage): string | undefined {
  const start = `${sessionNameOf(request)}=`;
  const cookie = request.headers.cookie?.split(/; */).find((each) => each.startsWith(start));
  return cookie?.slice(start.length);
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

/** The operator trusts the origin, so its pages may send any header. Libraries add their own, such as `Last-Event-ID` and `traceparent`. */
function answerPreflight(headers: IncomingHttpHeaders, response: ServerResponse): void {
  const asked = headers['access-control-request-headers'];
  response.writeHead(204, {
    'access-control-allow-methods': cors.allowedMethods.join(', '),
    'access-control-allow-headers': asked ?? [...cors.allowedHeaders, 'authorization'].join(', '),
    'access-control-max-age': String(PREFLIGHT_SECONDS),
  });
  response.end();
}
