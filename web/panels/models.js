// How sure the models are, and how often they are right.
import { ENOUGH } from '../known/scores.js';
import { byId, html, isInUse, put } from '../markup.js';
import { listed, percent } from '../words.js';
import { drawMembers } from './members.js';

/** In a large committee, only the models that are wrong most often are shown. */
const MAX_ROWS = 6;
const MAX_WORST = 5;
const MAX_UNSURE = 4;
/** The lowest value of the scale. */
const LEAST = 0.5;

/** Without labels, nobody knows who is right. */
export const modelsTitle = ({ hasLabels }) => (hasLabels ? 'Are the models right?' : 'Do the models agree?');

export function drawModels({ scores, names }) {
  put(byId('models-what'), html`${modelsTitle(scores)}`);
  void drawMembers();
  if (isInUse(byId('models'))) return;
  const { judged, unanimous, unsure, hasLabels, tallies } = scores;
  const most = names.flatMap((name, i) => (unsure[i] > 0 ? [[name, unsure[i]]] : [])).sort(([, a], [, b]) => b - a);
  const open = most.slice(0, MAX_UNSURE).map(([name, count]) => `${name} on ${count}`);
  const others = most.length > MAX_UNSURE ? ', among others' : '';
  const agreed = html`All said yes, or all no, on <b>${unanimous} of ${judged}</b> proposals.
    ${open.length > 0 && `Unsure, and left out below: ${listed(open)}${others}.`}`;
  put(byId('models-say'), judged === 0 ? html`No votes yet.` : agreed);
  const rows = tallies.map(({ count, sure, right }, i) => ({
    name: names[i],
    count,
    unsure: unsure[i],
    sure: sure / count,
    right: right / count,
  }));
  const measure = hasLabels ? 'is right' : 'agrees with the decision';
  const isMany = rows.length > MAX_ROWS;
  const shown = isMany
    ? rows
        .filter(({ count }) => count > 0)
        .sort((a, b) => a.right - b.right)
        .slice(0, MAX_WORST)
    : rows;
  put(
    byId('models'),
    html`${shown.map((row) => rowOf(row, measure, scores.areHidden))}${isMany && html`<li class="note">${rows.length - shown.length} more are not shown</li>`}`,
  );
  put(
    byId('models-key'),
    html`<span><i class="o"></i> how sure it is</span> <span><i class="d"></i> ${measure}</span>`,
  );
}

function rowOf({ name, count, unsure, sure, right }, measure, isHidden) {
  if (count < ENOUGH) {
    const few = unsure > count ? 'mostly unsure' : 'too few votes to compare';
    const text = isHidden ? 'hidden from this client' : few;
    return html`<li><button type="button" data-explain="models"><span>${name}</span><span class="few-votes">${text}</span></button></li>`;
  }
  const at = (share) => 100 * Math.max(0, Math.min(1, (share - LEAST) / (1 - LEAST)));
  const [from, to] = [at(sure), at(right)].sort((a, b) => a - b);
  return html`<li><button type="button" data-explain="models" aria-label="${name}: sure ${percent(sure)}, ${measure} ${percent(right)}">
    <span>${name}</span>
    <span class="gauge"><i class="between" data-css="left:${from}%;width:${to - from}%"></i><i class="o" data-css="left:${at(sure)}%"></i><i class="d" data-css="left:${at(right)}%"></i></span>
    <span class="share">${percent(right)}</span></button></li>`;
}
