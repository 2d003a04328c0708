/** The simulated networks that every change must pass. `simulation.system.test.ts` plays all scenarios. */
import { describe, expect, test } from 'vitest';
import { CALM, type Settings } from '../../src/sim/settings.ts';
import { seeds } from '../support/seeds.ts';
import { SHORT, scenario, simulate } from './run.ts';

describe('a calm network', () => {
  test.each(seeds([1, 4, 10], { gate: 2 }))(
    'of %i validators decides everything, certifies it and falls silent',
    async (validators) => {
      const clients = { ...CALM.clients, proposals: 20, doubleSpends: 0.3 };
      const { decisions, acknowledged } = await simulate(validators, { ...CALM, validators, clients }).run();
      const { APPROVED = 0, REJECTED = 0, CONFLICT = 0, EXPIRED = 0 } = decisions;
      expect(APPROVED + REJECTED + CONFLICT + EXPIRED).toBeGreaterThanOrEqual(20);
      expect(acknowledged).toBeGreaterThanOrEqual(20);
      expect(APPROVED).toBeGreaterThan(REJECTED);
      expect(CONFLICT).toBeGreaterThan(0);
    },
  );

  test('is a function of the seed', async () => {
    const first = await scenario('hostile', 42);
    expect(await scenario('hostile', 42)).toEqual(first);
    expect((await scenario('hostile', 43)).digest).not.toBe(first.digest);
  });

  test('decides nothing without a quorum of opinions, and expires what it was given', async () => {
    const { decisions } = await simulate(3, { ...SHORT, models: { ...SHORT.models, late: 1 } }).run();
    expect(decisions).toMatchObject({ APPROVED: 0, REJECTED: 0, CONFLICT: 0 });
    expect(decisions.EXPIRED).toBeGreaterThanOrEqual(8);
  });
});

test('a disk failure that is still to come ends with the process', async () => {
  const script: Settings['script'] = (stage) => {
    stage.at(100, () => {
      const [victim] = stage.honest;
      stage.failDisk(victim!, 50);
      stage.crash(victim!, 'power', 50);
    });
  };
  expect((await simulate(5, { ...SHORT, script }).run()).counters).toMatchObject({ crashes: 1, diskFailures: 0 });
});

test.each(seeds(['power', 'liars', 'epoch', 'reviews', 'windows'], { gate: 2 }))(
  'the scenario %s keeps its laws',
  async (name) => {
    expect((await scenario(name, 2)).decisions.APPROVED).toBeGreaterThan(0);
  },
);
