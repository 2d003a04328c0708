// @ts-check
// Sends a form's call with a token. The cookie of the page admits no change, because it would also come with requests of other sites.
import { askSession, fromNode, jsonOf, NO_ANSWER, NodeError } from '../api.js';
import { html } from '../markup.js';
import { filledIn, one } from './parts.js';

/** The reader's token, until the page is closed or loaded again, or until somebody else signs in. */
let token = '';

/** @param {string} given The token with which somebody has signed in. */
export function useToken(given) {
  token = encodeURI(given);
}

/** It stays hidden until the node asks for a token. */
export const TOKEN_FIELD = html`<label class="token" hidden>Your token, to confirm<input type="password" name="token" autocomplete="current-password"></label>`;

/** True if the token is that of the client who is signed in now. Another tab may have changed that. Throws a {@link NodeError}. */
async function isOfReader() {
  const answers = await Promise.all([askSession(), askSession({ headers: { authorization: `Bearer ${token}` } })]);
  if (answers.some(({ status }) => status === 0 || status >= 500)) throw new NodeError(NO_ANSWER, '');
  const [reader, holder] = answers;
  return reader.status === 204 && holder.status === 204 && reader.client === holder.client;
}

/**
 * Returns the node's answer. Throws a {@link NodeError}.
 * @param {HTMLElement} form It has {@link TOKEN_FIELD}.
 * @param {{ method: string, role: string, body: string }} call
 */
export async function sendForm(form, { method, role, body }) {
  const field = one(form, '.token');
  if (!field.hidden) token = encodeURI(filledIn(form).token?.trim() ?? '');
  else if (token !== '' && !(await isOfReader())) token = '';
  const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  try {
    const answer = await jsonOf(await fromNode(`pq.v1.Decisions/${method}`, { method: 'POST', headers, body }));
    field.hidden = true;
    /** @type {HTMLInputElement} */ (one(field, 'input')).value = '';
    return answer;
  } catch (error) {
    const { refusal } = /** @type {NodeError} */ (error);
    if (refusal !== 'API_TOKEN' && refusal !== 'CLIENT_DENIED') throw error;
    field.hidden = false;
    throw new NodeError(`Enter a token with the role ${role}, and press the button again.`, refusal);
  }
}
