import { PqError } from '../../common/errors.ts';
import { http1Fetch } from '../../common/http1-fetch.ts';
import { parseJson } from '../../common/json.ts';
import { allowsPlainHttp, isReadableOnTheWay } from '../../common/plain-http.ts';
import { pause } from './overload.ts';
import { isRepeatedAtProxy, proxyError } from './proxy-answers.ts';

/** Milliseconds that a node may take beyond the time that the request lets it wait. After that, the request fails. */
export const GRACE_MS = 5_000;
/** A stream counts as lost after so many milliseconds without a byte. A node sends a heartbeat every 15 s. */
export const SILENCE_MS = 45_000;
/** This header has a digest of the kinds that have a veto at the node, as far as the caller may see them. */
export const VETOES_HEADER = 'pq-vetoes';
/** The code at the beginning of an error message. */
const CODE = /^([A-Z][A-Z0-9_]+): (.*)$/s;
/** The codes with which Node.js reports a failed TLS handshake. */
const TLS_CODE = /CERT|SSL|TLS|SIGNATURE/;
/** The codes with which Node.js reports a connection that the other side has closed. */
const CLOSED_CODE = /^(?:ECONNRESET|EPIPE|UND_ERR_SOCKET)$/;

const SLOW = 'the time is up. The node may be busy, or the way to it blocked: try again, and check pq status there';

/** The part of `fetch` that a client of the API uses. */
export type Fetch = (
  url: string,
  init: {
    readonly method?: string;
    readonly headers: Readonly<Record<string, string>>;
    readonly body?: string;
    readonly signal: AbortSignal;
  },
) => Promise<Response>;

/** Writes the headers of the caller's present trace into an empty object. */
type Propagate = (headers: Record<string, string>) => void;

/** The API of one node, as JSON over HTTP. */
export class HttpNode {
  readonly url: string;
  /** The newest value of {@link VETOES_HEADER}. */
  vetoesDigest: string | undefined;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #fetch: Fetch;
  readonly #propagate: Propagate | undefined;

  /** Throws `API_URL`, `API_PLAIN_HTTP`. */
  constructor(url: string, token: string | undefined, send?: Fetch, propagate?: Propagate, plainHttp?: boolean) {
    if (!URL.canParse(url) || !/^https?:$/.test(new URL(url).protocol)) {
      throw new PqError('API_URL', `The URL of a node's API is like http://127.0.0.1:8101, not ${url}.`, { url });
    }
    if (token && isReadableOnTheWay(new URL(url)) && !allowsPlainHttp(plainHttp)) {
      const message = `The token would go to ${new URL(url).origin} unencrypted: use https. If a proxy or a service mesh encrypts the way, set PQ_PLAIN_HTTP=true, or plainHttp in a program.`;
      throw new PqError('API_PLAIN_HTTP', message, { url });
    }
    this.url = url.replace(/\/+$/, '');
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    // A browser's fetch fails if it is called as a method of another object.
    this.#fetch = (target, init) => (send ?? http1Fetch)(target, init);
    this.#propagate = propagate;
  }

  /** The headers of the caller's present trace. Its baggage is left out, because it may have the caller's data. */
  trace(): { readonly traceparent?: string; readonly tracestate?: string } {
    const headers: Record<string, string> = {};
    this.#propagate?.(headers);
    const { traceparent, tracestate } = headers;
    return { ...(traceparent && { traceparent }), ...(tracestate && { tracestate }) };
  }

