// @ts-check
// Small parts that several routes use.
import { html } from '../markup.js';

/** The kind of the validators' own records about reviews. Nobody acts on them. */
export const RULING_KIND = 'pq.ruling';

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

/** The values of a form that are not empty. @param {HTMLElement} form */
export function filledIn(form) {
  const values = [...new FormData(/** @type {HTMLFormElement} */ (form))];
  return Object.fromEntries(values.filter(([, value]) => value !== '').map(([name, value]) => [name, String(value)]));
}
