// @ts-check
// How each member has voted on the newest records of this member's clients.
import { byId, html, put } from '../markup.js';
import { visible } from '../pages/parts.js';
import { percent } from '../words.js';

/** With more kinds or members, those that approve least are shown. */
const MAX_KINDS = 3;
const MAX_ROWS = 6;

/**
 * `RecentVotes` of the API's schema as JSON, which leaves out zeros.
 * @typedef {{ kind: string, validator: string, approved?: number, rejected?: number, abstained?: number, missed?: number, isNamed?: boolean }} Votes
 */

let hadWarning = false;

/** The tables unfold when a warning begins. Otherwise the reader opens them, so that the page fits a screen. @param {Votes[]} all */
export function drawRecentVotes(all) {
  const hasWarning = all.some(({ isNamed }) => isNamed);
  const details = /** @type {HTMLDetailsElement} */ (byId('recent-votes'));
  details.hidden = all.length === 0;
  if (hasWarning && !hadWarning) details.open = true;
  hadWarning = hasWarning;
  put(byId('recent-vote-tables'), tablesOf(all));
}

/** One table for each kind. @param {Votes[]} all */
function tablesOf(all) {
  const kinds = [...new Set(all.toSorted(byUrgency).map(({ kind }) => kind))];
  const tables = kinds
    .slice(0, MAX_KINDS)
    .sort()
    .map((kind) => tableOf(all.filter((votes) => votes.kind === kind)));
  return html`${tables}${kinds.length > MAX_KINDS && html`<p class="note">pq status shows ${kinds.length - MAX_KINDS} more kinds.</p>`}`;
}

/** @param {Votes} votes */
function countsOf({ approved = 0, rejected = 0, abstained = 0, missed = 0 }) {
  return [approved, rejected, abstained, missed];
}

/** @param {Votes} votes */
function recordsOf(votes) {
  return countsOf(votes).reduce((sum, count) => sum + count);
}

/** @param {Votes} a @param {Votes} b */
function byUrgency(a, b) {
  /** @param {Votes} votes */
  const rank = (votes) => (votes.isNamed ? -1 : (votes.approved ?? 0) / recordsOf(votes));
  return rank(a) - rank(b);
}

/** @param {Votes[]} members Those of one kind. */
function tableOf(members) {
  const first = /** @type {Votes} */ (members[0]);
  const records = recordsOf(first);
  const shown = members.length > MAX_ROWS ? members.toSorted(byUrgency).slice(0, MAX_ROWS) : members;
  const rows = shown.map(
    (votes) => html`<tr class="${votes.isNamed && 'flagged'}"><td><bdi>${visible(votes.validator)}</bdi></td>
      ${countsOf(votes).map((count) => html`<td>${percent(count / records)}</td>`)}</tr>`,
  );
  return html`<table class="recent-votes">
    <tr><th>Your last ${records} of kind ${first.kind}</th><th>approves</th><th>rejects</th><th>leaves open</th><th>misses</th></tr>
    ${rows}</table>
    ${shown.length < members.length && html`<p class="note">${members.length - shown.length} more are not shown.</p>`}`;
}
