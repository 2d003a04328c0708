// @ts-check
// Says what a proposal is about. Events name only the kind and the id of a record, so this asks the node for the record, and checks its proof.
import { fieldsText } from '../pages/names.js';
import { keyText } from '../pages/parts.js';

/** The summary of a record: its kind, and the beginning of its id. */
const RECORD = /^\S+ [0-9a-f]{8}$/;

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
    const fields = fieldsText(record.data);
    const name = record.key === undefined ? record.kind : `${record.kind} ${keyText(record.key)}`;
    const title = fields === '' ? name : `${name}: ${fields}`;
    this.#known.set(proposal, title.charAt(0).toUpperCase() + title.slice(1));
    this.#onKnown();
  }
}
