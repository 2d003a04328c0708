import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { Rulebook } from '../../../src/agent/rules/rulebook.ts';
import { Agent } from '../../../src/index.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { MAX_OUTVOTED_LINES, OutvotedRules } from '../../../src/node/features/policies/outvoted-rules.ts';

const VERDICTS = ['veto', 'reject', 'review', 'approve'];

async function watching(isApproved) {
  const decisionOn = () => ({ isApproved, timeMs: 0 });
  const [agent, lines, timers] = [new Agent(), [], []];
  const rules = VERDICTS.map((verdict) => ({ kind: 'card', name: verdict, when: `x == "${verdict}"`, verdict }));
  agent.useRules(await Rulebook.of(rules, new Map()));
  const { basis } = await agent.opine(VERDICTS.map((x) => recordData({ kind: 'card', data: { x } })));
  const after = (_, run) => {
    timers.push(run);
    return () => {};
  };
  const outvoted = new OutvotedRules({ clock: { after }, log: ({ data }) => lines.push(data), decisionOn });
  const vote = (verdict, isOwn = true) =>
    outvoted.voted([{ id: randomBytes(32), by: { kind: 'card', place: VERDICTS.indexOf(verdict) } }], basis, isOwn);
  return { outvoted, vote, lines, timers };
}

test.each([
  [true, true, ['veto', 'reject', 'review']],
  [true, false, ['veto']],
  [false, true, []],
])('a vote that comes after the decision warns too (approved: %s, own: %s)', async (isApproved, isOwn, warned) => {
  const { vote, lines } = await watching(isApproved);
  for (const verdict of VERDICTS) vote(verdict, isOwn);
  expect(lines.map(({ verdict }) => verdict)).toEqual(warned);
});

test.each(['minute', 'stop'])(
  'many rejections hide no veto, and the unnamed ones are counted at the next %s',
  async (end) => {
    const { outvoted, vote, lines, timers } = await watching(true);
    for (let n = 0; n < MAX_OUTVOTED_LINES + 7; n++) vote('reject');
    vote('veto');
    if (end === 'stop') outvoted.close();
    else for (const run of timers) run();
    expect(lines.slice(MAX_OUTVOTED_LINES)).toEqual([
      { verdict: 'veto', id: expect.any(String) },
      { verdict: 'reject', further: 7 },
    ]);
  },
);
