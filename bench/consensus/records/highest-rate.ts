/** Finds the highest rates of several networks in turn, because the speed of a shared machine drifts within minutes. */

/** Each rate is the one before times this. */
const STEP = 1.25;
const STEP_SECONDS = 5;
/** Two of three tries settle a rate, so the median try counts. One pause of the machine can break a limit on the 99th percentile. */
const MAJORITY = 2;
/** The compilers of all processes need about this many steps on few cores. */
const WARM_STEPS = 6;
/** On a slow machine, no rate may hold. */
const MAX_STEPS_DOWN = 6;
const QUICK_STEP = -8;

export interface Subject {
  /** Steps by which its search begins above the first rate. */
  readonly firstStep: number;
  /** True if the network decides all of this load in time. */
  holds(perSecond: number, seconds: number): Promise<boolean>;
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
  const searches = subjects.map((subject): Search => ({ subject, step: subject.firstStep, passes: 0, failures: 0 }));
  const results = (): number[] => searches.map(({ held }) => (held === undefined ? 0 : rateAt(held)));
  if (isQuick) {
    for (const search of searches) {
      for (let tries = 0; tries < WARM_STEPS && search.held === undefined; tries++) {
        if (await search.subject.holds(rateAt(QUICK_STEP), 1)) search.held = QUICK_STEP;
      }
    }
    return results();
  }
  for (const subject of subjects) {
    for (let step = 0; step < WARM_STEPS; step++) await subject.holds(rateAt(subject.firstStep), STEP_SECONDS);
  }
  // A subject that has failed goes on trying while others rise. Otherwise a quick minute of the machine would help only those.
  while (searches.some(({ failures }) => failures < MAJORITY)) {
    for (const search of searches) record(search, await search.subject.holds(rateAt(search.step), STEP_SECONDS));
  }
  return results();
}

/** A search goes up from a step that holds. Until one has held, it goes down. */
function record(search: Search, holds: boolean): void {
  if (holds) search.passes++;
  else search.failures++;
  if (search.passes >= MAJORITY && search.passes > search.failures)
    Object.assign(search, { held: search.step, step: search.step + 1, passes: 0, failures: 0 });
  const mayDescend = search.held === undefined && search.subject.firstStep - search.step < MAX_STEPS_DOWN;
  if (search.failures === MAJORITY && mayDescend)
    Object.assign(search, { step: search.step - 1, passes: 0, failures: 0 });
}
