// @ts-check
// Asks the node about the decisions of the live view. Events tell only the result of the vote, and the kind and the id of a record.
import { ask } from '../api.js';
import { html } from '../markup.js';
import { readableOf } from '../pages/masks.js';
import { fieldsText } from '../pages/names.js';
import { keyText, visible } from '../pages/parts.js';
import { stateOf, withDetails } from '../pages/state.js';
import { capitalised, sentence } from '../words.js';

/** Milliseconds between two questions about a proposal that has no last answer yet. */
const ASK_MS = 2000;
/** The summary of a record: its kind, and the beginning of its id. */
const RECORD = /^\S+ [0-9a-f]{8}$/;
const UNKNOWN = { tag: html`<span class="tag v-E">…</span>`, why: '', cause: '' };

/**
 * @typedef {{ id: string, summary: string, decision: object }} Shown
 * @typedef {{ askedMs: number, title?: string, answer?: import('../api.js').Proposal | undefined }} Known
 */

export class Endings {
  /** @type {WeakMap<Shown, Known>} */
  #known = new WeakMap();
  #proofs;
  #onKnown;

  /** @param {import('./proof.js').Proofs} proofs @param {() => void} onKnown */
  constructor(proofs, onKnown) {
    this.#proofs = proofs;
    this.#onKnown = onKnown;
  }

  /** The newest answer of the node, with the state and the title that are known by now. @param {Shown} proposal */
  of(proposal, worded = sentence) {
    const known = this.#known.get(proposal) ?? { askedMs: Number.NEGATIVE_INFINITY };
    if (!this.#known.has(proposal) && RECORD.test(proposal.summary)) void this.#name(proposal, known);
    this.#known.set(proposal, known);
    const { answer, askedMs } = known;
    const isSettled = answer !== undefined && answer.act !== 'NOT_YET' && !answer.summary?.waiting;
    if (!isSettled && performance.now() > askedMs + ASK_MS) void this.#ask(proposal.id, known);
    const title = known.title ?? visible(worded(answer?.summary?.text ?? proposal.summary));
    return { answer, title, ...(answer?.state === 'FINAL' ? stateOf(answer) : UNKNOWN) };
  }

  /** @param {string} id @param {Known} known */
  async #ask(id, known) {
    known.askedMs = Number.POSITIVE_INFINITY;
    // The headline tells when the node does not answer.
    const answer = await ask('Get', { id }).catch(() => undefined);
    if (answer !== undefined) [known.answer] = await withDetails([answer]);
    known.askedMs = performance.now();
    this.#onKnown();
  }

  /** A record is named only by what its proof shows. After a failure, a click on it shows the cause. @param {Shown} proposal @param {Known} known */
  async #name(proposal, known) {
    const record = await this.#proofs.check(proposal, { withRecord: true }).then(readableOf, () => undefined);
    if (record === undefined) return;
    const name = record.key === undefined ? record.kind : `${record.kind} ${keyText(record.key)}`;
    known.title = capitalised([name, fieldsText(record.data)].filter(Boolean).join(': '));
    this.#onKnown();
  }
}
