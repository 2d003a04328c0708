// @ts-check
// The table of all final decisions. Its filters are in the address, so a link shows the same table to a colleague.
import { ask, kindsOfNode, read } from '../api.js';
import { html, put } from '../markup.js';
import { DECISION_NAMES, DECISIONS } from '../words.js';
import { recordLink } from './names.js';
import { filledIn, keyText, one, timeText } from './parts.js';
import { causeText, replacedIn, stateOf, withDetails } from './state.js';
import { ANY_KIND } from './try.js';

/** @typedef {import('../api.js').Proposal} Proposal */

const PAGE_ROWS = 50;
/** The API knows no later moment. */
const LAST_TIME_MS = Date.parse('9999-12-31T23:59:59Z');
/** Calls for one click. A filter that matches little gives empty pages, and the node must not be kept busy for ever. */
const MAX_CALLS = 50;
const DAY_MS = 86_400_000;
/** The summaries of gradients and other steps of learning begin with this. They would crowd out the records. */
const LEARNING = 'learning of ';
/** The record in which `pq client` publishes the labels of its samples. */
const SAMPLE_LABELS = 'devnet.samples';
/** On a narrower screen, the filters are folded until the reader opens them. */
const WIDE = '(min-width: 701px)';
const EXACT_KEY =
  'A key must match exactly, and an id needs all its 64 digits. For a record that still waits, give its kind too.';

/** @param {import('./routes.js').Visit} visit */
export async function drawTable({ root, query, signal }) {
  const kinds = (await kindsOfNode(signal)).map(({ kind }) => kind).filter((kind) => kind !== '*');
  put(
    root,
    html`<header class="head"><h1>Decisions</h1><p>The final decisions that this node keeps and you may see, without steps of learning. Open one, and your browser checks its proof.</p></header>
    <section class="card">${filters(query, kinds)}<div class="waiting"></div>
      <table class="rows decided" hidden><thead><tr><th>Time (UTC)</th><th>Record</th><th>Kind</th><th>Decision</th><th>Proposer</th><th>Act on it</th></tr></thead><tbody></tbody></table>
      <footer class="actions"><p role="status"></p><button type="button" hidden></button></footer>
    </section>`,
  );
  const [form, status, more] = [one(root, 'form'), one(root, '[role=status]'), one(root, 'footer button')];
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const hash = `#/decisions?${new URLSearchParams(filledIn(form))}`.replace(/\?$/, '');
    // The same filters again fetch the newest decisions.
    if (location.hash === hash) dispatchEvent(new HashChangeEvent('hashchange'));
    else location.hash = hash;
  });

  /** The proposals of the rows, the newest first. @type {Proposal[]} */
  let rows = [];
  let warning = '';
  /** @param {object} request @returns {Promise<string>} The token of the next page. */
  const addPage = async (request) => {
    const asked = { ...request, rulings: true, pageSize: PAGE_ROWS };
    // Records come with the votes. If the node cannot read one of them, it may still list the decisions.
    const page = await ask('List', { ...asked, votes: true }, signal).catch(() => ask('List', asked, signal));
    const { proposals = [], nextPageToken = '' } = page;
    warning = page.warning ?? '';
    const found = (await withDetails(proposals)).filter((each) => isShown(each, query));
    const sorted = [...rows, ...found].sort((a, b) => (String(a.cursor) < String(b.cursor) ? 1 : -1));
    const isReplaced = replacedIn(sorted);
    rows = sorted.filter((_, i) => !isReplaced[i]);
    put(one(root, 'tbody'), html`${rows.map(rowOf)}`);
    one(root, 'table').hidden = rows.length === 0;
    return nextPageToken;
  };
  let pageToken = '';
  let isUndecided = false;
  const load = async (wanted = rows.length + PAGE_ROWS) => {
    more.hidden = true;
    status.textContent = 'Searching…';
    try {
      const filter = filterOf(query);
      if (query.get('key') && pageToken === '') {
        const lines = await undecidedUnder(query, kinds, signal);
        put(one(root, '.waiting'), html`${lines}`);
        isUndecided = lines.length > 0;
      }
      // Only kind and key together have an index. It gives the likely rows at once, while the search of all kinds goes on.
      if (query.get('key') && !query.get('kind') && pageToken === '') {
        for (const kind of kinds) await addPage({ ...filter, kind });
      }
      let calls = 0;
      do pageToken = await addPage({ ...filter, pageToken });
      while (pageToken !== '' && rows.length < wanted && ++calls < MAX_CALLS);
      const key = query.get('key') ?? '';
      // A key may end with a blank, but mostly the blank was copied by mistake.
      if (rows.length === 0 && !isUndecided && pageToken === '' && key !== key.trim())
        return location.replace(
          `#/decisions?${new URLSearchParams({ ...Object.fromEntries(query), key: key.trim() })}`,
        );
      const count = countText(rows.length, pageToken === '', query.size > 0);
      const note = warning || (rows.length === 0 && !isUndecided && query.get('key') ? EXACT_KEY : '');
      status.textContent = note === '' ? count : `${count.replace(/\.$/, '')}. ${note}`;
      more.textContent = rows.length < wanted ? 'Search older decisions' : 'Show older decisions';
      more.hidden = pageToken === '';
    } catch (error) {
      status.textContent = /** @type {Error} */ (error).message;
      more.textContent = 'Try again';
      more.hidden = false;
    }
  };
  more.addEventListener('click', () => load());
  // After Back, as many rows are fetched again, because reviews may have changed them.
  const notePlace = () => history.replaceState({ ...history.state, rows: rows.length, scrollY }, '');
  one(root, 'tbody').addEventListener('click', notePlace);
  const left = history.state;
  await load(Math.max(left?.rows ?? 0, PAGE_ROWS));
  if (left?.scrollY !== undefined && !signal.aborted) scrollTo(0, left.scrollY);
}

