// @ts-check
// A form that proposes one record to a development network. It is filled with the fields that the node's model reads.
import { kindsOfNode } from '../api.js';
import { parseJson } from '../json.js';
import { html, put } from '../markup.js';
import { drafts, keepDraft } from './drafts.js';
import { filledIn, one } from './parts.js';
import { sendForm, TOKEN_FIELD } from './token-form.js';

/** The kind that is offered if the node names none. */
export const ANY_KIND = 'order';

/** @param {import('./routes.js').Visit} visit */
export async function drawTry({ root, signal, networkNow }) {
  if (!networkNow().isDevelopment)
    throw new Error('Records can be tried only on a development network: run pq testnet start.');
  const all = await kindsOfNode(signal);
  const named = all.filter(({ kind }) => kind !== '*');
  const offered = named.length > 0 ? named : all.map((each) => ({ ...each, kind: ANY_KIND }));
  const kinds = offered.map(({ kind, fields, rules = [] }) => ({ kind, fields: [...rules, ...fields] }));
  /** @param {string} kind */
  const textFor = (kind) => JSON.stringify(dataOf(kinds.find((each) => each.kind === kind)?.fields ?? []), null, 2);
  const first = kinds[0]?.kind ?? ANY_KIND;
  let prefilled = textFor(first);
  put(
    root,
    html`<header class="head"><h1>Try a record</h1><p>Change the values, and let the validators of this development network decide.</p></header>
    <form class="card fields try">
      <label>Kind<input name="kind" value="${first}" list="kinds" required autocapitalize="off"></label>
      <label>Key, if you want one<input name="key" autocapitalize="off" spellcheck="false"></label>
      <label class="wide">Data, as JSON<textarea name="data" rows="12" required spellcheck="false">${prefilled}</textarea></label>
      ${TOKEN_FIELD}
      <div class="actions wide"><button type="submit" class="primary">Decide</button><p role="alert"></p></div>
      <datalist id="kinds">${kinds.map(({ kind }) => html`<option value="${kind}"></option>`)}</datalist>
    </form>`,
  );
  const [form, problem] = [one(root, 'form'), one(root, '[role=alert]')];
  const area = /** @type {HTMLTextAreaElement} */ (one(root, 'textarea'));
  const button = /** @type {HTMLButtonElement} */ (one(root, 'button'));
  one(root, '[name=kind]').addEventListener('input', () => {
    const { kind = '' } = filledIn(form);
    if (area.value !== prefilled || !kinds.some((each) => each.kind === kind)) return;
    prefilled = textFor(kind);
    area.value = prefilled;
  });
  keepDraft(form, 'try');
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    const { kind, key = '', data = '' } = filledIn(form);
    button.disabled = true;
    try {
      const value = parseJson(data);
      if (typeof value !== 'object' || value === null || Array.isArray(value))
        throw new Error('The data of a record is a JSON object, such as {"amount": 5000}. Send one record at a time.');
      // The text is sent as it is, so that the node refuses a field that is there twice.
      const body = `{"record":{"kind":${JSON.stringify(kind)},${key && `"key":${JSON.stringify(key)},`}"data":${data}}}`;
      const { id } = await sendForm(form, { method: 'Propose', role: 'propose', body });
      drafts.delete('try');
      if (!signal.aborted) location.hash = `#/decisions/${id}`;
    } catch (error) {
      const { message } = /** @type {Error} */ (error);
      problem.textContent = error instanceof SyntaxError ? `The data is no JSON: ${message}` : message;
      button.disabled = false;
    }
  });
}

/** A record with a value of the right type in each field. @param {import('../api.js').Kind['fields']} fields */
function dataOf(fields) {
  const data = Object.create(null);
  for (const { path, wants, categories, isBoolean } of fields) {
    const names = path.split('.');
    const last = names.pop() ?? '';
    let group = data;
    for (const name of names) {
      if (typeof group[name] !== 'object') group[name] = Object.create(null);
      group = group[name];
    }
    // An empty text counts as a missing one.
    group[last] = isBoolean ? false : (categories?.[0] ?? (wants === 'number' ? 0 : 'example'));
  }
  return data;
}
