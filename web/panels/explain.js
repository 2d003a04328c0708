// Explains each part of the page in simple words. The explanation appears when somebody clicks the part.
import { ENOUGH } from '../known/scores.js';
import { html } from '../markup.js';
import { duration, percent } from '../words.js';
import { modelsTitle } from './models.js';

export const EXPLANATIONS = {
  network: [
    'What this is',
    (network) => {
      const { hello, size, faulty, names } = network;
      const yes = network.amount(hello.requiredVotes);
      const no = network.amount(faulty + 1);
      return html`
      <p><b>${size} parties who need not trust each other get one answer from their AI models.</b></p>
      <p>Somebody proposes a record, for example a payment. Every validator lets its own model judge it and votes. To approve it takes ${yes} of ${size}, to reject it ${no}. The answer is signed so that not even a quantum computer can forge it, and anybody can check it without asking a validator.</p>
      <table><tr><th>Photon</th><td>A validator puts the proposal into a block, signs it and sends it to all.</td></tr>
      <tr><th>Wave</th><td>Each validator judges it with its own model. Its vote travels in its next block.</td></tr>
      <tr><th>Focus</th><td>Votes are counted.</td></tr>
      <tr><th>Prism</th><td>All blocks fall into one order, the same everywhere. If two proposals conflict, the first one counts.</td></tr>
      <tr><th>Horizon</th><td>Enough validators sign the result. From then on, nothing can change it.</td></tr></table>
      <table><tr><th>Network</th><td>${hello.chainName}</td></tr><tr><th>Its id</th><td><code>${hello.chainId}</code></td></tr>
      <tr><th>Seen from</th><td>${hello.self === null ? 'a node outside the committee' : names[hello.self]}, version ${hello.version}</td></tr></table>`;
    },
  ],
  rate: [
    'Decisions a second',
    () =>
      html`<p>Proposals that got an answer, on average over the last five seconds: approved, rejected, in conflict, or without an answer because the models could not agree. Steps of learning are not among them.</p>`,
  ],
  finality: [
    'Time until final',
    ({ slots }) => {
      const { median, p95 } = slots.recent(30);
      return html`<p>From the block that brings a proposal to the certificate that makes its answer final, as this node sees it.</p>
      <table><tr><th>Half of them within</th><td>${duration(median)}</td></tr><tr><th>95 of 100 within</th><td>${duration(p95)}</td></tr></table><p>These figures cover the last 30 seconds. The figure at the top of the page stays while the network is idle.</p>`;
    },
  ],
  quorum: [
    'Validators connected',
    (network) => {
      const { hello, size, names, up } = network;
      const rows = names.map((name, i) => {
        const state = up[i] ? 'connected' : html`<b class="v-R">not connected</b>`;
        return html`<tr><th>${name}</th><td>${state}${i === hello.self && ', this node'}</td></tr>`;
      });
      return html`<p><b>${network.amount(hello.quorum)} of ${size} must be connected for anything to be decided.</b> With fewer, the network stops rather than risk two different answers. It goes on by itself when enough are back.</p><table>${rows}</table>`;
    },
  ],
  lens: [
    'One decision, slowed down',
    () => html`<p>A real decision, one of the last. It took a fraction of a second and is shown many times slower.</p>
      <p>Each row is a validator, each column a round. A dot is a signed block; lines lead to the blocks that it builds on. The dark square carries the proposal. A coloured dot carries a vote on it: ✓ approve, ✕ reject, – unsure.</p>
      <p>A filled dot has its place in the final order. The <b>leader</b> is the block that settled this order. A small cross is a block that was not there in time; the others did not wait for it.</p>
      <p>Click a block to see what is in it. Keys: space stops and starts, → takes the next decision, 1 to 5 jump to a phase.</p>`,
  ],
  stream: [
    'Decisions',
    (network) => {
      const { A, R, C, E } = network.decided;
      return html`<table><tr><th><b class="v-A">✓ Approved</b></th><td>${A}: enough said yes</td></tr>
      <tr><th><b class="v-R">✕ Rejected</b></th><td>${R}: enough said no</td></tr>
      <tr><th><b class="v-C">⇄ Conflict</b></th><td>${C}: approved, but another one was first</td></tr>
      <tr><th><b class="v-E">– Undecided</b></th><td>${E}: the models disagree, or are not sure. Such a record expires, or goes to review</td></tr></table>
      <p>The bar counts all decisions that this page knows of. The list is a sample, at most two a second, so that it can be read. It pauses while your pointer or the keyboard is in it.</p>
      <p>The small marks are the votes, one for each validator.</p>`;
    },
  ],
  minute: [
    'The last minute',
    () => html`<p>Above: when each validator made blocks. A gap means that it was offline, or that there was nothing to do.</p>
      <p>In the middle: decisions in each second. Below: how long they took until final.</p>
      <p>A red band: too few validators were connected, and nothing could be decided.</p>`,
  ],
  models: [
    ({ scores }) => modelsTitle(scores),
    ({ scores, names }) => {
      const measure = scores.hasLabels
        ? 'For some proposals the truth came out later: a member published it as a label. The models are compared with these labels.'
        : 'No label has been published for these proposals, so nobody knows the truth yet. The models are compared with what was decided.';
      const curves = scores.tallies.map(
        (tally, i) => html`<h4>${names[i]}</h4>${reliability(tally, scores.unsure[i])}`,
      );
      return html`<p>Each validator has its own model. ${measure}</p>
      <p>A model is honest about its doubts when it is right as often as it is sure. The ring shows how sure it was on average, the dot how often it was right. <b>Dot left of the ring: it is too sure of itself.</b></p>${curves}`;
    },
  ],
  proof: [
    'Proof, checked by your browser',
    ({
      hello,
    }) => html`<p>A proof is a decision with the signatures of enough validators. Your browser checks them with the same WebAssembly code that the validators run. It trusts only the list of validators' keys, the genesis document.</p>
      <p><b>A changed decision or record cannot pass this check.</b> “Try a forgery” changes one bit of the proof. No proof covers the votes, the times and the figures of this page.</p>
      <p>This page got its code and the genesis document from this node. To trust nobody, take both from somebody else and check there: <code>pq verify</code>. The id of the right document is <code>${hello.chainId}</code></p>`,
  ],
  learn: [
    'What the models learn together',
    ({ learned }) => {
      const voting = learned.filter(({ role }) => role === 'in force');
      const rows = voting.map(({ model, round, hash, evidence }) => {
        const published = evidence > 0 && html`<tr><th>Published labels</th><td>${evidence}</td></tr>`;
        return html`<h4>${model}</h4><table><tr><th>In use</th><td>the weights after round ${round} <code>${hash}</code></td></tr>${published}</table>`;
      });
      return html`<p>Each member trains on its own labels, and sends gradients in place of its rows. The network agrees on one shared model. If less than a third of the members send garbage, robust averaging limits its effect.</p>
      <p><b>Gradients are not private.</b> Every member stores them, and they can reveal which rows a member learned from, and their labels.</p>
      <p>The curve shows how often the model was right after each round, on labels that this node keeps for testing. The squares show which members trained it, newest on the right. New weights are used only after the members have voted for them.</p>${rows}`;
    },
  ],
};

