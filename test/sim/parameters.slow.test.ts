import { expect, test } from 'vitest';
import { risksOf } from '../../src/cli/commands/committee-parameters.ts';
import { PARAMETER_BOUNDS } from '../../src/protocol/committee/genesis.ts';
import { CALM } from '../../src/sim/settings.ts';
import { simulate } from './run.ts';

const EXTREMES = [
  ...Object.entries(PARAMETER_BOUNDS).flatMap(([name, bounds]) =>
    (name === 'leadersPerRound' ? [1, 4] : bounds).map((value) => [name, value]),
  ),
  // The least values that need no flag.
  ['openMs', 200],
  ['maxExpiryMs', 6_000],
];

/** Four distant members change a parameter. Then one of them fails, and the others try to change it back. */
async function tryChangeBack(name, value) {
  const expiryMs = [20_000, 20_000];
  let before = null;
  let next = null;
  const script = (stage) => {
    stage.at(200, () => {
      before = simulation.invariants.committee;
      next = { validators: before.validators, parameters: { ...before.parameters, openMs: 2_001, [name]: value } };
      stage.upgrade({ parameters: next.parameters });
    });
    stage.at(4_000, () => stage.crash(stage.validators[3], 'kill', 60_000));
    stage.at(5_000, () => {
      expect(simulation.invariants.committee.epoch).toBe(1);
      expiryMs.fill(Math.floor(next.parameters.maxExpiryMs / 3));
      stage.upgrade({ parameters: before.parameters });
    });
  };
  const simulation = simulate(1, {
    ...CALM,
    leadersPerRound: 2,
    hostileMs: 12_000,
    clients: { ...CALM.clients, proposals: 0, expiryMs },
    models: { ...CALM.models, errs: 0, unsure: 0 },
    network: { ...CALM.network, delayMs: [20, 60] },
    script,
  });
  await simulation.measure();
  const isGuarded = risksOf(before, next, [before.validators[3].name]).some(({ isFinal }) => isFinal);
  return { isUndone: simulation.invariants.committee.epoch === 2, isGuarded };
}

test.each(EXTREMES)('%s of %i needs the flag exactly if the network cannot undo it', async (name, value) => {
  const { isUndone, isGuarded } = await tryChangeBack(name, value);
  expect(isGuarded).toBe(!isUndone);
});
