/** Each of these undoes one cure on which the laws of limits rest. */
import type { Mutant } from '../mutants.ts';
import type { SimulatedMutant } from './simulated.ts';
import type { Breakage } from './tree.ts';

const CROWDS = ['member/windows/crowds'];

export const LIMIT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a refusal takes a record with a vote out of the flight',
    file: 'member/windows/kind-windows.ts',
    from: 'if (this.inFlight.isHeld(slot)) this',
    to: 'this',
    tests: CROWDS,
  },
  {
    name: 'a restart forgets the case of an undecided ruling',
    file: 'member/windows/windows.ts',
    from: "occasion === 'recall' && kind === RULING_KIND",
    to: 'false',
    tests: CROWDS,
  },
  {
    name: 'a payment that two members have masked counts twice after its rulings',
    file: 'member/windows/kind-windows.ts',
    from: 'counted.approvedTwinOf(proposal, record) ?? ',
    to: '',
    tests: ['sim/limits'],
  },
];

const UNDONE_CURES: readonly Breakage[] = [
  {
    name: 'limits: no record waits for its place in the order',
    file: 'member/windows/crowds.ts',
    from: 'inFlight.groups.isOldest(slot, limits)',
    to: 'true',
  },
  {
    name: 'limits: a reviewed record counts only when it takes its key',
    file: 'member/windows/kind-windows.ts',
    from: '    if (data === undefined) return;\n',
    to: "    if (data === undefined || (outcome === 'approved' && entry.keyHash !== undefined)) return;\n",
  },
  {
    name: 'limits: buckets are deleted while a case needs them',
    file: 'records/windows/counter.ts',
    from: ' + this.#reviewMs;',
    to: ';',
  },
  {
    name: 'limits: equal records without a key count as one',
    file: 'member/windows/counted-records.ts',
    from: '{expiryMs}`',
    to: '{0}`',
  },
  {
    name: 'limits: the first decision ends the flight of all ids of a record',
    file: 'member/windows/kind-windows.ts',
    from: 'if (slot === END || isApproved) return',
    to: 'return',
  },
  {
    name: 'limits: a flight ends by its age during an outage',
    file: 'member/windows/flight-ageing.ts',
    from: 'expire(this.#reached.atMs,',
    to: 'expire(nowMs,',
  },
];

export const SIMULATED_LIMIT_MUTANTS: readonly SimulatedMutant[] = UNDONE_CURES.map((cure) => ({
  ...cure,
  scenario: 'limits',
}));