/** A diagram that compares how sure a model was with how often it was right, from 50 % to 100 %. */
function reliability({ count, sure, right, bins }, unsure) {
  if (count < ENOUGH) return html`<p>Too few votes yet.</p>`;
  const at = (share) => 180 * Math.max(0, 2 * share - 1);
  const dots = bins
    .filter((bin) => bin.count >= 5)
    .map((bin) => {
      const [x, y] = [10 + at(bin.sure / bin.count), 114 - at(bin.right / bin.count) / 1.8];
      return html`<circle cx="${x.toFixed(1)}" cy="${y.toFixed(1)}" r="${Math.min(9, 2 + Math.sqrt(bin.count) / 3).toFixed(1)}"/>`;
    });
  const text = [`was right ${percent(right / count)}`, `of ${count} verdicts;`, `unsure of ${unsure}`];
  const lines = text.map((line, i) => html`<text x="205" y="${30 + 16 * i}">${line}</text>`);
  return html`<svg class="curve" viewBox="0 0 330 128" role="img" aria-label="sure ${percent(sure / count)}, right ${percent(right / count)}"><path d="M10 114 190 14"/><path d="M10 14V114H190"/>${dots}${lines}<text x="10" y="126">says 50 %</text><text x="190" y="126" text-anchor="end">100 %</text></svg>`;
}
