// @ts-check
// Says what a proposal is about. Events name only the kind and the id of a record, so this asks the node for the record, and checks its proof.
import { keyText, visible } from '../pages/parts.js';

/** The summary of a record: its kind, and the beginning of its id. */
const RECORD = /^\S+ [0-9a-f]{8}$/;
const MAX_FIELDS = 8;
const MAX_CHARACTERS = 200;

/**
 * @typedef {{ kind: string, key?: string, data: object }} ProvedRecord
 * @typedef {{ summary: string }} Shown
 */

export class Titles {
  /** Undefined until the record has come, and if it cannot be had. @type {WeakMap<Shown, string | undefined>} */
  #known = new WeakMap();
  #recordOf;
  #onKnown;

  /** @param {(proposal: Shown) => Promise<ProvedRecord | undefined>} recordOf @param {() => void} onKnown */
  constructor(recordOf, onKnown) {
    this.#recordOf = recordOf;
    this.#onKnown = onKnown;
  }

  /** The record in a few words, if it is known by now. The node is asked once for each proposal. @param {Shown} proposal */
  of(proposal) {
    if (!this.#known.has(proposal) && RECORD.test(proposal.summary)) {
      this.#known.set(proposal, undefined);
      void this.#ask(proposal);
    }
    return this.#known.get(proposal);
  }

  /** @param {Shown} proposal */
  async #ask(proposal) {
    // After a failure, the summary stays. A click on the decision shows the cause.
    const record = await this.#recordOf(proposal).catch(() => undefined);
    if (record === undefined) return;
    const name = record.key === undefined ? proposal.summary : `${record.kind} ${keyText(record.key)}`;
    const fields = Object.entries(record.data)
      .slice(0, MAX_FIELDS)
      .map(([field, value]) => `${field} ${typeof value === 'string' ? value : JSON.stringify(value)}`);
    const title = fields.length === 0 ? name : `${name}: ${visible(fields.join(', '))}`;
    const rest = title.length > MAX_CHARACTERS ? `${title.slice(1, MAX_CHARACTERS)}…` : title.slice(1);
    this.#known.set(proposal, title.charAt(0).toUpperCase() + rest);
    this.#onKnown();
  }
}
