import { expect, test } from 'vitest';
import { ServeBudget } from '../../../src/consensus/peers/serve-budget.ts';
import type { AuthorIndex } from '../../../src/protocol/types.ts';

test('each peer gets 1000 blocks of the DAG in 250 ms, whatever the others ask for', () => {
  const budget = new ServeBudget();
  const taken = (peer: number, nowMs: number, bytes = 4_000) => {
    let count = 0;
    for (let i = 0; i < 3_000; i++) if (budget.take(peer as AuthorIndex, nowMs, new Uint8Array(bytes))) count += 1;
    expect(budget.isSpent(peer as AuthorIndex, nowMs)).toBe(true);
    return count;
  };
  expect([taken(1, 5_000), taken(2, 5_100), taken(1, 5_249), taken(1, 5_250)]).toEqual([1_000, 1_000, 0, 1_000]);
  // Large blocks are counted by their size.
  expect(taken(3, 6_000, 1024 * 1024)).toBe(16);
});
