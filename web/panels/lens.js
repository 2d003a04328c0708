// Chooses one decision after another, and plays each in slow motion. The reader can stop it.
import { Graph } from '../drawn/graph.js';
import { SHOWN_MS, TOTAL_MS, tell } from '../known/story.js';
import { byId, html, put } from '../markup.js';
import { duration, percent, VERDICTS } from '../words.js';

const HOLD_MS = 3000;
const FRAME_MS = 50;
/** Decisions of the last seconds come first. */
const RECENT_MS = 8000;
const MAX_CANDIDATES = 60;
/** Rare kinds of decisions are shown first. */
const WORTH = { C: 3, R: 1, A: 1, E: 0 };

export class Lens {
  #network = null;
  #story = null;
  #shownMs = 0;
  #sinceMs = 0;
  #frameMs = 0;
  #isPlaying = false;
  #timer;
  #drawn = {};

  /** `isStill`: the reader wants no motion. `onStory` is called with each decision that is shown. */
  constructor(isStill, onStory, endings) {
    this.endings = endings;
    this.isStill = isStill;
    this.onStory = onStory;
    this.graph = new Graph(byId('dag'), () => this.#frame());
    byId('play').addEventListener('click', () => this.toggle());
    byId('next').addEventListener('click', () => this.next());
  }

  reset(network) {
    this.#network = network;
    this.#story = null;
    this.graph.resize(network.size);
    this.#play(!this.isStill());
  }

  /** Call it after each message. It shows a new decision if the last one has ended. */
  look() {
    if (this.#story === null || this.#isOver()) this.show(this.#choose());
    byId('nothing').hidden = this.#story !== null;
    for (const id of ['subject', 'graph', 'steps', 'transport']) byId(id).hidden = this.#story === null;
    if (this.#story === null) put(byId('nothing'), nothingText(this.#network));
    else this.#title();
  }

  /** Without motion, the finished picture stays as long as the slow motion would take. */
  #isOver() {
    if (!this.isStill()) return this.#isPlaying && this.#shownMs >= TOTAL_MS + HOLD_MS;
    return this.#shownMs >= TOTAL_MS && performance.now() - this.#sinceMs >= TOTAL_MS + HOLD_MS;
  }

  toggle() {
    if (!this.#isPlaying && this.#shownMs >= TOTAL_MS) this.#shownMs = 0;
    this.#play(!this.#isPlaying);
  }

  next() {
    this.show(this.#choose(true) ?? this.#story);
    if (!this.isStill()) this.#play(true);
  }

  /** Jumps to the end of a phase, 0 … 4. */
  phase(phase) {
    if (this.#story === null) return;
    this.#play(false);
    this.#shownMs = SHOWN_MS.slice(0, phase + 1).reduce((a, b) => a + b, 0) - 1;
    this.#frame();
  }

  replay(proposal) {
    this.show(tell(this.#network, proposal));
    this.#play(!this.isStill());
  }

  hit(x, y) {
    return this.graph.hit(x, y);
  }

  show(story) {
    if (story === null) return;
    const isNew = story.proposal !== this.#story?.proposal;
    this.#story = story;
    this.#shownMs = this.isStill() ? TOTAL_MS : 0;
    this.#sinceMs = performance.now();
    this.#drawn = {};
    const { proposal, steps } = story;
    put(byId('ballots'), html`${this.#network.names.map((_, i) => ballot(proposal.votes[i]))}`);
    put(byId('steps'), html`${steps.map(stepOf)}`);
    // Hidden elements have no size.
    for (const id of ['subject', 'graph', 'steps', 'transport']) byId(id).hidden = false;
    if (this.graph.canvas.width === 0) this.graph.resize(this.#network.size);
    this.#title();
    this.#frame();
    if (isNew) this.onStory(proposal);
  }

  /**
   * Chooses the next decision. It prefers rare kinds, and another kind than the last one. Decisions that came while the last one was shown are
   * candidates too, because a quiet network may have no others. `isAsked`: older decisions are allowed.
   */
  #choose(isAsked = false) {
    const { final, now, names } = this.#network;
    const last = this.#story?.proposal;
    const isNews = (proposal) => isAsked || last === undefined || proposal.certificate.ms > last.certificate.ms;
    const fresh = final.filter((proposal) => proposal !== last && isNews(proposal));
    const recent = fresh.filter(({ certificate }) => now - certificate.ms < RECENT_MS);
    const candidates = (recent.length > 0 ? recent : fresh).slice(-MAX_CANDIDATES);
    const worth = ({ decision, votes }) =>
      WORTH[decision.decision] -
      (decision.decision === last?.decision.decision ? 2 : 0) +
      (votes.filter(Boolean).length === names.length ? 0.5 : 0);
    candidates.sort((a, b) => worth(b) - worth(a) || b.certificate.ms - a.certificate.ms);
    for (const proposal of candidates) {
      const story = tell(this.#network, proposal);
      if (story !== null) return story;
    }
    return null;
  }

  #title() {
    const { beginMs, ends, proposal } = this.#story;
    const isLast = this.#network.slots.recent(3).perSecond === 0 && proposal === this.#network.final.at(-1);
    const times = Math.round(TOTAL_MS / (ends[4] - beginMs));
    put(
      byId('lens-what'),
      html`${isLast ? 'The last decision' : 'One decision'}${times > 1 && `, slowed down ${times} times`}`,
    );
    const text = this.endings.of(proposal).title;
    put(byId('subject-text'), html`${text}`);
    byId('subject-text').title = text;
    this.#outcome(this.#drawn.phase);
  }

  #outcome(phase) {
    const { proposal } = this.#story;
    const isDecided = phase >= (proposal.decision.decision === 'C' ? 3 : 2);
    put(byId('outcome'), isDecided ? this.endings.of(proposal).tag : html``);
  }

  #play(isPlaying) {
    this.#isPlaying = isPlaying;
    const shape = isPlaying ? 'M3 2h3v10H3zM8 2h3v10H8z' : 'M3 1.5 12 7 3 12.5z';
    put(byId('play'), html`<svg viewBox="0 0 14 14" aria-hidden="true"><path d="${shape}"/></svg>`);
    byId('play').setAttribute('aria-label', isPlaying ? 'Pause' : 'Play');
    clearInterval(this.#timer);
    // This is a timer because 20 pictures a second are enough. With animation frames, the browser would paint 60.
    if (isPlaying) this.#timer = setInterval(() => this.#step(), FRAME_MS);
    this.#frameMs = performance.now();
  }

  #step() {
    const now = performance.now();
    const passed = Math.min(200, now - this.#frameMs);
    this.#frameMs = now;
    if (document.hidden || this.#story === null || this.#shownMs >= TOTAL_MS + HOLD_MS) return;
    const isOver = this.#shownMs >= TOTAL_MS;
    this.#shownMs += passed;
    if (!isOver) this.#frame();
  }

  /** Changes only the elements that are different now. */
  #frame() {
    if (this.#story === null) return;
    const { proposal, steps } = this.#story;
    const { ms, phase, part } = this.graph.draw(this.#story, this.#shownMs);
    const isIn = (vote) => !vote || (phase >= 1 && (vote.ms <= ms || phase >= 3));
    const ballots = byId('ballots').children;
    const came = this.#network.names.map((_, i) => isIn(proposal.votes[i]));
    if (this.#drawn.came !== came.join()) for (const [i, is] of came.entries()) ballots[i].classList.toggle('in', is);
    if (this.#drawn.phase !== phase) {
      byId('ballots').dataset.phase = phase;
      byId('steps').dataset.now = steps[phase][2];
      this.#outcome(phase);
    }
    const share = Math.round(part * 10) / 10;
    if (this.#drawn.share !== share || this.#drawn.phase !== phase) {
      for (const [i, step] of [...byId('steps').querySelectorAll('.step')].entries()) {
        step.classList.toggle('on', i <= phase);
        step.firstElementChild.style.transform = `scaleX(${i < phase ? 1 : i === phase ? share : 0})`;
      }
    }
    this.#drawn = { came: came.join(), phase, share };
  }
}

function stepOf([name, afterMs, text], i) {
  const time = duration(afterMs);
  return html`<li><button type="button" class="step" data-step="${i}"><i></i><b>${name} <span>${time}</span></b><small>${text}</small></button></li>`;
}

function ballot(vote) {
  if (!vote) return html`<li class="ballot in"><b class="v--">no vote</b></li>`;
  const [sign, word] = VERDICTS[vote.verdict];
  const isSure = vote.verdict !== '-' && vote.sure !== undefined;
  const meter = isSure && html`<div class="meter"><i data-css="width:${100 * vote.sure}%"></i></div>`;
  return html`<li class="ballot v-${vote.verdict}"><div><b><span>${sign} <span class="word">${word}</span></span><span>${isSure && html`${percent(vote.sure)}<span class="word"> sure</span>`}</span></b>${meter}</div></li>`;
}

/** The page lacks the blocks of decisions from before a restart or a new committee, and cannot draw those that took many rounds. */
function nothingText({ hello, decided, earlier, isDevelopment }) {
  const wasUnused = hello.reader === undefined ? hello.decidedBefore === 0 : earlier?.length === 0;
  const isUnused = wasUnused && Object.values(decided).every((count) => count === 0);
  const title =
    hello.reader === undefined
      ? isUnused
        ? 'Nothing has been proposed yet'
        : 'No recent decision to show'
      : isUnused
        ? 'You may see no decision yet'
        : 'Waiting for a new decision';
  const how = isDevelopment ? html`<a href="#/try">Try a record</a>` : html`Send records with <code>pq propose</code>`;
  return html`<b>${title}</b><p>${how}, and see the five phases here.</p>`;
}
