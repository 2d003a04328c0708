/** Breakages of the rules against a lying member's forest. The simulator's liars profit from each. */
import type { SimulatedMutant } from './simulated.ts';

export const SIMULATED_FOREST_MUTANTS: readonly SimulatedMutant[] = [
  {
    name: "forests: one peer's forest rejects alone",
    file: 'agent/forest/weigher.ts',
    from: '[...guarded, ...doubted]',
    to: 'guarded',
    scenario: 'forests',
  },
  {
    name: 'forests: the guard never closes',
    file: 'agent/forest/guard.ts',
    from: 'if (hasRejected) rejected.push(this.judged);',
    to: '',
    scenario: 'forests-sleeper',
  },
  {
    name: 'forests: a guarded forest is left out, so that its records are approved',
    file: 'agent/vote/ballot.ts',
    from: 'poolVerdicts(Math.max(own, scaled), sum);',
    to: 'poolVerdicts(Math.max(own, firm), sum);',
    scenario: 'forests-sleeper',
  },
];
