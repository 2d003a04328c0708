// @ts-check
// Says how a decision of the live view has ended. Events tell only the result of the vote, so this asks the node about its review.
import { ask } from '../api.js';
import { html } from '../markup.js';
import { decisionTag } from '../pages/parts.js';
import { DECISION_NAMES, tag } from '../words.js';

/** Milliseconds between two questions about a record that has no last answer yet. */
const ASK_MS = 2000;

/** @typedef {{ id: string, decision: { decision: keyof typeof DECISION_NAMES } }} Shown */

export class Endings {
  /** @type {WeakMap<Shown, { askedMs: number, answer?: import('../api.js').Proposal }>} */
  #known = new WeakMap();
  #onKnown;

  /** @param {() => void} onKnown */
  constructor(onKnown) {
    this.#onKnown = onKnown;
  }

  /** The newest answer of the node, if one has come. @param {Shown} proposal */
  answerOf(proposal) {
    const known = this.#known.get(proposal) ?? { askedMs: Number.NEGATIVE_INFINITY };
    this.#known.set(proposal, known);
    const isSettled = known.answer?.act === 'YES' || known.answer?.act === 'NO';
    if (!isSettled && performance.now() > known.askedMs + ASK_MS) void this.#ask(proposal.id, known);
    return known.answer;
  }

  /** The tag that the table of decisions has for it. @param {Shown} proposal */
  tagOf(proposal) {
    const { decision } = proposal.decision;
    const answer = this.answerOf(proposal);
    if (answer?.review !== undefined) return decisionTag({ ...answer, decision: DECISION_NAMES[decision] });
    return answer === undefined && decision === 'E' ? html`<span class="tag v-E">– Undecided</span>` : tag(decision);
  }

  /** @param {string} id @param {{ askedMs: number, answer?: import('../api.js').Proposal }} known */
  async #ask(id, known) {
    known.askedMs = Number.POSITIVE_INFINITY;
    // The headline tells when the node does not answer.
    known.answer = await ask('Get', { id, rulings: true }).catch(() => known.answer);
    known.askedMs = performance.now();
    this.#onKnown();
  }
}
