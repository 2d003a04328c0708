// Receives the messages of the node. After a lost connection, the browser connects again by itself. All other errors are handled here.
import { askSession } from './api.js';
import { parseJson } from './json.js';

const RETRY_MS = 1000;

export class Connection {
  #source;
  /** All tabs of a browser share one cookie, so each tells the others when it has changed that. */
  #tabs = new BroadcastChannel('session');

  /** `onHello` gets the first message of each new start, `onMessage` the others. `onRefused` gets the answer of `askSession`. */
  constructor({ onOpen, onHello, onMessage, onRefused, onSignIn }) {
    this.handlers = { onOpen, onHello, onMessage, onRefused, onSignIn };
    this.#tabs.addEventListener('message', ({ data }) => (data === 'in' ? this.#enter() : location.reload()));
    this.#open();
  }

  /** Replaces the stream, because two would tell each decision twice. */
  #open() {
    const { onHello, onMessage } = this.handlers;
    this.#source?.close();
    const source = new EventSource('v1/view');
    this.#source = source;
    source.addEventListener('open', () => this.handlers.onOpen());
    source.addEventListener('hello', ({ data }) => onHello(parseJson(data)));
    source.addEventListener('message', ({ data }) => onMessage(parseJson(data)));
    source.addEventListener('error', () => {
      if (source.readyState === EventSource.CLOSED) this.#askWhy(source);
    });
  }

  /** Asks the node why there are no events, because the browser does not say it. */
  async #askWhy(source) {
    const session = await askSession();
    if (source !== this.#source) return;
    if (session.status === 204) return this.#open();
    this.handlers.onRefused(session);
    // The node wants a token, so it would refuse every new try.
    if (session.status !== 401) setTimeout(() => this.#askWhy(source), RETRY_MS);
  }

  #enter() {
    this.handlers.onSignIn();
    this.#open();
  }

  /** Exchanges the token for a cookie, because browsers can send only cookies with a stream of events. Returns as `askSession`. */
  async signIn(token) {
    const headers = { authorization: `Bearer ${encodeURI(token)}`, 'content-type': 'application/json' };
    const session = await askSession({ method: 'POST', headers });
    if (session.status !== 204) return session;
    this.#tabs.postMessage('in');
    this.#enter();
    return session;
  }

  /** Ends the session, and deletes everything that its tabs know. Returns false if the node does not answer. */
  async signOut() {
    if ((await askSession({ method: 'DELETE' })).status !== 204) return false;
    this.#tabs.postMessage('out');
    location.reload();
    return true;
  }
}
