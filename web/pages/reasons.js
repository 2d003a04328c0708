// @ts-check
// The section of a decision's page with this validator's reasons. Only reviewers get them.
import { html, put } from '../markup.js';
import { VERDICTS } from '../words.js';
import { REVIEWER_ADVICE, rulingIn, timeText, verdictLetter, visible } from './parts.js';
import { askAsReviewer } from './review.js';

/**
 * `ExplainResponse` of the API's schema as JSON.
 * @typedef {{ field: string, value: string, effect: number, absent?: boolean, code?: string, text?: string }} Field
 * @typedef {object} Reasons
 * @property {string} verdict
 * @property {string} [vote]
 * @property {boolean} [unrecorded]
 * @property {number} [p]
 * @property {number} approveBelow
 * @property {number} rejectAbove
 * @property {boolean} [changed]
 * @property {string[]} [notes]
 * @property {{ name: string, p?: number, reason?: string }[]} [models]
 * @property {{ name: string, verdict: string, reason?: string, rule?: string, isCheck?: boolean }[]} [modules]
 * @property {{ rarity: number, approveBelow: number, rejectAbove: number, members: { member?: string, isOwn?: boolean, rarity: number }[] }} [forests]
 * @property {Field[]} [contributions]
 * @property {{ name: string, value?: number, unknown?: string }[]} [windows]
 * @property {{ id: string, fromTime: string, untilTime?: string, checks?: string[] }} [policy]
 */

/** A longer value of a field is cut. The page shows the whole record elsewhere. */
const MAX_VALUE_LENGTH = 40;

/** @param {number | undefined} p */
const scoreText = (p) => (p === undefined ? 'no score' : `a risk score of ${p.toPrecision(3)}`);

/** @param {HTMLElement} body @param {import('./decision.js').Shown} shown */
export async function drawReasons(body, { answer, signal }) {
  const { id, record, accepted, review } = answer;
  // No model has judged a ruling, or the id that a ruling has approved.
  if (rulingIn(answer) !== undefined || (accepted && review?.state === 'RULED')) return;
  if (record === undefined) return;
  /** @type {Reasons | undefined} */
  const reasons = await askAsReviewer('Explain', id, signal);
  if (reasons === undefined) return put(body, html`<p>The reasons need the role review. ${REVIEWER_ADVICE}</p>`);
  const { p, approveBelow, rejectAbove, changed, policy, forests } = reasons;
  const { models = [], modules = [], contributions = [], windows = [], notes = [] } = reasons;
  const rows = [
    ...models.flatMap((model) => [
      [`model ${model.name}`, scoreText(model.p)],
      ...(model.reason === undefined ? [] : [['it writes', `“${model.reason}”`]]),
    ]),
    ...(forests?.members ?? []).map(({ member, isOwn, rarity }) => [
      isOwn ? 'own forest' : `forest of ${member}`,
      `rarity ${rarityText(rarity)}`,
    ]),
    ...modules.map(({ name, verdict, reason, rule, isCheck }) => [
      `${rule ? 'rule' : isCheck ? 'check' : 'module'} ${name}`,
      `${verdict === 'ABSTAIN' ? 'review' : verdict.toLowerCase()}${rule ? ` (${rule})` : ''}${reason ? `: ${reason}` : ''}`,
    ]),
    ...windows.map(({ name, value, unknown }) => [
      `window ${name} at the vote`,
      unknown ? 'unknown' : value === undefined ? 'missing' : String(Number(value.toPrecision(10))),
    ]),
    ...(policy === undefined ? [] : [[`policy ${policy.id.slice(0, 16)}`, periodText(policy)]]),
    ...(policy?.checks ? [['checks in this policy', policy.checks.join(', ')]] : []),
  ];
  const objection = modules.find(({ verdict, rule, isCheck }) => verdict === 'REJECT' && (rule || isCheck));
  put(
    body,
    html`${objection && html`<p><b>The ${objection.isCheck ? 'check' : 'rule'} "<bdi>${visible(objection.name)}</bdi>" objects, and no score outweighs that.</b></p>`}
    <p>${verdictText(reasons)}</p>
    <p>${(p !== undefined || !forests) && `This validator ${p === undefined ? 'shows' : 'has'} ${scoreText(p)}.`} ${p !== undefined && `It approves below ${approveBelow}, and rejects above ${rejectAbove}.`}
    ${forests && forestsText(forests)}
    ${changed && html`<b>Its models or rules have changed since the vote.</b>`}</p>
    ${contributions.length > 0 && bars(contributions)}
    <table class="pairs">${rows.map(([name = '', text = '']) => html`<tr><th><bdi>${visible(name)}</bdi></th><td><bdi>${visible(text)}</bdi></td></tr>`)}</table>
    <p>${notes.map(visible).join(' ')} These are the reasons of this validator alone. They are not certified.</p>`,
  );
}

