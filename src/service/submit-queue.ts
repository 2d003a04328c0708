/** Turns lists of proposals into the payloads that admission takes. */

import { ID_BYTES, type Refusal, type SubmitResult, type Submitted, submitEnd } from '../client/messages.ts';
import type { Submitter } from '../node/access/scope.ts';
import { countProposals, encodePayload } from '../protocol/blocks/payload.ts';
import { statedKind } from '../protocol/blocks/stated-kind.ts';

type Submit = (proposals: readonly Uint8Array[], caller: Submitter) => Promise<SubmitResult[]>;

/**
 * Joins the calls that one caller makes in one turn of the event loop into one submit. Each submit costs a question to the models and a step
 * of the consensus, however many proposals it has. A call alone waits for nothing; a timer of 2 ms doubled its cost. Calls with
 * different kinds of records stay apart, because a submit may wait for room for a slow kind.
 */
export class SubmitQueue {
  readonly #submit: Submit;
  /** The batch of this turn, by the caller's session and the kind of the first record. */
  readonly #batches = new Map<
    string,
    { readonly proposals: Uint8Array[]; readonly results: Promise<SubmitResult[]> }
  >();

  constructor(submit: Submit) {
    this.#submit = submit;
  }

  /** Returns one result for each proposal, in order. */
  async submit(proposals: readonly Uint8Array[], caller: Submitter): Promise<SubmitResult[]> {
    const key = `${caller.session} ${caller.owner} ${proposals[0] && statedKind(proposals[0])}`;
    let batch = this.#batches.get(key);
    if (batch === undefined) {
      const all: Uint8Array[] = [];
      const results = new Promise((resolve) => setImmediate(resolve)).then(() => {
        this.#batches.delete(key);
        return this.#submit(all, caller);
      });
      batch = { proposals: all, results };
      this.#batches.set(key, batch);
    }
    const end = batch.proposals.push(...proposals);
    return (await batch.results).slice(end - proposals.length, end);
  }
}

/** Submits any number of proposals in payloads of the allowed size. Returns one result for each proposal, in order. */
export async function submitList(
  proposals: readonly Uint8Array[],
  submit: (payload: Uint8Array) => Promise<Submitted>,
): Promise<SubmitResult[]> {
  const answers: Promise<Submitted>[] = [];
  for (let from = 0, end = 0; from < proposals.length; from = end) {
    end = submitEnd(proposals, from);
    answers.push(submit(encodePayload(proposals.slice(from, end))));
  }
  return (await Promise.all(answers)).flatMap(resultsOf);
}

function resultsOf({ ids, refusals }: Submitted): SubmitResult[] {
  return Array.from({ length: ids.length / ID_BYTES }, (_, i) => {
    const refusal = refusals.get(i);
    if (refusal !== undefined) return { taken: false, ...refusal };
    return { taken: true, id: ids.subarray(i * ID_BYTES, (i + 1) * ID_BYTES) };
  });
}

export const NOT_SIGNING: Refusal = {
  code: 'NODE_NOT_SIGNING',
  message: 'This validator does not sign, so it cannot propose: try again here, and tell its operator if this lasts.',
};

/** The answer of a node at which every proposal would only expire. */
export function refuseAll(payload: Uint8Array, refusal: Refusal): Submitted {
  const count = countProposals(payload);
  const refusals = new Map(Array.from({ length: count }, (_, i) => [i, refusal]));
  return { ids: new Uint8Array(count * ID_BYTES), refusals };
}
