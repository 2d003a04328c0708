// The decisions that this page knows of: their numbers, and a list that shows some of them, slowly enough to read.
import { byId, html, isInUse, put } from '../markup.js';
import { replacedIn } from '../pages/state.js';
import { DECISION_COLOURS, DECISIONS, shortSentence, VERDICTS } from '../words.js';

/** At most two new rows a second. */
const ROW_MS = 500;
const ROW_HEIGHT = 34;
/** In a larger committee there is no room for a mark for each validator, so the votes are counted. */
const MAX_MARKS = 7;
/** If a part of the bar is narrower, it has no room for its number. */
const LEAST_SHARE = 0.085;

export class Decisions {
  constructor(endings) {
    this.endings = endings;
    this.list = byId('stream');
    this.isReading = false;
    for (const name of ['pointerenter', 'focusin']) this.list.addEventListener(name, () => this.#read(true));
    for (const name of ['pointerleave', 'focusout']) this.list.addEventListener(name, () => this.#read(false));
    this.reset();
  }

  reset() {
    this.rows = [];
    this.shownMs = Number.NEGATIVE_INFINITY;
  }

  #read(isReading) {
    this.isReading = isReading;
    this.#note();
  }

  draw(network) {
    if (!isInUse(byId('split'))) this.#totals(network.decided);
    if (this.isReading) return;
    const room = Math.max(3, Math.floor(this.list.clientHeight / ROW_HEIGHT));
    const newest = this.rows[0]?.certificate.ms ?? Number.NEGATIVE_INFINITY;
    const fresh = network.final.filter(({ certificate }) => certificate.ms > newest);
    if (fresh.length > 0 && network.now - this.shownMs >= ROW_MS) {
      // First the list is filled. After that, the rarest kinds of decisions come first.
      const next = this.rows.length === 0 ? fresh.slice(-room).reverse() : [rarest(fresh)];
      this.rows = [...next, ...this.rows].slice(0, room);
      this.shownMs = network.now;
    }
    const shown = [...this.rows, ...(network.earlier ?? [])].slice(0, room);
    const states = shown.map((proposal) => this.endings.of(proposal, shortSentence));
    const isReplaced = replacedIn(shown.map((proposal, i) => states[i].answer ?? proposal));
    const rows = shown.flatMap((proposal, i) => (isReplaced[i] ? [] : rowOf(network, proposal, states[i])));
    put(this.list, rows.length === 0 ? html`<li class="none">The next decisions appear here.</li>` : html`${rows}`);
    this.#note();
  }

  #note() {
    const text = this.isReading ? 'paused while you read' : 'a sample, newest first';
    put(byId('stream-note'), html`${this.rows.length > 0 && text}`);
  }

  #totals(totals) {
    const all = Object.values(totals).reduce((sum, count) => sum + count, 0);
    const parts = Object.entries(totals).filter(([, count]) => count > 0);
    const bars = parts.map(([decision, count]) => {
      const [sign, word] = DECISIONS[decision];
      const text = `${decision === 'E' ? 'Undecided by the vote' : word}: ${count}`;
      const css = `flex:${count};background:var(--${DECISION_COLOURS[decision]})`;
      const label = count / all > LEAST_SHARE && `${sign} ${count}`;
      return html`<button type="button" data-explain="stream" data-css="${css}" title="${text}" aria-label="${text}">${label}</button>`;
    });
    put(byId('split'), html`${bars}`);
  }
}

function rarest(proposals) {
  return proposals.findLast(({ decision }) => decision.decision === 'C') ?? proposals.at(-1);
}

function rowOf(network, { id, number, votes }, { title, tag }) {
  const target = number === undefined ? html`data-earlier="${id}"` : html`data-proposal="${number}"`;
  return html`<li><button type="button" ${target}>${tag}<span class="what">${title}</span><span class="marks">${marksOf(network, votes)}</span></button></li>`;
}

/** One mark for the vote of each validator, or the number of votes of each kind in a large committee. */
function marksOf({ names }, votes) {
  if (names.length <= MAX_MARKS) {
    return names.map((_, i) => {
      const verdict = votes[i]?.verdict;
      return html`<span class="v-${verdict ?? '-'}">${verdict === undefined ? '·' : VERDICTS[verdict][0]}</span>`;
    });
  }
  const counts = Object.keys(VERDICTS).map((verdict) => [
    verdict,
    votes.filter((vote) => vote?.verdict === verdict).length,
  ]);
  const present = counts.filter(([, count]) => count > 0);
  return present.map(
    ([verdict, count]) => html`<span class="few v-${verdict}">${VERDICTS[verdict][0]}${count}</span> `,
  );
}