/** The node filters by the vote and the proposer of an id, and a review changes both. @param {Proposal} proposal @param {URLSearchParams} query */
function isShown({ review, proposer, kind, summary }, query) {
  if (summary?.text.startsWith(LEARNING) || kind === SAMPLE_LABELS) return false;
  if (review?.state !== 'RULED') return true;
  return query.get('decision')?.toUpperCase() !== 'EXPIRED' && (query.get('proposer') || proposer) === proposer;
}

/**
 * Lines about the records under the key of an address that are vetoed, or not final yet. The node finds the latter only by kind and key.
 * Without a kind, this tries those that the models name, and those of the newest decisions.
 * @param {URLSearchParams} query @param {string[]} named @param {AbortSignal} signal
 */
async function undecidedUnder(query, named, signal) {
  const { key = '', kind } = Object.fromEntries(query);
  /** @type {{ proposals?: Proposal[] }} */
  const { proposals = [] } = kind ? {} : await ask('List', { pageSize: PAGE_ROWS }).catch(() => ({}));
  const kinds = new Set(kind ? [kind] : [...named, ANY_KIND, ...proposals.flatMap((each) => each.kind ?? [])]);
  signal.throwIfAborted();
  const found = await Promise.all([...kinds].map((each) => ask('Get', { kind: each, key }).catch(() => undefined)));
  /** @type {{ vetoes: { kind: string, time: string, cause: import('../api.js').Cause }[], isWhole: boolean }} */
  const { vetoes, isWhole } = await read(`v1/vetoes?${new URLSearchParams({ key })}`, signal);
  return [
    ...found
      .filter((each) => each !== undefined && each.state !== 'FINAL')
      .map((each) => html`<p>${recordLink(each)} of kind ${each.kind} waits for its decision.</p>`),
    ...vetoes
      .filter((each) => !kind || each.kind === kind)
      .map(
        (each) => html`<p><span class="tag v-R">✕ Refused by a veto</span> <b><bdi>${keyText(key)}</bdi></b>
        of kind ${each.kind}, at ${timeText(each.time)} UTC. ${causeText(each.cause)}</p>`,
      ),
    ...(isWhole
      ? []
      : [html`<p>Older vetoes were not searched. The operator finds them with <code>pq audit</code>.</p>`]),
  ];
}

