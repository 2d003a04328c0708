import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../../src/index.ts';
import { policiesFeature } from '../../../src/member/policies/feature.ts';
import { MAX_FURTHER_IDS, MAX_OUTVOTED_LINES, OutvotedRules } from '../../../src/member/policies/outvoted-rules.ts';
import { Screening } from '../../../src/node/admission/screening.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { Rulebook } from '../../../src/records/rules/rulebook.ts';
import { judgedRecord } from '../../support/proposal-lists.ts';

const VERDICTS = ['veto', 'reject', 'review', 'approve'];

function clockAtZero() {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const after = (ms, run) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  };
  return { after, systemMs: () => Date.now() };
}

async function watching(isApproved) {
  const decisionOn = () => ({ isApproved, timeMs: 0 });
  const [agent, lines, messages] = [new Agent(), [], []];
  const rules = VERDICTS.map((verdict) => ({ kind: 'card', name: verdict, when: `x == "${verdict}"`, verdict }));
  agent.use({ rulebook: await Rulebook.of(rules, new Map()) });
  const { basis } = await agent.opine(VERDICTS.map((x) => recordData({ kind: 'card', data: { x } })));
  const log = ({ data, message }) => [lines.push(data), messages.push(message)];
  const outvoted = new OutvotedRules({ clock: clockAtZero(), log, decisionOn });
  const vote = (verdict, isOwn = true, windows = undefined) =>
    outvoted.voted(
      [judgedRecord(randomBytes(32), 'card', VERDICTS.indexOf(verdict), { windows: windows && { values: windows } })],
      basis,
      isOwn,
    );
  return { outvoted, vote, lines, messages };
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

test.each(['second', 'stop'])(
  'many rejections hide no veto, and the unnamed ones are counted at the next %s',
  async (end) => {
    const { outvoted, vote, lines } = await watching(true);
    for (let n = 0; n < MAX_OUTVOTED_LINES + 7; n++) vote('reject');
    vote('veto');
    if (end === 'stop') outvoted.close();
    else vi.advanceTimersByTime(1000);
    expect(lines.slice(MAX_OUTVOTED_LINES)).toEqual([
      { verdict: 'veto', id: expect.any(String) },
      { verdict: 'reject', further: 7, ids: Array(7).fill(expect.any(String)) },
    ]);
  },
);

test('a long flood is counted exactly, in a few summaries a minute', async () => {
  const { outvoted, vote, lines } = await watching(true);
  for (let n = 0; n < 1200; n++) {
    vote('veto');
    vi.advanceTimersByTime(100);
  }
  outvoted.close();
  expect(lines.reduce((sum, { further = 1 }) => sum + further, 0)).toBe(1200);
  expect(lines).toHaveLength(2 * (MAX_OUTVOTED_LINES + 6));
});

test.each([
  [5000, [3], true],
  [5000, undefined, false],
  [100, [3], false],
])('%i ms after the decision, a vote with the windows %j admits later records: %s', async (ms, windows, isAdmitted) => {
  const { vote, messages } = await watching(true);
  vi.advanceTimersByTime(ms);
  vote('veto', true, windows);
  expect(messages[0].includes('may have counted later records')).toBe(isAdmitted);
});

test('a warning about deleted records names the time of the last commit before them', async () => {
  const { outvoted, messages } = await watching(true);
  outvoted.foundDeleted();
  outvoted.executed(DecisionList.of([]), Date.UTC(2030, 0));
  vi.advanceTimersByTime(60_000);
  outvoted.foundDeleted();
  expect(messages).toEqual(['while it was away', 'since 2030-01-01'].map((text) => expect.stringContaining(text)));
});

test('the newest record is named after a long history of old ones', async () => {
  const { outvoted, lines } = await watching(true);
  for (let n = 0; n <= 500; n++) outvoted.warn({ id: `id ${n}`, timeMs: n }, { verdict: 'veto', cause: '' });
  outvoted.close();
  expect([lines.at(-1).ids.length, lines.at(-1).ids.at(-1)]).toEqual([MAX_FURTHER_IDS, 'id 500']);
});

test.each([
  ['veto', 'a deleted body', 2],
  ['veto', 'a snapshot', 3],
  ['reject', 'a deleted body', 0],
  ['reject', 'a snapshot', 0],
])('a member with a %s is told if %s keeps it from checking, %i of 3 times', async (verdict, cause, count) => {
  const [agent, logged] = [new Agent(), []];
  agent.use({ rulebook: await Rulebook.of([{ kind: 'card', name: 'mine', when: 'x > 0', verdict }], new Map()) });
  const outvoted = new OutvotedRules({ clock: clockAtZero(), log: ({ code }) => logged.push(code) });
  let commit = 0;
  const policies = {
    outvoted,
    votes: { reachedCommit: 0 },
    noteDecisions: (...commit) => outvoted.executed(...commit),
    countCauses: () => undefined,
  };
  const feature = policiesFeature(policies, new Screening({ readers: () => agent.readers }), () => (commit += 5000));
  const id = randomBytes(32);
  const decisions = DecisionList.of([{ id, decision: 'APPROVED', reason: 'QUORUM', confidence: 1 }]);
  const decided = { proposals: { kindOf: () => 64, statedKindOf: () => undefined }, votes: { proposers: [0] } };
  for (const ms of [0, 1000, 60_000]) {
    vi.advanceTimersByTime(ms);
    if (cause === 'a snapshot') feature.recovered('snapshot');
    else feature.onEvent({ type: 'executed', decisions, decided, commit: { timestampMs: 0 }, replayed: false });
  }
  expect(logged).toEqual(Array(count).fill('VETO_UNCHECKED'));
});

test.each([
  ['has never voted', 0, ['in commits 201 to 10000']],
  ['had voted before its backup', 7000, ['in commits 7001 to 10000']],
  ['had passed the snapshot before its backup', 10_000, []],
])(
  'a snapshot leaves only the commits unchecked that a member did not execute, if it %s',
  (_, reachedCommit, periods) => {
    const logged = [];
    const outvoted = new OutvotedRules({ clock: clockAtZero(), log: ({ message }) => logged.push(message) });
    const policies = {
      outvoted,
      votes: { reachedCommit },
      noteDecisions: () => undefined,
      countCauses: () => undefined,
    };
    const feature = policiesFeature(policies, { hasVetoes: true }, () => 10_000);
    feature.onEvent({
      type: 'executed',
      decided: { votes: { proposers: [] } },
      commit: { index: 200, timestampMs: 0 },
      replayed: false,
    });
    feature.recovered('snapshot');
    expect(logged).toEqual(periods.map((period) => expect.stringContaining(period)));
  },
);
