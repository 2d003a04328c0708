import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent, SimpleModel, startNode } from '../../../src/index.ts';
import { Policies, policyFilesIn } from '../../../src/member/policies/policies.ts';
import { isKeptForPerson } from '../../../src/member/policies/vote-reasons.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { untilReviewing } from '../../../src/validator/policy/review-models.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { judgedRecord } from '../../support/proposal-lists.ts';

const APPROVING = { kind: 'card', input: ['risk'], weights: [1], bias: 0 };
const PATIENCE = { timeout: 30_000 };

test.each(['quorum', 'pooled'] as const)('a test network decides by rules alone, by %s', async (rule) => {
  const blocked = join(temporaryDirectory(), 'blocked.csv');
  writeFileSync(blocked, 'payee\n4711\n');
  const network = await startTestNetwork({
    consensus: 3,
    lists: { blocked },
    rules: { card: [{ when: 'payee in blocked', verdict: 'reject' }, { otherwise: 'approve' }] },
    decide: { card: rule },
    log: () => {},
  });
  onTestFinished(() => network.stop());
  const decisionOn = async (data) => (await network.propose({ kind: 'card', data })).decision;
  expect(await decisionOn({ payee: 4711, blocked: [] })).toBe('REJECTED');
  expect(await decisionOn({ payee: 1 })).toBe('APPROVED');
  expect(await decisionOn({ other: 1 })).toBe('EXPIRED');
});

test('a validator does not start with a review rule for a pooled kind', async () => {
  const started = startTestNetwork({
    consensus: 3,
    rules: { card: [{ otherwise: 'review' }] },
    decide: { card: 'pooled' },
  });
  await expect(started).rejects.toMatchObject({ code: 'CONFIG_RULE' });
});

test('slow models settle no case that a rule sent to a person or failed on, also after a restart without the rule', async () => {
  const folder = temporaryDirectory();
  const slow = join(folder, 'slow.json');
  writeFileSync(slow, JSON.stringify({ ...APPROVING, bias: -20 }));
  const start = async (more) => {
    const agent = new Agent();
    agent.addModel(SimpleModel.of(APPROVING));
    const node = await startNode({ agent, home: join(folder, 'home'), log: () => {}, ...more });
    onTestFinished(() => node.stop());
    await node.ready();
    await untilReviewing(() => node.listReviews());
    return node;
  };
  const rules = { card: [{ when: 'amount > 100', verdict: 'review', reason: 'A large amount.' }] };
  const review = { card: { models: [slow] } };
  const first = await start({ rules, review });
  const caseOf = async (node, data) => {
    const id = await node.submit({ kind: 'card', data });
    await vi.waitFor(async () => expect(await node.get(id)).toHaveProperty('review'), PATIENCE);
    return id;
  };
  /** The slow models take cases in order, so they have had their turn at all earlier ones. */
  const settleOne = async (node) => {
    const id = await caseOf(node, { risk: 0, amount: 1 });
    await vi.waitFor(async () => expect((await node.get(id)).review.answer).toBe('APPROVE'), PATIENCE);
  };
  const held = [await caseOf(first, { risk: -20, amount: 500 }), await caseOf(first, { risk: 0 })];
  await settleOne(first);
  await first.stop();
  const second = await start({ review });
  await settleOne(second);
  const { cases } = await second.listReviews({ unanswered: true });
  expect(cases.map(({ id }) => id)).toEqual(held);
});

test('a restarted validator knows which records a rule kept for a person, and keeps those whose vote it has lost', async () => {
  const [folder, clock] = [temporaryDirectory(), new ManualClock()];
  const open = (agent: Agent) =>
    new Policies({
      ...policyFilesIn(folder),
      agent,
      clock,
      log: () => {},
      commit: () => 1,
      oldestMs: () => 0,
      decisionOn: () => undefined,
    });
  const agent = new Agent();
  agent.use({ rulebook: (await openRules({ rules: { card: [{ when: 'odd', verdict: 'review' }] } })).rulebook });
  const before = open(agent);
  before.notePolicy();
  const ids = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
  const { basis, verdicts } = await agent.opine(
    [true, false].map((odd) => ({ kind: 'card', data: { odd }, text: '' })),
  );
  const votes = [0, 1].map((place) => judgedRecord(ids[place], 'card', place, { verdict: verdicts[place] }));
  before.noteVotes(votes, basis);
  await before.close();
  const after = open(new Agent());
  onTestFinished(() => after.close());
  const isKept = (id, kind = 'card') =>
    isKeptForPerson(after, { id, kind, commit: 1, timeMs: clock.systemMs() + 1 }, true);
  expect(await Promise.all([...ids.map((id) => isKept(id)), isKept(ids[2], 'loan')])).toEqual([
    true,
    false,
    true,
    false,
  ]);
});
