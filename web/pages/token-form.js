// @ts-check
// Sends a form's call with a token. The cookie of the page admits no change, because it would also come with requests of other sites.
import { fromNode, jsonOf, NodeError } from '../api.js';
import { html } from '../markup.js';
import { filledIn, one } from './parts.js';

/** The reader's token, until the page is closed or loaded again. */
let token = '';

/** @param {string} given The token with which somebody has signed in. */
export function useToken(given) {
  token = encodeURI(given);
}

/** It stays hidden until the node asks for a token. */
export const TOKEN_FIELD = html`<label class="token" hidden>Your token, to confirm<input type="password" name="token" autocomplete="current-password"></label>`;

/**
 * Returns the node's answer. Throws a {@link NodeError}.
 * @param {HTMLElement} form It has {@link TOKEN_FIELD}.
 * @param {{ method: string, role: string, body: string }} call
 */
export async function sendForm(form, { method, role, body }) {
  const field = one(form, '.token');
  if (!field.hidden) token = encodeURI(filledIn(form).token?.trim() ?? '');
  const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  try {
    const answer = await jsonOf(await fromNode(`pq.v1.Decisions/${method}`, { method: 'POST', headers, body }));
    field.hidden = true;
    return answer;
  } catch (error) {
    const { refusal } = /** @type {NodeError} */ (error);
    if (refusal !== 'API_TOKEN' && refusal !== 'CLIENT_DENIED') throw error;
    field.hidden = false;
    throw new NodeError(`Enter a token with the role ${role}, and press the button again.`, refusal);
  }
}
