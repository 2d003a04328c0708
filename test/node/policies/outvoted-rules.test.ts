import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { Rulebook } from '../../../src/agent/rules/rulebook.ts';
import { Agent } from '../../../src/index.ts';
import { Screening } from '../../../src/node/admission/screening.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { policiesFeature } from '../../../src/node/features/policies/feature.ts';
import {
  MAX_FURTHER_IDS,
  MAX_OUTVOTED_LINES,
  OutvotedRules,
} from '../../../src/node/features/policies/outvoted-rules.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';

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
      { verdict: 'reject', further: 7, ids: Array(7).fill(expect.any(String)) },
    ]);
  },
);

test('the newest record is named after a long history of old ones', async () => {
  const { outvoted, lines } = await watching(true);
  for (let n = 0; n <= 500; n++) outvoted.warn({ id: `id ${n}`, timeMs: n }, { verdict: 'veto', cause: '' });
  outvoted.close();
  expect([lines.at(-1).ids.length, lines.at(-1).ids.at(-1)]).toEqual([MAX_FURTHER_IDS, 'id 500']);
});

test.each([
  ['veto', 'a deleted body', ['VETO_UNCHECKED']],
  ['veto', 'a snapshot', ['VETO_UNCHECKED']],
  ['reject', 'a deleted body', []],
  ['reject', 'a snapshot', []],
])('a member with a %s is told once if %s keeps it from checking: %j', async (verdict, cause, codes) => {
  const [agent, logged] = [new Agent(), []];
  agent.useRules(await Rulebook.of([{ kind: 'card', name: 'mine', when: 'x > 0', verdict }], new Map()));
  const outvoted = new OutvotedRules({ log: ({ code }) => logged.push(code) });
  const policies = { outvoted, noteDecisions: (...commit) => outvoted.executed(...commit) };
  const feature = policiesFeature(policies, new Screening({ readers: () => agent.readers }));
  const id = randomBytes(32);
  const decisions = DecisionList.of([{ id, decision: 'APPROVED', reason: 'QUORUM', confidence: 1 }]);
  const decided = { proposals: [{ id, proposal: { kind: 64, body: new Uint8Array(32) } }] };
  for (const _ of [0, 1]) {
    if (cause === 'a snapshot') feature.recovered('snapshot');
    else feature.onEvent({ type: 'executed', decisions, decided, commit: { timestampMs: 0 }, replayed: false });
  }
  expect(logged).toEqual(codes);
});
