// @ts-check
// Small parts that several routes use.
import { html } from '../markup.js';
import { tag } from '../words.js';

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

/** The tag of a decision. An approval that was not carried out must not look like one that was. @param {import('../api.js').Proposal} proposal */
export function decisionTag({ decision = '', accepted }) {
  return decision === 'APPROVED' && !accepted ? html`<span class="tag v-C">⇄ Not carried out</span>` : tag(decision[0]);
}

/** The values of a form that are not empty. @param {HTMLElement} form */
export function filledIn(form) {
  const values = [...new FormData(/** @type {HTMLFormElement} */ (form))];
  return Object.fromEntries(values.filter(([, value]) => value !== '').map(([name, value]) => [name, String(value)]));
}
