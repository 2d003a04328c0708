// Receives the messages of the node. After a lost connection, the browser connects again by itself. All other errors are handled here.
import { parseJson } from './json.js';

const RETRY_MS = 1000;

const sessionStatus = (init) =>
  fetch('v1/session', init).then(
    (response) => response.status,
    () => 0,
  );

export class Connection {
  /** `onHello` gets the first message of each new start, `onMessage` the others. `onRefused` gets the HTTP status, or 0 if nobody answers. */
  constructor({ onHello, onMessage, onRefused }) {
    this.handlers = { onHello, onMessage, onRefused };
    this.open();
  }

  open() {
    const { onHello, onMessage } = this.handlers;
    const source = new EventSource('v1/view');
    source.addEventListener('hello', ({ data }) => onHello(parseJson(data)));
    source.addEventListener('message', ({ data }) => onMessage(parseJson(data)));
    source.addEventListener('error', () => {
      if (source.readyState === EventSource.CLOSED) this.#askWhy();
    });
  }

  /** Asks the node why there are no events, because the browser does not say it. */
  async #askWhy() {
    const status = await sessionStatus();
    if (status === 204) return this.open();
    this.handlers.onRefused(status);
    // The node wants a token, so it would refuse every new try.
    if (status !== 401) setTimeout(() => this.#askWhy(), RETRY_MS);
  }

  /** Exchanges the token for a cookie, because browsers can send only cookies with a stream of events. Returns the status, or 0 if nobody answers. */
  async signIn(token) {
    const headers = { authorization: `Bearer ${encodeURI(token)}`, 'content-type': 'application/json' };
    const status = await sessionStatus({ method: 'POST', headers });
    if (status === 204) this.open();
    return status;
  }

  /** Deletes the cookie, and then everything that the page knows. Returns false if the node does not answer. */
  async signOut() {
    const isDone = (await sessionStatus({ method: 'DELETE' })) === 204;
    if (isDone) location.reload();
    return isDone;
  }

  /** True if the page has got in with a cookie. */
  async isSignedIn() {
    const response = await fetch('v1/session').catch(() => undefined);
    return response?.headers.has('pq-signed-in') === true;
  }
}
