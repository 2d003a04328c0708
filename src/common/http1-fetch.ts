/**
 * The global `fetch`, held to HTTP/1.1 in Node.js. With HTTP/2, all calls share one connection, which Node.js keeps using after it has
 * fallen silent. With HTTP/1.1, a call that gets no answer in time closes its connection. Browsers notice a dead connection themselves.
 */

/** The part of undici's `Dispatcher` that `fetch` uses. */
interface Dispatcher {
  readonly isMockActive?: boolean | undefined;
  dispatch(options: object, handler: object): boolean;
}

/** Under this name, undici keeps the program's dispatcher with its proxy and its authorities. */
const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');
/** Earlier versions speak HTTP/2 only if the program asks for it. */
const FIRST_UNDICI_WITH_HTTP2 = 8;

const globals = globalThis as {
  readonly process?: { readonly versions?: { readonly undici?: string } };
  readonly [GLOBAL_DISPATCHER]?: Dispatcher;
};
const prefersHttp2 = Number.parseInt(globals.process?.versions?.undici ?? '', 10) >= FIRST_UNDICI_WITH_HTTP2;

const dispatcher: Dispatcher = {
  get isMockActive() {
    return globals[GLOBAL_DISPATCHER]?.isMockActive;
  },
  dispatch: (options, handler) => globals[GLOBAL_DISPATCHER]!.dispatch({ ...options, allowH2: false }, handler),
};

export function http1Fetch(url: string, init: RequestInit): Promise<Response> {
  return fetch(url, prefersHttp2 && /^https:/i.test(url) ? ({ ...init, dispatcher } as RequestInit) : init);
}
