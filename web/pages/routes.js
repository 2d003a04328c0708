// @ts-check
// The addresses of the page. Every address that has no route shows the live view.
import { byId, html, put } from '../markup.js';
import { drawDecision } from './decision.js';
import { drawQueue } from './queue.js';
import { drawTable } from './table.js';
import { drawTry } from './try.js';

/**
 * The network as the live view knows it.
 * @typedef {object} Overview
 * @property {boolean} isDevelopment
 * @property {string[]} names
 * @property {string} self The name of this node.
 * @property {string} [problem] The code of this node's problem.
 * @property {string} status The sentences of the headline.
 * @property {string} approvals The stake that approves, in words. The next two are in words too.
 * @property {string} rejections
 * @property {string} quorum
 */

/**
 * The arguments of a route. `root` is new for each visit, and `signal` aborts when the reader leaves.
 * @typedef {object} Visit
 * @property {HTMLElement} root
 * @property {string[]} parts The groups of the route's pattern.
 * @property {URLSearchParams} query
 * @property {AbortSignal} signal
 * @property {import('../panels/proof.js').Proofs} proofs
 * @property {() => Overview} networkNow
 */

/** @type {{ path: RegExp, title: string, draw: (visit: Visit) => Promise<void> }[]} */
const ROUTES = [
  { path: /^#\/decisions\/?$/, title: 'Decisions', draw: drawTable },
  { path: /^#\/decisions\/([^/]+)$/, title: 'Decision', draw: drawDecision },
  { path: /^#\/reviews$/, title: 'Reviews', draw: drawQueue },
  { path: /^#\/try$/, title: 'Try a record', draw: drawTry },
];

let visit = new AbortController();

/**
 * Shows the route of the current address. Returns its title, or undefined for the live view.
 * @param {Pick<Visit, 'proofs' | 'networkNow'>} shared
 */
export function showRoute(shared) {
  visit.abort();
  visit = new AbortController();
  const [path = '', ...search] = location.hash.split('?');
  const route = ROUTES.find((each) => each.path.test(path));
  const root = document.createElement('div');
  byId('route').replaceChildren(root);
  byId('route').hidden = route === undefined;
  byId('live').hidden = route !== undefined;
  for (const link of document.querySelectorAll('nav a')) {
    const target = link.getAttribute('href') ?? '';
    link.ariaCurrent = (target === '#/' ? route === undefined : path.startsWith(target)) ? 'page' : null;
  }
  const parts = route?.path.exec(path)?.slice(1) ?? [];
  route
    ?.draw({ ...shared, root, parts, query: new URLSearchParams(search.join('?')), signal: visit.signal })
    .catch(({ message }) => put(root, html`<p class="card empty" role="alert">${message}</p>`));
  return route?.title;
}

/** The address of a search for an id or a key. @param {string} text */
export function searchAddress(text) {
  if (/^[0-9a-f]{64}$/i.test(text.trim())) return `#/decisions/${text.trim().toLowerCase()}`;
  return `#/decisions?${new URLSearchParams({ key: text })}`;
}
