import { expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { Rulebook } from '../../src/agent/rules/rulebook.ts';
import { parseWindowSet } from '../../src/agent/windows/window-set.ts';
import { withClocks } from '../../src/sim/clock-scenarios.ts';
import { CALM } from '../../src/sim/settings.ts';
import { scenario, simulate } from './run.ts';

const DAY_MS = 86_400_000;
const IDLE = { ...CALM, hostileMs: 3000, clients: { ...CALM.clients, proposals: 0 } };

test.each([
  ['leap', 1, 1, -3 * DAY_MS, 0],
  ['long leap', 1, 1, 3 * DAY_MS, 1],
  ['off', 1, 1, 7 * DAY_MS, 0],
  ['pause', 1, 1, 7 * DAY_MS, 0],
  ['start', 1, 4, -90_000, 0],
  ['start', 4, 4, 3 * DAY_MS, 4],
])(
  'the scene "%s" at %i of %i machines by %i ms needs %i operators',
  async (event, machines, size, byMs, operators) => {
    const { counters } = await simulate(1, withClocks(size, { event, machines, byMs, restarts: ['confirmed'] })).run();
    expect(counters).toMatchObject({ clockConfirmations: operators, windowValues: 2 * size });
  },
);

/** The problem of the first of four validators, while `away` others are down. */
async function problemWith(away, settings, prepare = (_validator) => {}) {
  const script = (stage) =>
    stage.at(1000, () => {
      for (const each of stage.validators.slice(4 - away)) stage.crash(each, 'kill', 60_000);
      prepare(stage.validators[0]);
    });
  const run = simulate(1, { ...IDLE, ...settings, script });
  await run.measure();
  return run.validators[0].node.status().problem;
}

test('a validator is not ready while fewer members sign than an approval needs', async () => {
  const unanimous = { requiredVotesPerMille: 1000 };
  expect([await problemWith(0, unanimous), await problemWith(1, unanimous)]).toEqual([null, 'NODE_FEW_VOTERS']);
});

test.each([
  ['veto', 'n > 5', 0, 'WINDOWS_UNKNOWN'],
  ['reject', 'n > 5', 0, null],
  ['reject', 'n > 5', 1, 'WINDOWS_UNKNOWN'],
  ['veto', 'amount > 5', 1, null],
])(
  'an unknown window n, a %s on %s and %i absent members give the problem %s',
  async (verdict, when, away, problem) => {
    const sets = [parseWindowSet({ kind: 'card', windows: { n: { by: 'card', over: '1d', value: 'count' } } })];
    const agent = new Agent();
    agent.useRules(await Rulebook.of([{ kind: 'card', name: 'limit', when, verdict }], new Map()));
    const windows = { sets: () => [], open: () => new Promise(() => {}) };
    const partsOf = (index) => (index === 0 ? { agent, windows } : {});
    expect(await problemWith(away, { partsOf }, ({ node }) => node.service.windows.configure(sets))).toBe(problem);
  },
);

test.each([179, 189])('an idle validator notices that the three other clocks are behind (seed %i)', async (seed) => {
  expect((await scenario('clocks', seed)).counters.windowValues).toBe(8);
});