  /**
   * Calls a method of the service `Decisions`. `waitMs`: how long the request lets the node wait. Throws the node's code, `API_UNREACHABLE`
   * when no answer of the node came, and the reason of `signal` when it was aborted.
   */
  async call<Answer>(method: string, request: object, waitMs: number, signal?: AbortSignal): Promise<Answer> {
    const headers = { ...this.#headers, ...this.trace(), 'content-type': 'application/json' };
    const init = { method: 'POST', headers, body: JSON.stringify(request) };
    return (await this.#request('/pq.v1.Decisions/', method, init, waitMs, signal)) as Answer;
  }

  /** The JSON at a path such as `/v1/kinds`. Throws as {@link call}. */
  get(path: string, waitMs = 0): Promise<unknown> {
    return this.#request(path, '', { headers: this.#headers }, waitMs);
  }

  /** The events at `path` as text: each chunk is what has arrived. Throws as {@link call}, also when the node falls silent. */
  async *events(
    query: Readonly<Record<string, string>>,
    signal?: AbortSignal,
    path = '/events',
  ): AsyncGenerator<string, void> {
    const ended = new AbortController();
    // Only the time that is spent waiting for the node counts, because the caller may be slow.
    const heard = <Result>(waiting: Promise<Result>): Promise<Result> => {
      const timer = setTimeout(() => ended.abort(), SILENCE_MS);
      return waiting.finally(() => clearTimeout(timer));
    };
    const gone = (cause: unknown): never => this.#gone(cause, signal);
    const init = { headers: this.#headers, signal: AbortSignal.any([ended.signal, ...(signal ? [signal] : [])]) };
    try {
      const response = await heard(this.#fetch(`${this.url}${path}?${new URLSearchParams(query)}`, init)).catch(gone);
      if (!response.ok || response.body === null) await heard(this.#read(response, signal));
      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
      for (;;) {
        const { done, value } = await heard(reader.read()).catch(gone);
        if (done) return;
        yield value;
      }
    } finally {
      ended.abort();
    }
  }

  /** `method` is empty for a GET. */
  async #request(
    path: string,
    method: string,
    init: Omit<Parameters<Fetch>[1], 'signal'>,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<unknown> {
    for (let repeats = 0; ; repeats++) {
      const timeout = AbortSignal.timeout(waitMs + GRACE_MS);
      const response = await this.#fetch(this.url + path + method, {
        ...init,
        signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
      }).catch((cause: unknown) => this.#gone(cause, signal));
      try {
        return await this.#read(response, signal);
      } catch (error) {
        if (!isRepeatedAtProxy(error, method, repeats)) throw error;
      }
      await pause(repeats, signal);
    }
  }

  async #read(response: Response, signal: AbortSignal | undefined): Promise<unknown> {
    const text = await response.text().catch((cause: unknown) => this.#gone(cause, signal));
    this.vetoesDigest = response.headers.get(VETOES_HEADER) ?? this.vetoesDigest;
    const body = parse(text);
    if (response.ok && body != null) return body;
    const [, code, message] = CODE.exec(String(body?.message ?? '')) ?? [];
    const named = response.headers.get('pq-code') ?? code;
    const winner = response.headers.get('pq-winner');
    const oldest = response.headers.get('pq-oldest');
    const rule = typeof body?.rule === 'string' ? body.rule : undefined;
    const data = {
      url: this.url,
      status: response.status,
      ...(rule && { rule }),
      ...(body?.limit !== undefined && { limit: body.limit }),
      ...(winner && { winner }),
      ...(oldest && { oldest }),
    };
    if (named === 'API_PATH')
      throw new PqError(named, `${this.url} does not know this call: check the URL, or upgrade this node.`, data);
    if (named === 'API_TOKEN') throw new PqError(named, `${this.url}: ${message ?? String(body?.message)}`, data);
    if (named) throw new PqError(named, message ?? String(body?.message), data);
    throw proxyError(this.url, response.status);
  }

  #gone(cause: unknown, signal: AbortSignal | undefined): never {
    if (signal?.aborted) throw signal.reason;
    const { code, name } = ((cause as Error | undefined)?.cause ?? cause ?? {}) as Partial<
      Record<'code' | 'name', unknown>
    >;
    const remedy = name === 'TimeoutError' || name === 'AbortError' ? SLOW : remedyFor(this.url, String(code));
    throw new PqError('API_UNREACHABLE', `No answer from ${this.url}: ${remedy}.`, { url: this.url }, cause);
  }
}

function remedyFor(url: string, code: string): string {
  const certificate = 'give --client-cert, or fetchWithCertificate in a program';
  if (code.endsWith('CERTIFICATE_REQUIRED')) return `it asks for a client certificate: ${certificate}`;
  if (TLS_CODE.test(code))
    return `TLS failed with ${code}. Check the name in the URL. Use the profile of this node, or without one, name a private authority in NODE_EXTRA_CA_CERTS`;
  if (url.startsWith('https:') && CLOSED_CODE.test(code))
    return `it closed the connection. It may have stopped, or need a client certificate of its authority: ${certificate}`;
  return 'start this node and wait until it is ready, or check the address of its API';
}

function parse(text: string): Partial<Record<'message' | 'rule' | 'limit', unknown>> | undefined {
  try {
    return parseJson(text) as { readonly message?: unknown };
  } catch {
    return undefined;
  }
}
