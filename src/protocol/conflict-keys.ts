/** The conflict keys of proposals. Each has 32 bytes, and depends on its proposal alone. */
import { concatBytes } from '../common/bytes.ts';
import type { ProposalList } from './blocks/proposal-list.ts';
import type { Proposal, ProposalKeys } from './types.ts';

/** In place of the number of keys: the application cannot read the proposal. */
export const MALFORMED = -1;

export interface ConflictKeys {
  /** The number of keys of each proposal, or {@link MALFORMED}. */
  readonly counts: readonly number[];
  /** The keys of all proposals, without gaps. */
  readonly keys: Uint8Array;
}

/** Computes the conflict keys of proposals. The application provides this pure function. */
export type KeysOf = (proposals: ProposalList) => ConflictKeys;

/** For proposals whose keys are computed one by one. */
export function keysOfEach(keysOfOne: (proposal: Proposal) => ProposalKeys): KeysOf {
  return (proposals) => {
    const said = Array.from(proposals, ({ proposal }) => keysOfOne(proposal));
    return {
      counts: said.map((each) => (each.wellFormed ? each.keys.length : MALFORMED)),
      keys: concatBytes(...said.map((each) => concatBytes(...(each.wellFormed ? each.keys : [])))),
    };
  };
}

/** For kinds of proposals that belong to different parts. Each part gets its runs of neighbours. Without a part, a proposal is malformed. */
export function keysByKind(partOf: (kind: number) => KeysOf | undefined): KeysOf {
  return (proposals) => {
    const runs: ConflictKeys[] = [];
    for (let start = 0, end = 0; start < proposals.length; start = end) {
      const part = partOf(proposals.kindOf(start));
      while (end < proposals.length && partOf(proposals.kindOf(end)) === part) end++;
      runs.push((part ?? malformedKeys)(proposals.slice(start, end)));
    }
    if (runs.length === 1) return runs[0]!;
    return { counts: runs.flatMap(({ counts }) => counts), keys: concatBytes(...runs.map(({ keys }) => keys)) };
  };
}

const malformedKeys: KeysOf = ({ positions }) => ({ counts: positions.map(() => MALFORMED), keys: new Uint8Array(0) });
