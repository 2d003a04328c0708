import { expect, test } from 'vitest';
import { CALM } from '../../src/sim/settings.ts';
import type { Stage } from '../../src/sim/stage.ts';
import { simulate } from './run.ts';

const DELAYS_MS = [
  [0, 30, 80, 150],
  [30, 0, 60, 110],
  [80, 60, 0, 50],
  [150, 110, 50, 0],
];

test('the status names a distant member as late, and its records are still approved', async () => {
  let late: unknown[] = [];
  let sent = 0;
  const script = (stage: Stage): void => {
    stage.lag((from, to) => DELAYS_MS[from]![to]!, true);
    for (let atMs = 1_500; atMs < 4_800; atMs += 150, sent++)
      stage.at(atMs, () => stage.submitRecord(stage.validators[3]));
    stage.at(4_700, () => {
      late = stage.validators.map(({ node }) => node!.status().late);
    });
  };
  const clients = { ...CALM.clients, proposals: 0 };
  const models = { ...CALM.models, errs: 0, unsure: 0, late: 0, fails: 0 };
  const simulation = simulate(1, { ...CALM, leadersPerRound: 4, hostileMs: 6_000, clients, models, script });
  await simulation.measure();
  expect(late).toEqual([[3], [3], [3], [3]]);
  expect(simulation.invariants.decided.filter(({ decision }) => decision === 'APPROVED')).toHaveLength(sent);
});
