import { expect, test } from 'vitest';
import { withClocks } from '../../src/sim/clock-scenarios.ts';
import { seeds } from '../support/seeds.ts';
import { scenario, simulate } from './run.ts';

const DAY_MS = 86_400_000;

test.each(
  seeds(
    [
      ['leap', 1, 1, -3 * DAY_MS, 0],
      ['long leap', 1, 1, 3 * DAY_MS, 1],
      ['off', 1, 1, 7 * DAY_MS, 0],
      ['pause', 1, 1, 7 * DAY_MS, 0],
      ['start', 1, 4, -90_000, 0],
      ['start', 4, 4, 3 * DAY_MS, 4],
    ],
    { gate: 1 },
  ),
)('the scene "%s" at %i of %i machines by %i ms needs %i operators', async (event, machines, size, byMs, operators) => {
  const { counters } = await simulate(1, withClocks(size, { event, machines, byMs, restarts: ['confirmed'] })).run();
  expect(counters).toMatchObject({ clockConfirmations: operators, windowValues: 2 * size });
});

test.each(seeds([179, 189], { gate: 0 }))(
  'an idle validator notices that the three other clocks are behind (seed %i)',
  async (seed) => {
    expect((await scenario('clocks', seed)).counters.windowValues).toBe(8);
  },
);
