/** Finds the highest rates of several networks in turn, because the speed of a shared machine drifts within minutes. */

/** Each rate is the one before times this. */
const STEP = 1.25;
const STEP_SECONDS = 5;
/** A rate fails only if it fails so many times: one pause of the machine is enough to break a limit on the 99th percentile. */
const TRIES = 3;
/** The compilers of all processes need about this many steps on few cores. */
const WARM_STEPS = 6;
/** On a slow machine, no rate may hold. */
const MAX_STEPS_DOWN = 6;

export interface Subject {
  /** Steps by which its search begins above the first rate. */
  readonly firstStep: number;
  /** True if the network decides all of this load in time. */
  holds(perSecond: number, seconds: number): Promise<boolean>;
}

/** Returns the highest rate of each subject; 0 if it holds none. `isQuick`: tries only one low rate. */
export async function highestRates(subjects: readonly Subject[], first: number, isQuick: boolean): Promise<number[]> {
  const rateAt = (step: number): number => Math.round(first * STEP ** step);
  const searches = subjects.map((subject) => ({ subject, steps: stepsOf(subject.firstStep, rateAt), highest: 0 }));
  if (isQuick) {
    const rate = rateAt(-8);
    for (const search of searches) {
      for (let step = 0; step < WARM_STEPS && search.highest === 0; step++) {
        if (await search.subject.holds(rate, 1)) search.highest = rate;
      }
    }
    return searches.map(({ highest }) => highest);
  }
  for (const subject of subjects) {
    for (let step = 0; step < WARM_STEPS; step++) await subject.holds(rateAt(subject.firstStep), STEP_SECONDS);
  }
  const turns = searches.map((search) => ({ search, next: search.steps.next() }));
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) {
    const { search, next } = turn;
    if (next.done) search.highest = next.value;
    else turns.push({ search, next: search.steps.next(await search.subject.holds(next.value, STEP_SECONDS)) });
  }
  return searches.map(({ highest }) => highest);
}

/** Yields the rates to try, and takes whether each held. It goes up from a rate that holds, and down from one that does not. */
function* stepsOf(from: number, rateAt: (step: number) => number): Generator<number, number, boolean> {
  function* holds(step: number): Generator<number, boolean, boolean> {
    for (let tries = 0; tries < TRIES; tries++) if (yield rateAt(step)) return true;
    return false;
  }
  let step = from;
  if (yield* holds(step)) while (yield* holds(step + 1)) step++;
  else {
    do step--;
    while (from - step <= MAX_STEPS_DOWN && !(yield* holds(step)));
  }
  return from - step <= MAX_STEPS_DOWN ? rateAt(step) : 0;
}
