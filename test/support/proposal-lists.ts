import { loadKernels } from '../../src/kernels/load.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { ProposalList } from '../../src/protocol/blocks/proposal-list.ts';
import { keysOfEach } from '../../src/protocol/conflict-keys.ts';

/** Each call of `loadKernels` makes a new instance, which takes a millisecond. */
const kernels = loadKernels();

export const listOf = (proposals) => ProposalList.of(kernels, proposals);

/** A list of proposals that have no ids yet. */
export const listOfNew = (proposals) => ProposalList.in(Payload.encode(kernels, proposals));

/** The payload and the position of one proposal. */
export const placeOf = (proposal) => [Payload.of(kernels, [proposal]), 0] as const;

export const scanOne = (reading, proposal) => reading.scanAll(listOfNew([proposal]))[0];

/** Every proposal is well-formed, and none conflicts. */
export const noKeys = keysOfEach(() => ({ wellFormed: true, keys: [] }));
export const allMalformed = keysOfEach(() => ({ wellFormed: false }));

/** The facts of a vote of the models on a record with this id. `answer`: its place in the basis. */
export function judgedRecord(id, kind, answer, more = {}) {
  return { payload: { ids: id, idOf: () => id }, position: 0, item: { kind }, answer, ...more };
}
