/** Breakages of the record service. The simulator's callers notice the first group, and unit tests the second. */
import type { Mutant } from '../mutants.ts';
import type { SimulatedMutant } from './simulated.ts';

export const SIMULATED_SERVICE_MUTANTS: readonly SimulatedMutant[] = [
  {
    name: 'service: an approval that was not carried out is accepted',
    file: 'service/outcomes.ts',
    from: "isFinal && decision === 'APPROVED' && receipt === RECEIPT.OK",
    to: "isFinal && (decision === 'APPROVED' || decision === 'CONFLICT')",
    scenario: 'callers',
  },
  {
    name: 'service: the approved record is told that its key is taken',
    file: 'service/repeats.ts',
    from: 'winner.decision && sameIn(salting, winner.decision, proposal)',
    to: 'undefined',
    scenario: 'callers',
  },
  {
    name: 'service: a rejected record is judged again',
    file: 'service/repeats.ts',
    from: 'decisions.take(MAX_COMPARED_DECISIONS)',
    to: 'decisions.take(0)',
    scenario: 'callers',
  },
  {
    name: 'service: a call is refused after its record was submitted',
    file: 'service/records.ts',
    from: '      return answers;\n',
    to: "      this.#parts.freshness.require('this is the newest decision under its key');\n      return answers;\n",
    scenario: 'callers',
  },
];

const FRESHNESS = { file: 'node/freshness.ts', tests: ['service/freshness'] };

export const SERVICE_MUTANTS: readonly Mutant[] = [
  {
    name: 'service: a node that may be behind repeats a rejection',
    file: 'service/records.ts',
    from: "repeat.becomes === 'decided'",
    to: 'false',
    tests: ['service/records'],
  },
  {
    ...FRESHNESS,
    name: 'freshness: a node answers before its checkpoint',
    from: 'isBeforeCheckpoint())',
    to: 'false)',
  },
  {
    ...FRESHNESS,
    name: 'freshness: a node that is behind knows of no decision',
    from: 'requireComplete();\n        return requireKnown(this.isCurrent);',
    to: 'requireComplete();\n        return undefined;',
  },
  {
    ...FRESHNESS,
    name: 'freshness: a key is free although the archive is not indexed',
    from: '!archivist.knowsKeys',
    to: 'false',
  },
  {
    ...FRESHNESS,
    name: 'freshness: a node that is cut off has the newest decision under a key',
    from: 'this.#knowsNewest && keys.areComplete',
    to: 'keys.areComplete',
  },
  {
    ...FRESHNESS,
    name: 'freshness: a proposal was never decided, although no commit has passed its expiry',
    from: 'requireKnown(this.#isPast(claim.undecidedAtMs));',
    to: '',
  },
  {
    ...FRESHNESS,
    name: 'freshness: the list of a node that is cut off is whole',
    from: 'if (this.#knowsNewest) return undefined;',
    to: 'if (this.isCurrent) return undefined;',
  },
];
