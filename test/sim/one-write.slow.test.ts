import { expect, test } from 'vitest';
import { CALM, type Settings } from '../../src/sim/settings.ts';
import { simulate } from './run.ts';

test('with one validator of four down, another one may die at any instant of a signature', async () => {
  const commits: number[] = [];
  const script: Settings['script'] = (stage) => {
    const [victim, witness, , absent] = stage.validators;
    stage.at(50, () => stage.crash(absent!, 'kill', 6_000));
    // Signatures and their writes take most of a round, so many of these deaths fall into one.
    for (let death = 0; death < 80; death++) {
      stage.at(200 + 45 * death + stage.random.below(40), () => stage.crash(victim!, 'power', 2));
    }
    for (const ms of [4_000, 5_500]) stage.at(ms, () => commits.push(witness!.node!.status().commitIndex));
  };
  const clients = { ...CALM.clients, proposals: 300 };
  await simulate(5, { ...CALM, hostileMs: 6_000, clients, disk: { syncMs: [4, 12] }, script }).run();
  expect(commits[1]).toBeGreaterThan(commits[0]!);
});
