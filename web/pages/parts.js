// @ts-check
// Small parts that several routes use.
import { html } from '../markup.js';
import { tag } from '../words.js';

/** The kind of the validators' own records about reviews. Nobody acts on them. */
export const RULING_KIND = 'pq.ruling';
const LABELS_KIND = 'pq.labels';

/** The advice for a reader who may not review. Its token needs the role `read` too, for the page. */
export const REVIEWER_ADVICE = html`Sign out, and sign in with a reviewer's token. The node's operator makes one with: <code>pq clients add NAME --role read,review --home HOME</code>`;

/** An element that must be there. @param {ParentNode} root @param {string} selector */
export const one = (root, selector) => /** @type {HTMLElement} */ (root.querySelector(selector));

/** @param {string} sign */
const escaped = (sign) => `\\u${sign.codePointAt(0)?.toString(16).padStart(4, '0')}`;

/** Shows control characters as in JSON. They are invisible, and some reverse the text around them. @param {string} text */
export const visible = (text) => text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escaped);

/** The text of {@link visible}, with the spaces that a browser hides, because they make two keys look alike. @param {string} key */
export const keyText = (key) => visible(key).replace(/(?! )\p{Zs}|^ | $|(?<= ) /gu, escaped);

/** `2026-01-31 12:00:00`, in UTC. @param {string} [time] */
export const timeText = (time) => time?.slice(0, 19).replace('T', ' ');

/** @param {string} id */
export const linkTo = (id) => html`<a href="#/decisions/${id}">${id.slice(0, 12)}…</a>`;

/** @param {string} verdict */
export const verdictLetter = (verdict) => (verdict === 'APPROVE' ? 'A' : verdict === 'REJECT' ? 'R' : '-');

/**
 * The content of the validators' own record: a ruling on the case `of`, or the begin of a kind's reviews. Undefined for other records.
 * @param {import('../api.js').Proposal} proposal @returns {{ of?: string, answer?: string, begin?: string } | undefined}
 */
export function rulingIn({ kind, key = '', record }) {
  if (kind !== RULING_KIND) return undefined;
  if (key.startsWith('begin/')) return { begin: key.slice('begin/'.length) };
  return /^[0-9a-f]{64}$/.test(key) ? { ...record?.data, of: key } : undefined;
}

/** The answer of the ruling, as the node names it. @param {import('../api.js').Proposal} proposal */
export const rulingOf = ({ review, evidence }) => review?.answer ?? evidence?.answer;

/**
 * The tag that says how a proposal has ended. Only an id with a yes looks like an approval.
 * @param {import('../api.js').Proposal} proposal
 */
export function decisionTag(proposal) {
  const { decision = '', accepted, act, copyOf, review } = proposal;
  /** @param {string} letter @param {string} text */
  const own = (letter, text) => html`<span class="tag v-${letter}">${text}</span>`;
  if (proposal.kind === RULING_KIND) return own('E', accepted ? 'Ruling' : 'Attempt at a ruling');
  if (proposal.kind === LABELS_KIND && accepted) return own('E', 'Published labels');
  if (copyOf !== undefined) return own('C', '⇄ Copy');
  if (review?.state === 'OPEN') return own('E', '… In review');
  if (review?.state === 'QUEUE_FULL') return own('E', '– Queue full');
  if (review?.state === 'RULED' && act === 'YES') return own('A', '✓ Approved in review');
  if (rulingOf(proposal) === 'REJECT') return own('R', '✕ Rejected in review');
  return decision === 'APPROVED' && !accepted ? own('C', '⇄ Not carried out') : tag(decision[0]);
}

/** Whether a client may act. @param {import('../api.js').Proposal} proposal */
export const actText = ({ act, kind }) =>
  kind === RULING_KIND ? '–' : ({ YES: 'Yes', NO: 'No', NOT_YET: 'Not yet' }[act] ?? 'Not yet');

/** The values of a form that are not empty. @param {HTMLElement} form */
export function filledIn(form) {
  const values = [...new FormData(/** @type {HTMLFormElement} */ (form))];
  return Object.fromEntries(values.filter(([, value]) => value !== '').map(([name, value]) => [name, String(value)]));
}