/** @param {Reasons} reasons */
function verdictText({ verdict, vote, unrecorded, changed }) {
  const letter = verdictLetter(verdict);
  const late =
    vote === undefined &&
    !unrecorded &&
    ' The voting ended before its vote arrived, which is usual when the other votes are enough.';
  const when = changed || unrecorded ? ' by its present policy' : '';
  return html`This validator's verdict${when}: <b class="v-${letter}">${VERDICTS[letter].join(' ')}</b>.${late}`;
}

/** @param {number} rarity */
const rarityText = (rarity) => String(Number(rarity.toPrecision(3)));

/** @param {NonNullable<Reasons['forests']>} forests */
function forestsText({ rarity, approveBelow, rejectAbove }) {
  const limits = `This validator approves below ${rarityText(approveBelow)}, and rejects above ${rarityText(rejectAbove)}.`;
  return `The forests' mean rarity is ${rarityText(rarity)}. ${limits} A rarity of 100 means that one good record in 100 scores as high.`;
}

/** @param {NonNullable<Reasons['policy']>} policy */
function periodText({ fromTime, untilTime }) {
  if (untilTime === undefined) return `in use since ${timeText(fromTime)} UTC`;
  return `in use from ${timeText(fromTime)} until ${timeText(untilTime)} UTC`;
}

/** One bar for each field: to the left for approving, and to the right for rejecting. @param {Field[]} fields */
function bars(fields) {
  const most = Math.max(...fields.map(({ effect }) => Math.abs(effect)));
  const rows = fields.map(({ field, value, effect, absent, code, text }) => {
    const width = Math.max(0.4, (50 * Math.abs(effect)) / most);
    const shown = value.length > MAX_VALUE_LENGTH ? `${value.slice(0, MAX_VALUE_LENGTH)}…` : value;
    const wording = [code, text].filter((each) => each !== undefined).join(' ');
    const side = effect > 0 ? 'rejecting' : 'approving';
    return html`<tr><th><bdi>${visible(field)}</bdi> ${absent ? html`<i>is absent</i>` : html`= <bdi>${visible(shown)}</bdi>`}
      ${wording !== '' && html`<small><bdi>${visible(wording)}</bdi></small>`}</th>
      <td><svg viewBox="0 0 100 10" preserveAspectRatio="none" role="img" aria-label="speaks for ${side}" class="${effect > 0 ? 'v-R' : 'v-A'}">
      <rect x="${(effect > 0 ? 50 : 50 - width).toFixed(2)}" y="1" width="${width.toFixed(2)}" height="8"/><path d="M50 0V10"/></svg></td>
      <td>${effect > 0 ? '+' : '−'}${Math.abs(effect).toFixed(2)}</td></tr>`;
  });
  return html`<table class="contributions"><thead><tr><th>field</th><th>← approve · reject →</th><th title="in log-odds">effect</th></tr></thead><tbody>${rows}</tbody></table>`;
}
