/** Breakages of the recovery from a disaster. */
import type { SimulatedMutant } from './simulated.ts';

export const SIMULATED_DISASTER_MUTANTS: readonly SimulatedMutant[] = [
  {
    name: 'disaster: a survivor reports only the commits that it has voted for',
    file: 'node/disaster/survivor.ts',
    from: 'commit: store.lastCommitIndex, signedEpoch',
    to: 'commit: record.votedIndex, signedEpoch',
    scenario: 'disaster',
  },
  {
    name: 'disaster: open proposals stay undecided',
    file: 'consensus/focus/focus.ts',
    from: 'if (upgrade === null || entry.place',
    to: 'if (upgrade !== null && entry.place',
    scenario: 'disaster',
  },
  {
    name: 'disaster: a survivor that catches up signs blocks of the ended epoch',
    file: 'consensus/consensus.ts',
    from: 'if (this.#recoveries.keys().some((epoch) => epoch >= committee.epoch)) return null;',
    to: '',
    scenario: 'disaster',
  },
];
