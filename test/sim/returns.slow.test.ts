import { expect, test } from 'vitest';
import { CALM } from '../../src/sim/settings.ts';
import { scenario, simulate } from './run.ts';

test.each([
  ['becomes ready by itself', 1, null],
  ['is not ready while the others are too few for the round that it leaves out', 60_000, 'NODE_STARTING'],
])('a validator that lost its store in an idle network %s', async (_, otherDownMs, problem) => {
  const script = (stage) => {
    const [victim, other] = stage.validators;
    stage.at(100, () => stage.submit(victim));
    stage.at(2000, () => stage.crash(other, 'kill', otherDownMs));
    stage.at(3000, () => stage.loseDisk(victim, 'store', 100));
  };
  const run = simulate(1, { ...CALM, hostileMs: 8000, clients: { ...CALM.clients, proposals: 0 }, script });
  await run.measure();
  expect(run.validators[0].node.status().problem).toBe(problem);
});

test('a slow liar does not keep a validator from catching up', async () => {
  expect((await scenario('slow-liar', 1)).counters.synced).toBeGreaterThan(0);
});

test.each([
  [1, null],
  [2, 'CLOCK_SKEW'],
])('with %i of four clocks behind, a validator with a right clock has the problem %s', async (behind, problem) => {
  const script = (stage) => {
    for (const each of stage.validators.slice(0, behind)) {
      stage.at(0, () => stage.restart(each, 100));
      stage.at(50, () => stage.setClock(each, -3_600_000));
    }
    stage.at(2000, () => stage.submit(stage.validators[3]));
  };
  const run = simulate(1, { ...CALM, hostileMs: 4000, clients: { ...CALM.clients, proposals: 0 }, script });
  await run.measure();
  expect(run.validators[3].node.status().problem).toBe(problem);
});
