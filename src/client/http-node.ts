import { PqError } from '../errors.ts';

/** Milliseconds that a node may take beyond the time that the request lets it wait. After that, the request fails. */
const GRACE_MS = 5_000;
/** The code at the beginning of an error message. */
const CODE = /^([A-Z][A-Z0-9_]+): (.*)$/s;
/** The codes with which Node.js reports a failed TLS handshake. */
const TLS_CODE = /CERT|SSL|TLS|SIGNATURE/;

/** The API of one node, as JSON over HTTP. */
export class HttpNode {
  readonly url: string;
  readonly #headers: Readonly<Record<string, string>>;

  /** Throws `API_URL`. */
  constructor(url: string, token: string | undefined) {
    if (!URL.canParse(url) || !/^https?:$/.test(new URL(url).protocol)) {
      throw new PqError('API_URL', `The URL of a node's API is like http://127.0.0.1:8101, not ${url}.`, { url });
    }
    this.url = url.replace(/\/+$/, '');
    this.#headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  }

  /**
   * Calls a method of the service `Decisions`. `waitMs`: how long the request lets the node wait. Throws the node's code, `API_UNREACHABLE`
   * when no answer came, and the reason of `signal` when it was aborted.
   */
  async call<Answer>(method: string, request: object, waitMs: number, signal?: AbortSignal): Promise<Answer> {
    const timeout = AbortSignal.timeout(waitMs + GRACE_MS);
    const response = await fetch(`${this.url}/pq.v1.Decisions/${method}`, {
      method: 'POST',
      headers: { ...this.#headers, 'content-type': 'application/json' },
      body: JSON.stringify(request),
      signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
    }).catch((cause: unknown) => this.#gone(cause, signal));
    return (await this.#read(response, signal)) as Answer;
  }

  /** The events of `/events` as text: each chunk is what has arrived. Throws as {@link call}. */
  async *events(topics: readonly string[], signal?: AbortSignal): AsyncGenerator<string, void> {
    const url = `${this.url}/events?topics=${topics.join(',')}`;
    const init = { headers: this.#headers, ...(signal && { signal }) };
    const response = await fetch(url, init).catch((cause: unknown) => this.#gone(cause, signal));
    if (!response.ok || response.body === null) await this.#read(response, signal);
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    try {
      for (;;) {
        const { done, value } = await reader.read().catch((cause: unknown) => this.#gone(cause, signal));
        if (done) return;
        yield value;
      }
    } finally {
      await reader.cancel().catch(() => undefined);
    }
  }

  async #read(response: Response, signal: AbortSignal | undefined): Promise<unknown> {
    const text = await response.text().catch((cause: unknown) => this.#gone(cause, signal));
    const body = parse(text);
    if (response.ok && body !== undefined) return body;
    const [, code, message] = CODE.exec(String(body?.message ?? '')) ?? [];
    const named = response.headers.get('pq-code') ?? code;
    const winner = response.headers.get('pq-winner');
    const data = { url: this.url, status: response.status, ...(winner && { winner }) };
    if (named) throw new PqError(named, message ?? String(body?.message), data);
    const what = `${this.url} answered with HTTP ${response.status}, which no node does: check the address.`;
    throw new PqError('API_ANSWER', what, data);
  }

  #gone(cause: unknown, signal: AbortSignal | undefined): never {
    if (signal?.aborted) throw signal.reason;
    const { code } = ((cause as Error | undefined)?.cause ?? {}) as { readonly code?: unknown };
    const remedy = TLS_CODE.test(String(code))
      ? `TLS failed with ${code}. Check the name in the URL, and name a private authority in NODE_EXTRA_CA_CERTS`
      : "start this node, or give the address of another node's API";
    throw new PqError('API_UNREACHABLE', `No answer from ${this.url}: ${remedy}.`, { url: this.url }, cause);
  }
}

function parse(text: string): { readonly message?: unknown } | undefined {
  try {
    return JSON.parse(text) as { readonly message?: unknown };
  } catch {
    return undefined;
  }
}
