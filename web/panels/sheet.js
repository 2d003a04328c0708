// The sheet at the side. It explains parts of the page, single decisions, blocks and seconds.

import { has } from '../known/network.js';
import { tell } from '../known/story.js';
import { byId, html, put } from '../markup.js';
import { foldedText } from '../pages/folded.js';
import { isMasked, readableOf } from '../pages/masks.js';
import { keyText, visible } from '../pages/parts.js';
import { duration, percent, sentence, VERDICTS } from '../words.js';
import { EXPLANATIONS } from './explain.js';
import { provedText, refusedText } from './proof.js';

export class Sheet {
  constructor(proofs, endings) {
    this.endings = endings;
    this.proofs = proofs;
    this.dialog = byId('sheet');
    this.dialog.addEventListener('click', ({ target }) => {
      if (target === this.dialog || target.closest('.close')) this.dialog.close();
    });
  }

  get isOpen() {
    return this.dialog.open;
  }

  explain(name, network) {
    const [title, text] = EXPLANATIONS[name];
    this.#open(typeof title === 'function' ? title(network) : title, text(network));
  }

  async proposal(network, proposal) {
    const { id, decision, certificate, votes, round, author, label, ms } = proposal;
    const { title, tag, why, cause } = this.endings.of(proposal);
    const voteRows = network.names.map((name, i) => html`<tr><th>${name}</th><td>${voteText(votes[i])}</td></tr>`);
    const facts = [
      ['Final after', certificate === null ? 'not yet' : duration(certificate.ms - ms)],
      ['In the block of', `${network.names[author]}, round ${round}`],
      ['Place in the order', `commit ${decision.index}`],
      label !== null && ['The truth, known later', label ? 'should be rejected' : 'should be approved'],
      ['Id', html`<code>${id}</code>`],
      ['Proof', html`<span id="proved" role="status">is being checked…</span>`],
    ];
    const canReplay = tell(network, proposal) !== null;
    this.#open(
      title,
      html`<p>${tag} ${why} ${cause} <span id="confidence"></span></p><table>${voteRows}</table>
      <table>${facts.filter(Boolean).map(([name, value]) => html`<tr><th>${name}</th><td>${value}</td></tr>`)}</table>
      <div id="record"></div>
      <div class="actions"><a href="#/decisions/${id}">Open its page</a>${canReplay && html`<button type="button" data-replay="${proposal.number}">Watch it, slowed down</button>`}</div>`,
    );
    // Meanwhile the sheet may show something else.
    const [proved, held] = [byId('proved'), byId('record')];
    const confidence = byId('confidence');
    await this.proofs.check(proposal, { withRecord: true }).then(
      (shown) => {
        put(proved, provedText(shown));
        if (shown.recordConfidence !== undefined)
          put(confidence, html`Confidence in this record: ${percent(shown.recordConfidence)}.`);
        if (shown.record === undefined) return;
        const isHidden = isMasked(shown.record) && shown.plain === undefined;
        put(held, html`${recordText(readableOf(shown))}${isHidden && html`<p>Its other fields are hidden.</p>`}`);
      },
      (error) => put(proved, refusedText(error)),
    );
  }

  block(network, { round, author, parents, older }) {
    const { names } = network;
    const commit = network.leaders.get(`${round}/${author}`);
    const held = (network.byBlock.get(`${round}/${author}`) ?? [])
      .map((number) => network.proposals.get(number))
      .filter(Boolean);
    const builds = names.filter((_, i) => has(parents, i));
    if (older > 0) builds.push(`${older} from earlier rounds`);
    const order = commit
      ? `yes: commit ${commit.index} puts ${commit.blocks} blocks in order`
      : 'passed over, or not settled yet';
    this.#open(
      `Block of ${names[author]} in round ${round}`,
      html`<p>One signed message: proposals, votes on those of others, and links to the blocks before it.</p>
      <table><tr><th>Builds on</th><td>${builds.join(', ')}</td></tr>
      <tr><th>Proposals in it</th><td>${held.length === 0 ? 'none' : held.map(({ summary }) => html`<div>${visible(sentence(summary))}</div>`)}</td></tr>
      <tr><th>Leader</th><td>${order}</td></tr></table>`,
    );
  }

  second(network, slots) {
    if (slots.length === 0) return this.explain('minute', network);
    const waits = slots.flatMap((slot) => slot.waits).sort((a, b) => a - b);
    const sum = (count) => slots.reduce((total, slot) => total + count(slot), 0);
    const made = network.names.map(
      (name, i) => html`<tr><th>Blocks of ${name}</th><td>${sum((slot) => slot.made[i])}</td></tr>`,
    );
    this.#open(
      `${Math.max(1, Math.round((network.slots.end - slots[0].number) / 4))} seconds ago`,
      html`<table><tr><th>Decided in that second</th><td>${sum((slot) => slot.decisions)}</td></tr>
      <tr><th>Median time until final</th><td>${duration(waits[waits.length >> 1])}</td></tr>${made}</table>${EXPLANATIONS.minute[1](network)}`,
    );
  }

  close() {
    this.dialog.close();
  }

  #open(title, content) {
    put(byId('sheet-title'), html`${title}`);
    put(byId('sheet-body'), content);
    if (!this.isOpen) this.dialog.showModal();
    this.dialog.firstElementChild.scrollTop = 0;
  }
}

const recordText = ({ kind, key, data }) =>
  html`<h4>Record of kind ${kind}${key && html`, key <b><bdi>${keyText(key)}</bdi></b>`}</h4><pre>${foldedText(JSON.stringify(data, null, 2).split('\n').map(visible).join('\n'))}</pre>`;

function voteText(vote) {
  if (!vote) return 'no vote in time';
  const sure = vote.verdict !== '-' && vote.sure !== undefined && `, ${percent(vote.sure)} sure`;
  return html`<b class="v-${vote.verdict}">${VERDICTS[vote.verdict].join(' ')}</b>${sure}`;
}
