import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { ProposalList } from '../../src/protocol/blocks/proposal-list.ts';
import { keysOfEach } from '../../src/protocol/conflict-keys.ts';

export const listOf = (proposals) => ProposalList.of(loadKernels(), proposals);

/** A list of proposals that have no ids yet. */
export const listOfNew = (proposals) =>
  listOf(proposals.map((each) => identifyProposal(loadKernels(), encodeProposal(each))));

/** Every proposal is well-formed, and none conflicts. */
export const noKeys = keysOfEach(() => ({ wellFormed: true, keys: [] }));
export const allMalformed = keysOfEach(() => ({ wellFormed: false }));
