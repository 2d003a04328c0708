import { describe, expect, test } from 'vitest';
import { SCENARIOS } from '../../src/sim/scenarios.ts';
import { IS_FULL_RUN, seeds } from '../support/seeds.ts';
import { scenario } from './run.ts';

const firstRuns = new Map<string, ReturnType<typeof scenario>>();

/** The run with seed 1. Two tests look at it. */
function firstRun(name: string) {
  if (!firstRuns.has(name)) firstRuns.set(name, scenario(name, 1));
  return firstRuns.get(name)!;
}

// Half a minute twice is too long for a test.
const ALL = Object.keys(SCENARIOS).filter((name) => name !== 'harm');

test.each(IS_FULL_RUN ? ALL : ['limits', 'liars'])('nothing breaks in the scenario %s', async (name) => {
  const { decisions } = await firstRun(name);
  expect(decisions.APPROVED).toBeGreaterThan(0);
});

describe.runIf(IS_FULL_RUN)('what a scenario is for happens in it', () => {
  test.each([
    ['hostile', ['lost', 'duplicated', 'reordered', 'partitions', 'crashes', 'restarts', 'freezes', 'lateOpinions']],
    ['power', ['powerCuts', 'framesLost', 'tornWrites']],
    ['disks', ['diskFailures', 'crashes']],
    ['sleeper', ['synced']],
    ['restored', ['restoresFound']],
    ['liar-and-sleeper', ['synced', 'whispers']],
    ['liars', ['whispers', 'lost']],
    ['outage', ['outages', 'lost']],
    ['epoch', ['epochs', 'crashes']],
    ['join', ['newcomers', 'epochs', 'crashes', 'snapshotStarts']],
    ['bodies', ['bodyDeletions', 'synced', 'newcomers', 'crashes']],
    ['learning', ['learningRounds', 'newcomers', 'epochs', 'crashes', 'snapshotStarts']],
    ['callers', ['calls', 'partitions']],
    ['large-records', ['bodyDeletions', 'synced', 'whispers', 'epochs']],
    [
      'amendments',
      [
        'amendments',
        'forcedAmendments',
        'labelsTaughtAgain',
        'learningRounds',
        'findings',
        'newcomers',
        'snapshotStarts',
      ],
    ],
    ['reviews', ['findings', 'reviewLies', 'followed', 'bodyDeletions']],
    ['reviews-return', ['findings', 'newcomers', 'snapshotInstalls']],
    ['windows', ['windowValues', 'labels', 'findings', 'powerCuts']],
    ['windows-return', ['windowValues', 'labels', 'newcomers', 'snapshotInstalls']],
    ['forests', ['doubtedOrders', 'newcomers', 'crashes', 'snapshotInstalls']],
    ['forests-sleeper', ['guardedOrders', 'crashes']],
    ['disaster', ['recoveries', 'lostCertificates', 'newcomers']],
    ['pruned', ['prunings', 'pruned', 'snapshotStarts', 'synced']],
  ] as const)('%s: %j', async (name, counters) => {
    const seen = new Map<string, number>();
    for (let seed = 1; seed <= 6 && counters.some((each) => !seen.get(each)); seed++) {
      const report = await (seed === 1 ? firstRun(name) : scenario(name, seed));
      for (const counter of counters) seen.set(counter, (seen.get(counter) ?? 0) + report.counters[counter]);
    }
    for (const counter of counters) expect([counter, seen.get(counter)]).not.toEqual([counter, 0]);
  });

  test('silence: nothing is said between the proposals, and the last one is decided as fast as the first', async () => {
    const { counters, virtualMs } = await scenario('silence', 3);
    expect(virtualMs).toBeGreaterThan(9 * 3_600_000);
    expect(counters.messages).toBeLessThan(2_000);
  });

  test('a run with liars is compared with the same run without them', async () => {
    const { harm, pace } = await scenario('steady-liars', 2, 4, true);
    expect(harm?.finalityMs).toBeGreaterThan(1);
    expect(pace.heldBytes).toBeGreaterThan(pace.heldBlocks);
    expect((await scenario('calm', 2, 4, true)).harm).toBeUndefined();
  });

  test('any scenario with any number of validators', async () => {
    expect((await scenario('liars', 1, 10)).validators).toBe(10);
    expect((await scenario('liars', 1, 1)).validators).toBe(1);
  });
});

test.each(
  seeds(
    [
      ['a validator whose windows are damaged stops cleanly', 'windows', 46],
      ['a case names the earlier ruling after a power cut', 'windows', 89],
      ['a case keeps its copies after a crash', 'windows-return', 48],
      ['a case that is read again after a crash keeps its deadline', 'reviews-return', 189],
      ['a follower gets the answer of a record whose earlier row a liar has left out', 'reviews', 156],
      ['a few rounds end the flight of a record that was never ordered', 'windows-return', 42],
      ['a few rounds end the flight of a record that was seen after its decision', 'windows-return', 3],
    ],
    { gate: 0 },
  ),
)('%s', async (_, name, seed) => {
  await expect(scenario(name, seed)).resolves.toHaveProperty('digest');
});
