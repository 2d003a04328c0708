// The head of the page: the state of the network, one sentence about its work, and three figures.
import { SILENT_MS, statusOf } from '../known/status.js';
import { byId, html, put } from '../markup.js';
import { visible } from '../pages/parts.js';
import { causeText } from '../pages/state.js';
import { duration, numberWord } from '../words.js';

const SHOWN_CAUSES = 6;

export function drawHeadline(network, silentMs) {
  const { state, sign, word, text } = statusOf(network, silentMs);
  byId('status').dataset.state = state;
  const { openCases } = network;
  const waits = openCases === 1 ? '1 case waits' : `${openCases} cases wait`;
  const cases = openCases > 0 && html`<a href="#/reviews">${waits} for a ruling.</a>`;
  put(
    byId('status'),
    html`<span class="dot" aria-hidden="true">${sign}</span><span><b>${word}</b> ${cases} ${visible(text)}</span>`,
  );
  const causes = (network.latest.causes ?? []).toSorted(([, a], [, b]) => b - a);
  byId('causes').hidden = causes.length === 0;
  const others = causes.slice(SHOWN_CAUSES).reduce((sum, [, count]) => sum + count, 0);
  const counts = causes.slice(0, SHOWN_CAUSES).map(([cause, count]) => html` <b>${count} ×</b> ${causeText(cause)}`);
  put(byId('causes'), html`Own records without YES:${counts}${others > 0 && html` <b>${others} ×</b> Other causes.`}`);
  put(byId('claim'), claimOf(network));
  const { perSecond } = network.slots.recent(5);
  const [value, unit] = duration(network.finalMs).split(' ');
  put(byId('f-rate'), html`${perSecond >= 10 || perSecond === 0 ? Math.round(perSecond) : perSecond.toFixed(1)}`);
  put(byId('f-final'), html`${value} ${unit && html`<small>${unit}</small>`}`);
  const here = network.up.filter(Boolean).length;
  byId('f-here').classList.toggle('short', !network.hasQuorum);
  const isOld = silentMs > SILENT_MS;
  byId('live').classList.toggle('old', isOld);
  const note = isOld ? 'old figure' : `${network.amount(network.hello.quorum)} needed`;
  put(byId('f-here'), html`${here} <small>of ${network.size}, ${note}</small>`);
}

function claimOf(network) {
  const { size, hello, equalStake } = network;
  if (size === 1) return html`<span>One validator judges each record.</span> <span>Anyone can check.</span>`;
  const needed = Math.ceil(hello.requiredVotes / (equalStake ?? 1));
  const rule =
    equalStake === null
      ? `${network.amount(hello.requiredVotes)} must say yes.`
      : `None decides alone: ${numberWord(needed).toLowerCase()} must say yes.`;
  return html`<span>${numberWord(size)} members judge each record.</span> <span>${rule}</span>`;
}
