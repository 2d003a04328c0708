// Checks the proofs of decisions in the browser, with the verifier of the package. So nobody needs to trust the node.
import { ask, fromNode, jsonOf } from '../api.js';
import { byId, html, put } from '../markup.js';
import { DECISION_NAMES, DECISIONS, duration } from '../words.js';

/** For a larger committee, a bar replaces the names. */
const MAX_NAMES = 8;

async function epochsFrom(epoch) {
  return new Uint8Array(await (await fromNode(`v1/epochs?from=${epoch}`)).arrayBuffer());
}

/** The verifier and the keys of all validators are loaded at the first use. */
async function openVerifier() {
  const [module, genesis, chain] = await Promise.all([
    import(new URL('verifier/verify.js', document.baseURI).href),
    fromNode('v1/genesis').then(jsonOf),
    epochsFrom(0),
  ]);
  const verifier = await module.openVerifier(genesis);
  // Only the chain of epochs shows where an epoch has ended, and the verifier refuses later commits of its keys.
  await verifier.follow(chain);
  return verifier;
}

export class Proofs {
  #verifier;
  #shown = null;
  /** The network for which the node was asked for its newest decision. */
  #asked = null;
  /** The verifier takes one chain of epochs at a time. */
  #following = Promise.resolve();

  constructor() {
    byId('check').addEventListener('click', () => this.#draw(false));
    byId('forge').addEventListener('click', () => this.#draw(true));
  }

  reset() {
    this.#verifier = undefined;
  }

  /** Checks the proof of this decision, and shows the result. */
  show(network, proposal) {
    if (this.#shown === null) put(byId('proof'), html`Checking the newest proof…`);
    this.#shown = { network, proposal };
    return this.#draw(false);
  }

  /** Shows the newest proof while no decision is played. After a restart, only the node's archive has a decision. */
  async showNewest(network) {
    const newest = network.final.at(-1);
    if (newest !== undefined && newest !== this.#shown?.proposal) return this.show(network, newest);
    if (this.#shown !== null || this.#asked === network) return;
    this.#asked = network;
    // The headline tells when the node does not answer.
    const { proposals = [] } = await ask('List', { pageSize: 1 }).catch(() => ({}));
    if (proposals.length === 0 || this.#shown !== null) return;
    const [{ id, decision, reason, commit }] = proposals;
    return this.show(network, { id, decision: { decision: decision[0], reason, index: Number(commit) } });
  }

  /** Checks the decision that the page shows. Returns the verified answer and the duration of the check. Throws the error of the verifier. */
  async check({ id, decision }, { isForged = false, withRecord = false } = {}) {
    const answer = await ask('Get', { id, proof: true, votes: withRecord });
    const said = { decision: DECISION_NAMES[decision.decision], reason: decision.reason, commit: decision.index };
    const shown = await this.verify(id, { ...answer, ...said }, isForged);
    return { ...shown, recordConfidence: answer.recordConfidence, isReviewed: answer.review !== undefined };
  }

  /** Checks an answer of `Get` about proposal `id`. Returns and throws as {@link check}. */
  async verify(id, answer, isForged = false) {
    this.#verifier ??= openVerifier();
    // The next check tries again.
    this.#verifier.catch(() => this.reset());
    const verifier = await this.#verifier;
    if (answer.state !== 'FINAL') throw new Error('The decision is not final yet.');
    const proof = Uint8Array.from(atob(answer.proof ?? ''), (character) => character.charCodeAt(0));
    const verify = () => verifier.verifyAnswer({ ...answer, proof }, { id });
    if (isForged) proof[proof.length >> 1] ^= 1;
    const beginMs = performance.now();
    const shown = await verify().catch(async (error) => {
      if (error.code !== 'CERTIFICATE_EPOCH') throw error;
      // The committee has changed since genesis. The chain of epochs proves the new one.
      const follow = async () => verifier.follow(await epochsFrom(verifier.epoch));
      this.#following = this.#following.then(follow, follow);
      await this.#following;
      return verify();
    });
    return { ...shown, tookMs: Math.max(1, performance.now() - beginMs) };
  }

  async #draw(isForged) {
    if (this.#shown === null) return;
    const { network, proposal } = this.#shown;
    const result = await this.check(proposal, { isForged }).then(
      (shown) => resultOf(network, shown),
      (error) => refusalOf(error, isForged),
    );
    // Meanwhile the page may show another decision.
    if (this.#shown?.proposal !== proposal) return;
    put(byId('proof'), result);
    byId('proof-actions').hidden = false;
  }
}

function resultOf(
  { names },
  { decision, accepted, signers, stake, totalStake, tookMs, chainId, archived, isReviewed },
) {
  const signed = new Set(signers.map(({ name }) => name));
  const marks = names.map(
    (name) => html`<li class="${signed.has(name) && 'yes'}">${signed.has(name) && '✓ '}${name}</li>`,
  );
  const share = html`<div class="tally" data-css="--part:${(100 * stake) / totalStake}%"></div>`;
  const word =
    isReviewed && decision.decision === 'EXPIRED' ? 'Undecided by the vote' : DECISIONS[decision.decision[0]][1];
  return html`<b>✓ “${word}” is proved${failure({ decision, accepted })}</b>
    ${names.length > MAX_NAMES ? share : html`<ul aria-label="Signed by">${marks}</ul>`}
    <p>${signers.length} of ${names.length} validators signed it${archived && ' in their archive'}. Your browser checked their post-quantum signatures in ${duration(tookMs)}. It trusts only the keys of the network ${chainId.slice(0, 8)}…</p>`;
}

const failure = ({ decision, accepted }) =>
  decision.decision === 'APPROVED' && !accepted && ', but it was not carried out';

function refusalOf({ code, message }, isForged) {
  const why = isForged && code !== undefined ? 'One bit of the proof was changed, and your browser noticed.' : message;
  // An error without a code does not come from the verifier: the node did not answer.
  const title = code === undefined ? 'Not checked' : '✕ Refused';
  return html`<b class="bad">${title}</b><p>${why}</p>${code && html`<code>${code}</code>`}`;
}

/** The same in one line, for the explanation of a decision. */
export const refusedText = ({ code, message }) =>
  code === undefined ? html`not checked: ${message}` : html`✕ refused: ${code}`;

/** The text for the explanation of a decision. */
export function provedText({ decision, accepted, record, commit, signers, tookMs, act }) {
  const open = act === undefined && ' It does not show whether to act: a review may follow.';
  const what = record === undefined ? 'the decision on this id' : 'the decision and the record';
  return html`✓ checked by your browser in ${duration(tookMs)}: ${what}${failure({ decision, accepted })}. Commit ${commit.index}, signed by ${signers.map(({ name }) => name).join(', ')}.${open} The title, the votes, the confidence and the times are only the word of this node.`;
}
