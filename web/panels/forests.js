// @ts-check
// Each member's forest at this node: its age, and the records that only it has stopped.
import { html } from '../markup.js';
import { visible } from '../pages/parts.js';

/** In a large committee, only the forests with a problem and those that stop most are shown. */
const MAX_ROWS = 6;
/** @type {[string, number][]} */
const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
];

/**
 * `MemberForest` of the API's schema as JSON, which leaves out zeros.
 * @typedef {{ kind: string, member?: string, ageMs?: number, judged?: string, stoppedAlone?: string, isGuarded?: boolean, isRefused?: boolean }} Forest
 */

/** One table for each kind. @param {Forest[]} forests */
export function forestTables(forests) {
  const kinds = [...new Set(forests.map(({ kind }) => kind))];
  return kinds.map((kind) =>
    tableOf(
      kind,
      forests.filter((forest) => forest.kind === kind),
    ),
  );
}

/** @param {string} kind @param {Forest[]} forests */
function tableOf(kind, forests) {
  /** @param {Forest} forest */
  const rank = ({ isGuarded, isRefused, stoppedAlone }) =>
    isGuarded || isRefused ? Number.MAX_VALUE : Number(stoppedAlone ?? 0);
  const shown = forests.length > MAX_ROWS ? forests.toSorted((a, b) => rank(b) - rank(a)).slice(0, MAX_ROWS) : forests;
  return html`<table class="forests">
    <tr><th>Forests for ${kind}</th><th>age</th><th>records that only it stopped</th></tr>
    ${shown.map(rowOf)}</table>
    ${shown.length < forests.length && html`<p class="note">${forests.length - shown.length} more are not shown.</p>`}
    ${shown.map(problemOf)}`;
}

/** @param {Forest} forest */
function rowOf({ member = 'this node', ageMs, judged = '0', stoppedAlone = '0', isGuarded }) {
  return html`<tr class="${isGuarded && 'flagged'}"><td><bdi>${visible(member)}</bdi></td>
    <td>${ageMs === undefined ? html`<small>no forest</small>` : ageText(ageMs)}</td>
    <td>${judged !== '0' && html`${stoppedAlone} <small>of ${judged}</small>`}</td></tr>`;
}

/** @param {Forest} forest */
function problemOf({ member = '', isGuarded, isRefused }) {
  const name = html`<bdi>${visible(member)}</bdi>`;
  return html`${isGuarded && html`<p class="flagged">The forest of ${name} alone rejects too many records. This node abstains on them.</p>`}
    ${isRefused && html`<p class="flagged">The newest forest of ${name} is refused: pq status says why.</p>`}`;
}

/** @param {number} ms */
function ageText(ms) {
  const [unit, size] = UNITS.find(([, each]) => ms >= each) ?? ['s', 1000];
  return `${Math.floor(ms / size)} ${unit}`;
}
