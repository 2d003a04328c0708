// The session of the page: it receives the messages of the node, and forgets everything when it ends. After a lost connection, the browser
// connects again by itself. All other errors are handled here.
import { askSession, pause } from './api.js';
import { parseJson } from './json.js';
import { html, put, storage } from './markup.js';
import { drafts } from './pages/drafts.js';

const RETRY_MS = 1000;
const ENDED = 'Your session has ended.';
const SIGNING_OUT = `Signing out… You are still signed in until the node answers. Keep this tab open, or delete this site's cookies.`;

/** The filters of an address may name a key. */
const withoutFilters = () => location.href.replace(/(#.*?)\?.*/, '$1');
const sessionOfTab = () => Number(storage('sessionStorage')?.getItem('session') ?? 0);

/** A page cannot delete entries of its tab's history. So each entry notes its session, and loses its filters in a later one. */
export function claimAddress() {
  const session = sessionOfTab();
  if ((history.state?.session ?? session) === session) history.replaceState({ ...history.state, session }, '');
  else history.replaceState({ session }, '', withoutFilters());
}

export class Connection {
  #source;
  /** All tabs of a browser share one cookie, so each tells the others when it has changed that. */
  #tabs = new BroadcastChannel('session');
  /** The client and the scope whose records the page has. A stream may go on with another cookie. */
  #reader = {};

  /** `onHello` gets the first message of each new start, `onMessage` the others. `onSession` and `onRefused` get the answer of `askSession`. */
  constructor({ onSession, onHello, onMessage, onRefused }) {
    this.handlers = { onSession, onHello, onMessage, onRefused };
    this.#tabs.onmessage = () => this.#end('');
    this.#open();
  }

  /** Replaces the stream, because two would tell each decision twice. */
  #open() {
    const { onSession, onHello, onMessage } = this.handlers;
    this.#source?.close();
    const source = new EventSource('v1/view');
    this.#source = source;
    source.addEventListener('open', async () => {
      const session = await askSession();
      if (session.status === 204) this.#continueWith({ client: session.client }, () => onSession(session));
    });
    source.addEventListener('hello', ({ data }) => {
      const hello = parseJson(data);
      this.#continueWith({ scope: JSON.stringify([hello.chainId, hello.reader]) }, () => onHello(hello));
    });
    source.addEventListener('message', ({ data }) => onMessage(parseJson(data)));
    source.addEventListener('error', () => {
      if (source.readyState === EventSource.CLOSED) this.#askWhy(source);
    });
  }

  #continueWith(reader, next) {
    if (Object.entries(reader).some(([name, value]) => (this.#reader[name] ?? value) !== value)) return this.#end('');
    Object.assign(this.#reader, reader);
    next();
  }

  /** Asks the node why there are no events, because the browser does not say it. */
  async #askWhy(source) {
    const session = await askSession();
    if (source !== this.#source) return;
    if (session.status === 204) return this.#open();
    if (this.#reader.scope === undefined) this.handlers.onRefused(session);
    else if ([401, 403].includes(session.status))
      return this.#end(session.hasSession ? 'Your token has ended.' : ENDED);
    // The node wants a token, so it would refuse every new try.
    if (session.status !== 401) setTimeout(() => this.#askWhy(source), RETRY_MS);
  }

  /** Exchanges the token for a cookie, because browsers can send only cookies with a stream of events. Returns as `askSession`. */
  async signIn(token) {
    const headers = { authorization: `Bearer ${encodeURI(token)}`, 'content-type': 'application/json' };
    const session = await askSession({ method: 'POST', headers });
    if (session.status !== 204) return session;
    this.#tabs.postMessage('in');
    this.#open();
    return session;
  }

  signOut() {
    this.#tabs.postMessage('out');
    return this.#end('', SIGNING_OUT, async () => {
      while ((await askSession({ method: 'DELETE' })).status !== 204) await pause(RETRY_MS);
    });
  }

  /** Empties the document at once, because a frozen node serves no new page. The page that is then loaded shows `why`. */
  async #end(why, meanwhile = ENDED, before = async () => {}) {
    if (this.#source === null) return;
    this.#source.close();
    this.#source = null;
    document.body = document.createElement('body');
    put(document.body, html`<p class="door" role="status">${meanwhile}</p>`);
    const ended = drafts.size > 0 ? `${why || ENDED} The text that you had typed was not saved, and is deleted.` : why;
    drafts.clear();
    storage('sessionStorage')?.setItem('session', String(sessionOfTab() + 1));
    history.replaceState({ ended }, '', withoutFilters());
    await before();
    location.reload();
  }
}
