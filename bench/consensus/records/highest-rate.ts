/** Finds the highest rates of several networks in turn, because the speed of a shared machine drifts within minutes. */
import type { Outcome } from '../tally.ts';

/** Each rate is the one before times this. */
const STEP = 1.25;
export const P99_LIMIT_MS = 1000;
/** Windows are flushed at least every five seconds. The p99 of a shorter step would depend on whether it meets a flush. */
const STEP_SECONDS = 20;
/** Two of three tries settle a rate, so the median try counts. One pause of the machine can break a limit on the 99th percentile. */
const MAJORITY = 2;
/** The compilers of all processes need about this many steps on few cores. */
const WARM_STEPS = 6;
const WARM_SECONDS = 5;
/** On a slow machine, no rate may hold. */
const MAX_STEPS_DOWN = 6;
const QUICK_STEP = -8;

type Load = Pick<Outcome, 'submitted' | 'decisions' | 'latencyMs'>;

export interface Subject {
  /** Steps by which its search begins above the first rate. Default: 0. */
  readonly firstStep?: number;
  readonly name: string;
  load(perSecond: number, seconds: number): Promise<Load>;
}

interface Search {
  readonly subject: Subject;
  /** The step that is tried next, and its tries so far. */
  step: number;
  passes: number;
  failures: number;
  /** The highest step that has held. */
  held?: number;
}

/** Returns the highest rate of each subject; 0 if it holds none. `isQuick`: tries only one low rate. */
export async function highestRates(subjects: readonly Subject[], first: number, isQuick: boolean): Promise<number[]> {
  const rateAt = (step: number): number => Math.round(first * STEP ** step);
  const searches = subjects.map(
    (subject): Search => ({ subject, step: subject.firstStep ?? 0, passes: 0, failures: 0 }),
  );
  const results = (): number[] => searches.map(({ held }) => (held === undefined ? 0 : rateAt(held)));
  if (isQuick) {
    for (const search of searches) {
      for (let tries = 0; tries < WARM_STEPS && search.held === undefined; tries++) {
        if (isHeld(await search.subject.load(rateAt(QUICK_STEP), 1))) search.held = QUICK_STEP;
      }
    }
    return results();
  }
  for (const subject of subjects) {
    for (let step = 0; step < WARM_STEPS; step++) await subject.load(rateAt(subject.firstStep ?? 0), WARM_SECONDS);
  }
  const runs: { readonly step: string; readonly load: Load }[] = [];
  // A subject that has failed goes on trying while others rise. Otherwise a quick minute of the machine would help only those.
  while (searches.some(({ failures }) => failures < MAJORITY)) {
    for (const search of searches) {
      const load = await search.subject.load(rateAt(search.step), STEP_SECONDS);
      runs.push({ step: `${search.subject.name} at ${rateAt(search.step)}/s`, load });
      record(search, isHeld(load));
    }
  }
  for (const [step, own] of Map.groupBy(runs, (run) => run.step))
    process.stderr.write(`  ${step}: ${rangeOf(own.map(({ load }) => load))}\n`);
  return results();
}

/** True if the network has approved all of a load in time. */
function isHeld({ submitted, decisions, latencyMs }: Load): boolean {
  return decisions.APPROVED === submitted && latencyMs.p99 <= P99_LIMIT_MS;
}

function rangeOf(loads: readonly Load[]): string {
  const times = loads.map(({ latencyMs }) => Math.round(latencyMs.p99));
  return `held in ${loads.filter(isHeld).length} of ${loads.length} runs, with a p99 from ${Math.min(...times)} to ${Math.max(...times)} ms`;
}

/** A search goes up from a step that holds. Until one has held, it goes down. */
function record(search: Search, holds: boolean): void {
  if (holds) search.passes++;
  else search.failures++;
  if (search.passes >= MAJORITY && search.passes > search.failures)
    Object.assign(search, { held: search.step, step: search.step + 1, passes: 0, failures: 0 });
  const mayDescend = search.held === undefined && (search.subject.firstStep ?? 0) - search.step < MAX_STEPS_DOWN;
  if (search.failures === MAJORITY && mayDescend)
    Object.assign(search, { step: search.step - 1, passes: 0, failures: 0 });
}
