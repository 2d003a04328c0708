/** Breakages of the rules on clocks. */
import type { SimulatedMutant } from './simulated.ts';

const KEEPER = 'node/time/timekeeper.ts';
const WATCH = 'node/time/time-watch.ts';

export const SIMULATED_CLOCK_MUTANTS: readonly SimulatedMutant[] = [
  { name: 'a leap enters blocks at once', file: KEEPER, from: 'return this.leapCountsInMs <= 0;', to: 'return true;' },
  {
    name: 'commit time alone deletes',
    file: KEEPER,
    from: 'Math.min(this.#commitMs, this.earliestMs())',
    to: 'this.#commitMs',
  },
  {
    name: 'a start with a clock that is ahead deletes at once',
    file: KEEPER,
    from: 'ranMs > 0 && forMs > DOWNTIME_HOLD_MS',
    to: 'false',
  },
  {
    name: 'a validator is ready although commit time is ahead',
    file: WATCH,
    from: '!clock.isCommitAhead || (',
    to: 'true || (',
  },
  {
    name: "windows are deleted by one machine's clock",
    file: 'member/windows/upkeep.ts',
    from: 'book.tidy(time.passedMs())',
    to: 'book.tidy(clock.systemMs())',
  },
  {
    name: "reasons are deleted by one machine's clock",
    file: 'member/policies/feature.ts',
    from: 'clock.passedMs()',
    to: 'clock.systemMs()',
  },
  {
    name: 'commit time alone ends a case',
    file: 'member/review/approvals.ts',
    from: 'time.passedMs() >= deadlineMs',
    to: 'true',
  },
].map((mutant) => ({ ...mutant, name: `clocks: ${mutant.name}`, scenario: 'clocks' }));
