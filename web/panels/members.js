// @ts-check
// Each member's votes on this member's records, and compared with the labels that were given at this node.
import { ask } from '../api.js';
import { byId, html, put } from '../markup.js';
import { percent } from '../words.js';
import { forestTables } from './forests.js';
import { drawRecentVotes } from './recent-votes.js';

/** Labels come rarely, and no event tells of them. */
const ASK_MS = 5000;
/** In a large committee, only the members that catch least are shown. */
const MAX_ROWS = 6;

let askedMs = Number.NEGATIVE_INFINITY;

export async function drawMembers() {
  if (performance.now() < askedMs + ASK_MS) return;
  askedMs = performance.now();
  // The headline tells when the node does not answer.
  const status = await ask('Status', { votes: true }).catch(() => null);
  if (status === null) return;
  const { recentVotes = [], votes = [], forests = [] } = status;
  drawRecentVotes(recentVotes);
  put(byId('member-tables'), html`${tableOf(votes)}${forestTables(forests)}`);
}

/** @typedef {{ validator: string, notJudging?: boolean, bad?: string, caught?: string, good?: string, refused?: string }} Votes */

/** @param {Votes[]} votes `MemberVotes` of the API's schema as JSON, which leaves out zeros. */
function tableOf(votes) {
  const rows = votes.map(({ validator, notJudging = false, bad = 0, caught = 0, good = 0, refused = 0 }) => ({
    ...{ validator, notJudging },
    ...{ bad: Number(bad), caught: Number(caught), good: Number(good), refused: Number(refused) },
  }));
  if (rows.every(({ bad, good }) => bad + good === 0)) return html``;
  /** @param {(typeof rows)[number]} row */
  const rank = ({ notJudging, bad, caught }) => (notJudging ? -1 : bad === 0 ? 2 : caught / bad);
  const shown = rows.length > MAX_ROWS ? rows.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_ROWS) : rows;
  return html`<table>
    <tr><th>By your labels</th><th>bad records caught</th><th>good records refused</th></tr>
    ${shown.map(
      (row) => html`<tr class="${row.notJudging && 'flagged'}"><td>${row.validator}</td>
        ${cellOf(row.caught, row.bad)}${cellOf(row.refused, row.good)}</tr>`,
    )}</table>
    ${shown.length < rows.length && html`<p class="note">${rows.length - shown.length} more are not shown.</p>`}
    ${shown.map(
      ({ validator, notJudging }) =>
        notJudging && html`<p class="flagged">${validator} is no better than approving everything.</p>`,
    )}`;
}

/** @param {number} part @param {number} all */
function cellOf(part, all) {
  return all === 0
    ? html`<td><small>unknown</small></td>`
    : html`<td>${percent(part / all)} <small>of ${all}</small></td>`;
}
