import { expect, test } from 'vitest';
import { Rulebook } from '../../../src/agent/rules/rulebook.ts';
import { Agent } from '../../../src/index.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { MAX_OUTVOTED_LINES, OutvotedRules } from '../../../src/node/features/policies/outvoted-rules.ts';

async function watching(isApproved) {
  const [agent, lines, clock] = [new Agent(), [], { nowMs: 0, now: () => clock.nowMs }];
  agent.useRules(await Rulebook.of([{ kind: 'card', name: 'mine', when: 'x > 0', verdict: 'reject' }], new Map()));
  const { basis } = await agent.opine([recordData({ kind: 'card', data: { x: 1 } })]);
  const outvoted = new OutvotedRules({ clock, log: ({ message }) => lines.push(message), isApproved });
  const vote = (n) => outvoted.voted([{ id: new Uint8Array(32).fill(n), by: { kind: 'card', place: 0 } }], basis, true);
  return { vote, lines, clock };
}

test.each([
  [true, 1],
  [false, 0],
])('a vote that comes after the decision warns only of an approval: %s', async (isApproved, count) => {
  const { vote, lines } = await watching(() => isApproved);
  vote(1);
  expect(lines).toEqual(Array(count).fill(expect.stringContaining('rule mine')));
});

test('the lines of one minute are bounded, and the last one says so', async () => {
  const { vote, lines, clock } = await watching(() => true);
  for (let n = 0; n < 2 * MAX_OUTVOTED_LINES; n++) vote(n);
  expect([lines.length, lines.at(-1)]).toEqual([MAX_OUTVOTED_LINES, expect.stringContaining('Further ones')]);
  clock.nowMs += 60_000;
  vote(0);
  expect(lines).toHaveLength(MAX_OUTVOTED_LINES + 1);
});
