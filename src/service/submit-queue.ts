/** Turns lists of proposals into the payloads that admission takes. */

import { ID_BYTES, type Refusal, type SubmitResult, type Submitted, submitEnd } from '../client/messages.ts';
import { bytesIn } from '../common/bytes.ts';
import type { Submitter } from '../node/access/scope.ts';
import { countProposals, encodePayload } from '../protocol/blocks/payload.ts';
import { ProposalList } from '../protocol/blocks/proposal-list.ts';

type Submit = (proposals: ProposalList, caller: Submitter) => Promise<SubmitResult[]>;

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
    { readonly lists: ProposalList[]; readonly results: Promise<SubmitResult[]>; length: number }
  >();

  constructor(submit: Submit) {
    this.#submit = submit;
  }

  /** Takes at least one proposal. Returns one result for each, in order. */
  async submit(proposals: ProposalList, caller: Submitter): Promise<SubmitResult[]> {
    const key = `${caller.session} ${caller.owner} ${caller.isPatient} ${proposals.statedKindOf(0)}`;
    let batch = this.#batches.get(key);
    if (batch === undefined) {
      const lists: ProposalList[] = [];
      const results = new Promise((resolve) => setImmediate(resolve)).then(() => {
        this.#batches.delete(key);
        return this.#submit(ProposalList.joined(lists), caller);
      });
      batch = { lists, results, length: 0 };
      this.#batches.set(key, batch);
    }
    const start = batch.length;
    batch.lists.push(proposals);
    batch.length += proposals.length;
    return (await batch.results).slice(start, start + proposals.length);
  }
}

/** Submits any number of proposals in parts of the allowed size. Returns one result for each proposal, in order. */
export async function submitInParts(
  count: number,
  sizeOf: (i: number) => number,
  submit: (from: number, end: number) => Promise<Submitted>,
): Promise<SubmitResult[]> {
  const answers: Promise<Submitted>[] = [];
  for (let from = 0, end = 0; from < count; from = end) {
    end = submitEnd(count, sizeOf, from);
    answers.push(submit(from, end));
  }
  return (await Promise.all(answers)).flatMap(resultsOf);
}

/** As {@link submitInParts}, for encoded proposals. */
export function submitList(
  proposals: readonly Uint8Array[],
  submit: (payload: Uint8Array) => Promise<Submitted>,
): Promise<SubmitResult[]> {
  return submitInParts(
    proposals.length,
    (i) => proposals[i]!.length,
    (from, end) => submit(encodePayload(proposals.slice(from, end))),
  );
}

function resultsOf({ ids, refusals }: Submitted): SubmitResult[] {
  return Array.from({ length: ids.length / ID_BYTES }, (_, i) => {
    const refusal = refusals.get(i);
    if (refusal !== undefined) return { taken: false, ...refusal };
    return { taken: true, id: bytesIn(ids, i * ID_BYTES, (i + 1) * ID_BYTES) };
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
