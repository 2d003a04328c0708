import { expect, test } from 'vitest';
import { CALM } from '../../src/sim/settings.ts';
import { simulate } from './run.ts';

/** One second of steady load. `delaysMs`: the round delay of each validator. */
async function loaded(delaysMs: number[]) {
  const script = (stage) => stage.every(25, () => stage.submitRecord());
  const clients = { ...CALM.clients, proposals: 0 };
  const simulation = simulate(1, { ...CALM, leadersPerRound: 4, clients, script });
  for (const [i, validator] of simulation.validators.entries()) validator.local = { minRoundDelayMs: delaysMs[i] };
  await simulation.measure();
  const rounds = simulation.validators.map(({ node }) => node.consensus().round);
  return { rounds, decided: simulation.invariants.decided.length };
}

test('with a round delay of 100 ms, a network makes ten rounds a second and still decides', async () => {
  const { rounds, decided } = await loaded([100, 100, 100, 100]);
  expect(Math.max(...rounds)).toBeLessThanOrEqual(11);
  expect(decided).toBeGreaterThan(15);
});

test('a member with a longer round delay than the others does not fall behind', async () => {
  const { rounds } = await loaded([200, 0, 0, 0]);
  expect(rounds[1]).toBeGreaterThan(20);
  expect(rounds[0]).toBeGreaterThanOrEqual(rounds[1] - 2);
});
