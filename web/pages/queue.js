// @ts-check
// The queue of reviews: the open cases at this node, the oldest first.
import { ask, pause } from '../api.js';
import { html, put } from '../markup.js';
import { recordLink } from './names.js';
import { REVIEWER_ADVICE, timeText, visible } from './parts.js';
import { causeList, findingText } from './review.js';
import { stateOf, withDetails } from './state.js';

/**
 * `ListReviewsResponse` of the API's schema as JSON.
 * @typedef {object} Queue
 * @property {import('./review.js').Case[]} [cases]
 * @property {string} [next]
 * @property {number} [open]
 * @property {number} [unanswered]
 * @property {string[]} [kinds]
 * @property {string[]} [waitingKinds]
 */

const PAGE_ROWS = 50;
/** Milliseconds between two questions to the node. */
const POLL_MS = 3000;
/** A place behind every case, so that the answer has only the figures. */
const END_OF_QUEUE = '999999999999999.0';

/**
 * Keeps the number of open cases current while `isShown`. It is undefined if the node does not tell it to this reader.
 * @param {{ openCases?: number | undefined }} network @param {() => boolean} isShown @param {AbortSignal} signal
 */
export async function countCases(network, isShown, signal) {
  for (let isRefused = false; !isRefused && !signal.aborted;) {
    if (isShown()) {
      network.openCases = await ask('ListReviews', { after: END_OF_QUEUE }).then(
        (/** @type {Queue} */ { open = 0 }) => open,
        ({ refusal }) => {
          isRefused = refusal === 'CLIENT_DENIED' || refusal === 'API_TOKEN';
          return undefined;
        },
      );
    }
    await pause(POLL_MS);
  }
}

/** @param {import('./routes.js').Visit} visit */
export async function drawQueue({ root, query, signal }) {
  const unanswered = !query.has('all');
  while (!signal.aborted) {
    try {
      const request = { unanswered, limit: PAGE_ROWS, after: query.get('after') ?? '' };
      /** @type {Queue} */
      const queue = await ask('ListReviews', request, signal);
      const proposals = await withDetails(queue.cases?.map(({ proposal }) => proposal) ?? []);
      put(root, queueOf(queue, proposals, unanswered));
    } catch (error) {
      const { refusal, message } = /** @type {import('../api.js').NodeError} */ (error);
      const isDenied = refusal === 'CLIENT_DENIED';
      const text = isDenied ? html`The queue needs the role review. ${REVIEWER_ADVICE}` : message;
      put(root, html`<p class="card empty" role="alert">${text}</p>`);
      if (isDenied) return;
    }
    await pause(POLL_MS);
  }
}

/** @param {Queue} queue @param {import('../api.js').Proposal[]} detailed @param {boolean} isUnanswered */
function queueOf(
  { cases = [], next, open = 0, unanswered = 0, kinds = [], waitingKinds = [] },
  detailed,
  isUnanswered,
) {
  if (kinds.length + waitingKinds.length === 0) {
    return html`<header class="head"><h1>Reviews</h1>
      <p>This validator reviews nothing. Give it the setting <code>review</code>, or run <code>pq testnet start --review</code>.</p></header>`;
  }
  const rows = cases.map((open, i) => {
    const { proposal, finding, sender = '' } = open;
    const { tag, cause } = stateOf(detailed[i] ?? proposal);
    // The list of the case names the rules itself.
    return html`<tr><td>${tag}<br>due ${timeText(proposal.review?.deadline)}</td>
      <td>${recordLink(proposal)}${proposal.review?.earlier && ' (reconsidered)'}${!detailed[i]?.cause?.rule && cause && html`<p class="cause">${cause}</p>`}${causeList(open)}</td>
      <td>${proposal.kind} from <bdi>${visible(sender)}</bdi></td><td>${findingText(finding, false)}</td></tr>`;
  });
  const table = html`<table class="rows"><thead><tr><th>Deadline (UTC)</th><th>Record, and why it waits</th><th>Kind and sender</th><th>This validator says</th></tr></thead>
    <tbody>${rows}</tbody></table>`;
  const all = isUnanswered ? '' : 'all&';
  return html`<header class="head"><h1>Reviews</h1>
    <p>Undecided records wait here for a ruling. Open: ${open}. Without a finding of this validator: ${unanswered}.
    ${waitingKinds.length > 0 && `Reviews of ${waitingKinds.join(', ')} begin when every member has the setting and is connected.`}</p></header>
    <section class="card queue">${rows.length === 0 ? html`<p>No case waits for you.</p>` : table}
    <footer class="actions">
      ${isUnanswered ? html`<a href="#/reviews?all">Show all open cases</a>` : html`<a href="#/reviews">Show only the unanswered</a>`}
      ${next && html`<a href="#/reviews?${all}after=${next}">Later cases</a>`}</footer></section>`;
}
