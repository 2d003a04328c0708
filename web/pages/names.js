// @ts-check
// Names the proposals in lists, by what the node shows to this reader.
import { fromNode, jsonOf } from '../api.js';
import { html } from '../markup.js';
import { sentence } from '../words.js';
import { readableOf } from './masks.js';
import { keyText, visible } from './parts.js';

const MAX_FIELDS = 8;
const MAX_CHARACTERS = 200;

/** The first fields of a record, in one line. @param {object} data */
export function fieldsText(data) {
  const text = Object.entries(data)
    .slice(0, MAX_FIELDS)
    .map(([field, value]) => `${field} ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join(', ');
  return visible(text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text);
}

/** The link to a proposal: its key, with its first fields below. @param {import('../api.js').Proposal} proposal @param {string} [summary] */
export function recordLink({ id, key, plainKey, record, plain }, summary) {
  const content = summary
    ? visible(sentence(summary))
    : fieldsText((plain?.record ?? (record && readableOf({ record })))?.data ?? {});
  const line = content && html`<bdi class="content">${content}</bdi>`;
  if (key !== undefined) return html`<a href="#/decisions/${id}"><bdi>${keyText(plainKey ?? key)}</bdi></a>${line}`;
  return html`<a href="#/decisions/${id}">${line || html`<span class="id">${id.slice(0, 12)}…</span>`}</a>`;
}

/**
 * Describes the proposals that are no records, such as payments, by id. Those that the node does not describe keep their ids as names.
 * @param {import('../api.js').Proposal[]} proposals @param {AbortSignal} signal @returns {Promise<Record<string, string>>}
 */
export async function summariesOf(proposals, signal) {
  const ids = proposals.filter(({ kind }) => kind === undefined).map(({ id }) => id);
  return ids.length === 0 ? {} : fromNode(`v1/summaries?ids=${ids}`, { signal }).then(jsonOf, () => ({}));
}
