import { expect, test } from 'vitest';
import { ALL_LEAD } from '../../src/protocol/committee/genesis.ts';
import { steadyLiars } from '../../src/sim/conditions.ts';
import { atTheEdge } from '../../src/sim/liars/moves.ts';
import { CALM } from '../../src/sim/settings.ts';
import { simulate } from './run.ts';

const paceWith = (changes) =>
  simulate(1, {
    ...CALM,
    ...steadyLiars(4, 50),
    leadersPerRound: ALL_LEAD,
    hostileMs: 6000,
    clients: { ...CALM.clients, proposals: 0 },
    script: (stage) => stage.every(120, () => stage.submit()),
    ...changes,
  }).measure();

test('a liar at the edge of the free wait lengthens rounds, but finality by less than two thirds', async () => {
  const calm = await paceWith({ liars: 0 });
  for (const share of [1, 1.4]) {
    const slowed = await paceWith({ move: atTheEdge(share) });
    expect(calm.roundsPerSecond / slowed.roundsPerSecond).toBeGreaterThan(1.25);
    expect(slowed.finalityMs / calm.finalityMs).toBeLessThan(5 / 3);
  }
});