/** @param {URLSearchParams} query @param {string[]} kinds */
function filters(query, kinds) {
  const chosen = query.get('decision')?.toUpperCase();
  const decisions = /** @type {(keyof typeof DECISIONS)[]} */ (Object.keys(DECISIONS)).map((letter) => {
    const name = DECISION_NAMES[letter];
    return html`<option value="${name.toLowerCase()}" ${name === chosen && 'selected'}>${DECISIONS[letter][1]}</option>`;
  });
  return html`<details ${matchMedia(WIDE).matches && 'open'}><summary>Filters${query.size > 0 && `: ${[...query.values()].map(keyText).join(', ')}`}</summary><form class="fields filters" aria-label="Filters">
    <label class="wide">Key<input name="key" value="${query.get('key')}" autocapitalize="off" spellcheck="false"></label>
    <label>Kind<input name="kind" value="${query.get('kind')}" list="kinds" autocapitalize="off"></label>
    <label>Decision<select name="decision"><option value="">Any</option>${decisions}</select></label>
    <label>Proposer<input name="proposer" value="${query.get('proposer')}" autocapitalize="off"></label>
    <label>First day (UTC)<input type="date" name="from" value="${query.get('from')}"></label>
    <label>Last day (UTC)<input type="date" name="to" value="${query.get('to')}"></label>
    <button type="submit" class="primary">Show</button>
    <datalist id="kinds">${kinds.map((kind) => html`<option value="${kind}"></option>`)}</datalist></form></details>`;
}

/** The fields of `List` for the filters of an address. @param {URLSearchParams} query */
function filterOf(query) {
  const { key, kind, decision, proposer, from, to } = Object.fromEntries(query);
  /** @param {string | undefined} day @param {number} laterMs */
  const timeOf = (day, laterMs) => {
    if (!day) return undefined;
    const ms = Date.parse(`${day}T00:00:00Z`);
    // Date.parse reads 30 February as a day in March.
    if (Number.isNaN(ms) || !new Date(ms).toISOString().startsWith(day))
      throw new Error('A day in the address is not like 2026-01-31: choose it again.');
    return new Date(Math.min(Math.max(ms + laterMs, 0), LAST_TIME_MS));
  };
  const times = { startTime: timeOf(from, 0), endTime: timeOf(to, DAY_MS) };
  if (from && to && from > to) throw new Error('The first day is after the last day: choose them again.');
  return { key, kind, proposer, decision: decision?.toUpperCase() || undefined, ...times };
}

/** @param {Proposal} proposal */
function rowOf(proposal) {
  const { tag, cause, act } = stateOf(proposal);
  const { kind, decideTime, proposer, review, copyOf } = proposal;
  // A ruled record stands at the place of its ruling. Its copy stays where it was decided.
  const time = (copyOf === undefined && !proposal.accepted && review?.ruleTime) || decideTime;
  return html`<tr><td>${timeText(time)}</td><td>${recordLink(proposal)}${cause && html`<p class="cause">${cause}</p>`}</td>
    <td>${kind ?? '–'}</td><td>${tag}</td><td>${proposer ?? '–'}</td><td>${act}</td></tr>`;
}

/** @param {number} count @param {boolean} isComplete @param {boolean} isFiltered */
function countText(count, isComplete, isFiltered) {
  if (count === 0 && !isComplete) return 'No match among the newest decisions.';
  if (count === 0) return isFiltered ? 'No final decision at this node matches.' : 'Nothing has been decided yet.';
  return `${count} ${count === 1 ? 'decision' : 'decisions'}${isComplete ? '' : ' so far'}`;
}
