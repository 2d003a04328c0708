/** Each of these undoes one cure on which the laws of limits rest. */
import type { Mutant } from '../mutants.ts';
import type { SimulatedMutant } from './simulated.ts';
import type { Breakage } from './tree.ts';

const CROWDS = ['member/windows/crowds'];
const LIMITS = ['member/windows/limits'];
const OPEN_LIMITS = ['records/open-limits'];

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
    from: "occasion === 'commit' || occasion === 'recall'",
    to: "occasion === 'commit'",
    tests: CROWDS,
  },
  {
    name: 'a payment that two members have masked counts twice after its rulings',
    file: 'member/windows/kind-windows.ts',
    from: 'counted.approvedTwinOf(proposal, record) ?? ',
    to: '',
    tests: ['sim/limits'],
  },
  {
    name: 'a limit that cannot hold is loaded',
    file: 'validator/policy/policy.ts',
    from: "'limits', ofRules)",
    to: "'limits', [])",
    tests: OPEN_LIMITS,
  },
  {
    name: 'a limit in a check loads without late',
    file: 'validator/policy/policy.ts',
    from: "'limits', ofCode)",
    to: "'limits', [])",
    tests: OPEN_LIMITS,
  },
  {
    name: 'a rule of unknown direction is taken for no limit',
    file: 'records/open-limits.ts',
    from: 'sign >= 0 && comparison',
    to: 'sign > 0 && comparison',
    tests: OPEN_LIMITS,
  },
  {
    name: 'a limit that a missing id switches off is loaded',
    file: 'records/open-limits.ts',
    from: 'if (test === undefined) return',
    to: 'if (true) return',
    tests: OPEN_LIMITS,
  },
  {
    name: 'a limit on an own pseudonym with two spellings is loaded',
    file: 'records/open-limits.ts',
    from: 'problems.set(window, problem);',
    to: '',
    tests: OPEN_LIMITS,
  },
  {
    name: 'a limit by a part of the text of a time is loaded',
    file: 'records/windows/calendar.ts',
    from: '=== set.time))',
    to: "=== ''))",
    tests: ['records/calendar'],
  },
  {
    name: 'match: exact has no effect',
    file: 'records/windows/series.ts',
    from: ' && match === undefined',
    to: '',
    tests: OPEN_LIMITS,
  },
  {
    name: 'code is not asked again for a window that is missing',
    file: 'agent/record-copies.ts',
    from: 'item.data[name] === undefined',
    to: 'false',
    tests: ['agent/check-variants'],
  },
  {
    name: 'code is not asked again for a computed field',
    file: 'records/windows/window-values.ts',
    from: 'computedNamed(this.#set, field.path)?.reads ?? field',
    to: 'field',
    tests: ['agent/check-variants'],
  },
  {
    name: 'a loose series that lacks records hides the exact one',
    file: 'member/windows/coverage.ts',
    from: 'this.isFilling(windows, loose) ||',
    to: '!isKnown(loose) ||',
    tests: LIMITS,
  },
  {
    name: 'an empty key is taken for none',
    file: 'api/request-json.ts',
    from: 'read[i]!.key = null;',
    to: 'continue;',
    tests: ['api/empty-keys'],
  },
  {
    name: 'a sum that earns trust is refused as a limit',
    file: 'records/rules/pushes.ts',
    from: 'return [-1, 1];',
    to: 'return [1, 1];',
    tests: OPEN_LIMITS,
  },
  {
    name: 'a limit loads without late',
    file: 'records/open-limits.ts',
    from: 'set.late === undefined',
    to: 'set.late === 0',
    tests: OPEN_LIMITS,
  },
  {
    name: 'the scanner passes a negative amount',
    file: 'records/scanner.ts',
    from: '!isNegative(record.value(column))',
    to: 'true',
    tests: OPEN_LIMITS,
  },
  {
    name: 'a window that earns trust joins spellings',
    file: 'records/windows/counter.ts',
    from: 'withLoose(values[window]!, values.pop()!)',
    to: 'values.pop()!',
    tests: OPEN_LIMITS,
  },
  {
    name: 'a record that has left its window is judged without itself',
    file: 'records/windows/counter.ts',
    from: 'if (this.#hasLeft(record, place, viewpoint))',
    to: 'if (false)',
    tests: LIMITS,
  },
  {
    name: 'a check gets only the decided records of a limit',
    file: 'agent/record-copies.ts',
    from: 'known < read.size',
    to: 'false',
    tests: ['agent/check-variants'],
  },
  {
    name: 'the windows of a check make no record wait',
    file: 'records/kind-readers.ts',
    from: 'hasCode?.(set.kind)',
    to: 'false',
    tests: CROWDS,
  },
  {
    name: 'a window that joins spellings loses the counts of deleted records',
    file: 'member/windows/kind-windows.ts',
    from: 'if (folded === undefined ||',
    to: 'if (true ||',
    tests: LIMITS,
  },
  {
    name: 'a bucket stays in a window after its newest record has left',
    file: 'records/windows/buckets.ts',
    from: 'numbers[at + 2]! > edgeMs',
    to: 'numbers[at + 2]! >= edgeMs',
    tests: ['records/windows/edge'],
  },
  {
    name: 'a case that only competes is rejected for good',
    file: 'node/admission/screening.ts',
    from: 'if (now && this.#onlyCompetes(',
    to: 'if (false && this.#onlyCompetes(',
    tests: ['sim/limits'],
  },
  {
    name: 'a record that only competes is refused for good',
    file: 'node/admission/screening.ts',
    from: 'if (seen && this.#onlyCompetes(',
    to: 'if (false && this.#onlyCompetes(',
    tests: LIMITS,
  },
  {
    name: 'a ruling without a quorum stays in flight',
    file: 'member/windows/archive-follower.ts',
    from: 'own?.windows.dropRuling(undecided, decision.decided.id);',
    to: '',
    tests: ['sim/limits'],
  },
  {
    name: 'a case does not wait for its sender by default',
    file: 'member/review/senders.ts',
    from: '{ needsSender = true }',
    to: '{ needsSender = false }',
    tests: ['member/review/senders'],
  },
  {
    name: 'a case does not wait for a sender whose choice is unheard',
    file: 'member/review/senders.ts',
    from: 'false)) !== true;',
    to: 'false)) === false;',
    tests: ['member/review/senders'],
  },
  {
    name: 'a restart forgets which senders have a say',
    file: 'member/review/senders.ts',
    from: 'writeValue(store, NAME, [...this.#words]);',
    to: '',
    tests: ['member/review/senders'],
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
  {
    name: 'limits: a negative amount makes room',
    file: 'records/windows/negative-summands.ts',
    from: 'cell < 0',
    to: 'false',
  },
  {
    name: 'limits: each spelling of an id has a limit of its own',
    file: 'records/windows/series.ts',
    from: 'guarded.includes(name) &&',
    to: 'false &&',
  },
  {
    name: 'limits: the windows of a module have no protection',
    file: 'agent/agent.ts',
    from: 'functionsFor(kind).length > 0',
    to: 'functionsFor(kind).some(({ isCheck }) => isCheck)',
  },
  {
    name: 'limits: the first answer of a check or module counts',
    file: 'agent/record-copies.ts',
    from: 'strictest = answer;',
    to: 'continue;',
  },
  {
    name: 'limits: a ruling does not wait for its place in the order',
    file: 'member/windows/windows.ts',
    from: 'limited.some(countsCases)',
    to: 'false',
  },
];

export const SIMULATED_LIMIT_MUTANTS: readonly SimulatedMutant[] = UNDONE_CURES.map((cure) => ({
  ...cure,
  scenario: 'limits',
}));
