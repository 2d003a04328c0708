// @ts-check
// Names the proposals in lists, by what the node shows to this reader.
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

/** The link to a proposal: its key, with its first fields below. @param {import('../api.js').Proposal} proposal */
export function recordLink({ id, key, plainKey, record, plain, summary }) {
  const content = summary
    ? visible(sentence(summary.text))
    : fieldsText((plain?.record ?? (record && readableOf({ record })))?.data ?? {});
  const line = content && html`<bdi class="content">${content}</bdi>`;
  if (key !== undefined) return html`<a href="#/decisions/${id}"><bdi>${keyText(plainKey ?? key)}</bdi></a>${line}`;
  return html`<a href="#/decisions/${id}">${line || html`<span class="id">${id.slice(0, 12)}…</span>`}</a>`;
}
