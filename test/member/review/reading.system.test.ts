/** Showing, listing and counting cases change nothing. Real agents keep a card's limit here, on a virtual clock. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { moduleOfCheck } from '../../../src/agent/check.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { NO_MODEL_COPIES } from '../../../src/sim/edges/models.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { reviewNetwork } from './network.ts';

const ALL = [0, 1, 2, 3];
const spent = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const WINDOWS = [parseWindowSet({ kind: 'loan', windows: { spent } })];

/** Validator 0 approves a payment abroad, and the others ask for a person. `net.check` is the check of all. */
async function cardNetwork(verdict = 'veto') {
  const limit = { when: 'spent + amount > 1000', verdict };
  const rulebookOf = async (...more) =>
    (await openRules({ rules: { loan: [limit, ...more, { otherwise: 'approve' }] } }, {}, WINDOWS)).rulebook;
  const rulebooks = [await rulebookOf(), await rulebookOf({ when: 'abroad == 1', verdict: 'review' })];
  const state = { votes: 0, checks: 0, check: () => true };
  const check = () => {
    state.checks += 1;
    return state.check();
  };
  const partsOf = (index, { windows }, { disk }, hold) => {
    const agent = new Agent();
    agent.use({ windows: WINDOWS });
    agent.use({ rulebook: rulebooks[Math.min(index, 1)] });
    agent.functionsFor = () => [{ name: 'names', isCheck: true, module: moduleOfCheck('names', check, ['loan']) }];
    agent.opine = async (items, limitMs, owner) => {
      state.votes += items.length;
      const opinion = await hold(Agent.prototype.opine.call(agent, items, limitMs, owner, 1e9));
      return opinion && { ...opinion, workMs: 0 };
    };
    const policies = { agent, disk: disk.policies, models: NO_MODEL_COPIES };
    return { agent, policies, windows: { ...windows, sets: () => WINDOWS } };
  };
  const net = await reviewNetwork({ terms: () => ({ models: undefined }), partsOf });
  const codeOf = (promise) => promise.catch(({ code }) => code);
  return Object.assign(net, {
    lie: undefined,
    state,
    /** Returns the outcome, or the code of the refusal. */
    pay: (index, key, amount, abroad) =>
      codeOf(
        net.validators[index].node.service.records.propose(
          { kind: 'loan', key, data: { card: 'C', amount, abroad } },
          { timeout: 20_000 },
        ),
      ),
    totals: () => net.validators.map(({ node }) => node.service.windows.show('loan', { card: 'C' }).values),
    /** Reads all that a page, a program or a monitor can read. */
    read() {
      for (const index of ALL) {
        net.reviews(index).list({ unanswered: true });
        for (const { id } of net.reviews(index).list().cases) void net.reviews(index).show(id);
      }
    },
  });
}

test('looks at a case ask the checks once in three seconds, ask no model, and use up no limit', async () => {
  const net = await cardNetwork();
  const { id } = await net.wait(net.pay(0, 'A', 900, 1));
  await net.run(45_000);
  const before = { ...net.state };
  for (let look = 0; look < 72; look++) {
    await net.wait(net.reviews(0).show(id));
    await net.run(1_000);
  }
  expect(net.state.votes).toBe(before.votes);
  expect(net.state.checks - before.checks).toBe(24);
  expect(await net.wait(net.pay(0, 'B', 900, 0))).toMatchObject({ act: 'YES' });
});

test('an old vote under the same policy is repeated once, however many rulings are tried', async () => {
  const net = await cardNetwork();
  const { id } = await net.wait(net.pay(0, 'A', 900, 1));
  await net.run(45_000);
  const before = net.state.votes;
  await net.answer(id, 'APPROVE', [1]);
  await net.run(200_000);
  await net.answer(id, 'APPROVE', [2]);
  await net.run(5_000);
  expect(await net.get({ kind: 'loan', key: 'A' })).toMatchObject({ act: 'YES' });
  expect(net.state.votes).toBe(before + 1);
});

test("a look shows a check's new objection, which is not stored, and which an outage does not take back", async () => {
  const net = await cardNetwork();
  const { id } = await net.wait(net.pay(0, 'A', 900, 1));
  await net.run(45_000);
  net.state.check = () => 'Sanctioned.';
  const listed = net.reviews(0).list();
  const { finding, causes } = await net.wait(net.reviews(0).show(id));
  expect(finding).toBeUndefined();
  expect(causes[0]).toMatchObject({ type: 'REJECTION', newId: expect.any(String) });
  expect(net.reviews(0).list()).toEqual(listed);
  net.state.check = () => Promise.reject(new Error('Down'));
  await expect(net.answer(id, 'APPROVE', [0])).rejects.toThrow('Sanctioned.');
});

const member = fc.constantFrom(...ALL);
const step = fc.oneof(
  fc.record({ act: fc.constant('pay'), member, amount: fc.constantFrom(300, 600), abroad: fc.constantFrom(0, 1, 1) }),
  fc.record({
    act: fc.constantFrom('APPROVE', 'APPROVE', 'APPROVE', 'REJECT'),
    members: fc.subarray(ALL, { minLength: 1 }),
    place: fc.nat(3),
  }),
  fc.record({ act: fc.constant('check'), isTroubled: fc.boolean() }),
);
const history = fc.record({
  verdict: fc.constantFrom('veto', 'reject'),
  // An outage keeps the objection that a look has shown, so one history has only one of the two.
  trouble: fc.constantFrom('objects', 'fails'),
  steps: fc.array(fc.tuple(step, fc.constantFrom(1_000, 4_000, 70_000)), { minLength: 6, maxLength: 10 }),
});

/** Returns the answer to each step, and the state at the end. */
async function play({ verdict, trouble, steps }, isRead) {
  const net = await cardNetwork(verdict);
  const troubled = () => (trouble === 'objects' ? 'Listed.' : Promise.reject(new Error('Down')));
  const first = { act: 'pay', member: 0, amount: 600, abroad: 1 };
  const answers = [];
  const ids = [];
  for (const [i, [{ act, ...given }, pauseMs]] of [[first, 70_000], ...steps].entries()) {
    const note = (answer) => answers.push([i, answer]);
    if (act === 'check') net.state.check = given.isTroubled ? troubled : () => true;
    if (act === 'pay')
      void net.pay(given.member, `P${i}`, given.amount, given.abroad).then((outcome) => {
        if (outcome.act === 'NOT_YET') ids.push(outcome.id);
        note(outcome.act ?? outcome);
      });
    for (const index of given.members ?? [])
      net
        .reviews(index)
        .answer(ids[given.place % ids.length], act, 'desk')
        .then(
          ({ finding }) => note(finding),
          ({ code }) => note(code),
        );
    for (const ms of [pauseMs - 100, 100]) {
      await net.run(ms);
      if (isRead) net.read();
    }
  }
  await net.run(5_000);
  const queues = ALL.map((index) => net.reviews(index).list());
  return { answers, queues, rulings: net.rulings(), totals: net.totals(), votes: net.state.votes };
}

test('a history gives the same findings, rulings and totals with and without reads between its steps', async () => {
  const isAlike = async (drawn) => {
    expect(await play(drawn, true)).toEqual(await play(drawn, false));
  };
  await fc.assert(fc.property(history, isAlike), { numRuns: 8, endOnFailure: true });
});
