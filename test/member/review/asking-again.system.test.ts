/** How often open cases are judged again, and who proposes their rulings. The clock is virtual, so counts and times are exact. */
import { expect, test } from 'vitest';
import { rulingRecord } from '../../../src/app/ruling-format.ts';
import { ASKS, CASES_PER_TURN, TURN_MS } from '../../../src/member/review/limits.ts';
import { sendFalseNotices } from '../../../src/sim/reviews/lying-member.ts';
import { LIAR, loan, reviewNetwork } from './network.ts';

const CASES = 150;

async function honestNetwork(options) {
  const net = await reviewNetwork(options);
  net.lie = undefined;
  return net;
}

/** The proposers of all decided attempts at a ruling on a case. */
const proposersOn = (net, id) =>
  [...net.archive().after({ commit: 0, position: 0 })].flatMap((each) =>
    each.record()?.data.of === id ? each.proposer : [],
  );

test.each([
  [false, 0],
  [undefined, 10_000],
])(
  'with sender: %s, many open cases with old votes are judged again at a bounded rate, and all get their rulings',
  async (needsSender, laterMs) => {
    const net = await honestNetwork({ terms: () => ({ models: undefined, needsSender }), check: () => true });
    const ids = await net.submit(
      0,
      Array.from({ length: CASES }, () => net.proposalOf(loan(undefined, 'aa--'))),
    );
    await net.run(10_000);
    expect(net.reviews(0).list().open).toBe(CASES);
    const askedOf = (i) => net.judged.filter(({ index, kind }) => index === i && kind === 'loan').length;
    const mostIn = async (seconds) => {
      let most = 0;
      for (let second = 0; second < seconds; second++) {
        const before = askedOf(0);
        await net.run(1_000);
        most = Math.max(most, askedOf(0) - before);
      }
      return most;
    };
    await net.restart(0);
    // No person has answered, so only the attempts of two members make this one ask.
    expect(await mostIn(4)).toBeLessThanOrEqual((2 * 1000) / ASKS.idle.pauseMs);
    const answers = Promise.all(ids.map((id) => net.reviews(2).answer(id, 'APPROVE', 'desk')));
    expect(await mostIn(8)).toBe(1000 / ASKS.ruling.pauseMs);
    await answers;
    await net.run(laterMs);
    expect(net.reviews(0).list().open).toBe(0);
    expect(net.rulings().filter(({ answer }) => answer === 'approve')).toHaveLength(CASES);
  },
);

test('a long page of cases lets other work run meanwhile, and has the same cases', async () => {
  const net = await honestNetwork();
  await net.submit(
    0,
    Array.from({ length: 2 * CASES_PER_TURN + 2 }, () => net.proposalOf(loan())),
  );
  await net.run(3_000);
  const options = { limit: 2 * CASES_PER_TURN + 1 };
  let hasRun = false;
  setImmediate(() => (hasRun = true));
  const page = await net.reviews(0).listInTurns(options);
  expect(hasRun).toBe(true);
  expect(page.cases).toHaveLength(options.limit);
  expect(page).toEqual(net.reviews(0).list(options));
  expect(net.reviews(0).list({ after: page.next }).cases).toHaveLength(1);
});

test('the first attempt at a ruling succeeds, although the other approvals are minutes old', async () => {
  const net = await honestNetwork({ check: () => true });
  const id = await net.propose(0, loan());
  await net.answer(id, 'APPROVE', [0, 1]);
  await net.run(60_000);
  const before = proposersOn(net, id).length;
  await net.answer(id, 'APPROVE', [2]);
  await net.run(700);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
  expect(proposersOn(net, id)).toHaveLength(before + 1);
});

test('members whose checks are slow abstain, and then propose the ruling themselves', async () => {
  const check = () => new Promise((resolve) => net.world.clock.after(450, () => resolve(true)));
  const net = await honestNetwork({ check });
  const id = await net.propose(0, loan());
  await net.answer(id, 'APPROVE', [0, 1]);
  await net.run(60_000);
  await net.answer(id, 'APPROVE', [2]);
  await net.run(1_500);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});

test('an approval that a failed check has stopped counts again when the check works', async () => {
  let isDown = false;
  const net = await honestNetwork({ check: (i) => (isDown && i === 0 ? Promise.reject(new Error('Down')) : true) });
  const id = await net.propose(0, loan());
  await net.answer(id, 'APPROVE', [0, 1]);
  await net.run(200_000);
  isDown = true;
  await net.answer(id, 'APPROVE', [2]);
  await net.run(200_000);
  expect(await net.get(id)).toMatchObject({ act: 'NOT_YET' });
  isDown = false;
  await net.run(35_000);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});

test("a check's objection outlasts an outage and a restart, until that check answers otherwise", async () => {
  const down = () => Promise.reject(new Error('Down'));
  let answer = down;
  const net = await honestNetwork({ check: (i) => i > 0 || answer() });
  const id = await net.propose(0, loan());
  await net.answer(id, 'APPROVE', [0]);
  answer = () => 'Sanctioned.';
  await expect(net.answer(id, 'APPROVE', [0])).rejects.toMatchObject({ code: 'REVIEW_OBJECTION' });
  answer = down;
  await net.answer(id, 'APPROVE', [1, 2]);
  await net.run(5_000);
  await net.restart(0);
  await net.run(10_000);
  expect(await net.get(id)).toMatchObject({ act: 'NOT_YET' });
  await expect(net.answer(id, 'APPROVE', [0])).rejects.toThrow('Sanctioned.');
  answer = () => true;
  await net.run(35_000);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});

test("only the sender proposes to approve, at once after another member's finding, also if it was away", async () => {
  const net = await honestNetwork({ terms: () => ({ needsSender: true }) });
  const [id, later] = [await net.propose(1, loan(undefined, 'aa--')), await net.propose(1, loan(undefined, '-a--'))];
  await net.run(200_000);
  await net.answer(id, 'APPROVE', [2]);
  await net.run(800);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
  net.validators[1].crash('power');
  await net.answer(later, 'APPROVE', [0, 2, 3]);
  await net.run(60_000);
  expect(await net.get(later)).toMatchObject({ act: 'NOT_YET' });
  await net.wait(net.validators[1].start());
  await net.run(5_000);
  expect(await net.get(later)).toMatchObject({ act: 'YES' });
  expect(new Set([id, later].flatMap((each) => proposersOn(net, each)))).toEqual(
    new Set([(await net.get(id)).proposer]),
  );
});

test.for([
  ['NO', 'rrAA'],
  ['NO', 'rrA'],
  ['NOT_YET', 'rr'],
  ['NOT_YET', 'rAAA'],
])(
  'with `sender: true`, a case says %s after the findings %s, of which the sender has the first',
  async ([act, findings]) => {
    const net = await honestNetwork({ terms: () => ({ needsSender: true }) });
    const members = [...findings].map((_, i) => i);
    for (const order of [members, members.toReversed()]) {
      const id = await net.propose(0, loan());
      for (const i of order) {
        await net.run(20_000);
        await net
          .answer(id, findings[i] === 'r' ? 'REJECT' : 'APPROVE', [i])
          .catch(({ code }) => expect(code).toBe('REVIEW_ENDED'));
      }
      await net.run(5_000);
      expect(await net.get(id)).toMatchObject({ act });
    }
  },
);

test('by default, the log warns if another member than the sender proposes to approve', async () => {
  const net = await honestNetwork({ terms: () => ({ needsSender: undefined }) });
  const id = await net.propose(1, loan());
  await net.submit(LIAR, [net.proposalOf(rulingRecord({ of: id, answer: 'approve', attempt: 0 }), net.saltFor(id))]);
  await net.run(4_000);
  expect(net.logs[1]).toContain('REVIEW_SENDER_SKIPPED');
});

test.for([
  ['a second old', 1_000, (net, id) => net.answer(id, 'APPROVE', [2])],
  ['a minute old', 60_000, (net) => net.wait(net.validators[2].start())],
])(
  'an answer of a check that is %s does not help a ruling that another member proposes',
  async ([age, ms, propose]) => {
    let isListed = false;
    const net = await honestNetwork({ check: (i) => i > 0 || !isListed });
    const id = await net.propose(0, loan());
    if (age === 'a minute old') {
      await net.answer(id, 'APPROVE', [2]);
      net.validators[2].crash('kill');
    }
    await net.answer(id, 'APPROVE', [0, 1]);
    await net.run(ms);
    isListed = true;
    await propose(net, id);
    await net.run(5_000);
    expect(await net.get(id)).toMatchObject({ act: 'NOT_YET' });
    expect(net.reviews(0).list({ unanswered: true }).cases).toMatchObject([{ causes: [{ type: 'REJECTION' }] }]);
  },
);

/** The refusal of an approval at validator 0; undefined if it is taken. */
const refusalOf = (net, id, overrule) =>
  net.wait(net.reviews(0).answer(id, 'APPROVE', 'desk', { overrule })).then(
    () => undefined,
    (error) => error,
  );

test('a check whose text changes with each call is overruled at the second try, also across a restart', async () => {
  let calls = 0;
  const net = await honestNetwork({ check: (i) => i > 0 || `Listed, request ${++calls}.` });
  const id = await net.propose(0, loan());
  const first = await refusalOf(net, id);
  expect(first.message).not.toContain('covers all');
  await net.restart(0);
  await net.run(3_000);
  const second = await refusalOf(net, id, first.data.overrule);
  expect(second.message).toContain('covers all its later texts');
  expect(net.reviews(0).list().cases[0].causes[0]).toMatchObject({
    newId: second.data.overrule[0],
    text: expect.stringContaining('covers all its later texts'),
  });
  expect(await refusalOf(net, id, second.data.overrule)).toBeUndefined();
  await net.restart(0);
  await net.run(60_000);
  await net.answer(id, 'APPROVE', [1, 2]);
  await net.run(5_000);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});

test('an overruled text does not cover the next one, and an overruled doubt never covers a rejection', async () => {
  let answer = { review: 'Entry 4711.' };
  const net = await honestNetwork({ check: (i) => i > 0 || answer });
  const id = await net.propose(0, loan(undefined, 'a---'));
  for (const next of [{ review: 'Entry 4712.' }, 'Entry 4712.', 'Entry 4713.']) {
    const { overrule } = (await refusalOf(net, id)).data;
    expect(await refusalOf(net, id, overrule)).toBeUndefined();
    answer = next;
    expect(await refusalOf(net, id, overrule)).toMatchObject({ code: 'REVIEW_OBJECTION' });
  }
});

const ROUND_MS = 4 * TURN_MS;

async function floodFor(net, ms) {
  for (let passedMs = 0; passedMs < ms; passedMs += 50) {
    sendFalseNotices(net.validators[LIAR]);
    await net.run(50);
  }
}

test.for([
  ['APPROVE', [0]],
  ['APPROVE', [0, 1]],
  ['REJECT', [0]],
])(
  'false notices on a case with the finding %s at %j cause at most one attempt and one call of a check in a round of turns',
  async ([answer, members]) => {
    let calls = 0;
    const check = (i) => i > 0 || ++calls > 0;
    const net = await reviewNetwork({ terms: () => ({ needsSender: true }), check });
    const id = await net.propose(0, loan());
    await net.answer(id, answer, members);
    await net.run(60_000);
    const before = proposersOn(net, id).length;
    calls = 0;
    await floodFor(net, 20 * ROUND_MS - 100);
    expect(calls).toBeLessThanOrEqual(20);
    // An attempt enters the archive when it is decided.
    await net.run(3_000);
    expect(proposersOn(net, id).length - before).toBeGreaterThan(0);
    expect(proposersOn(net, id).length - before).toBeLessThanOrEqual(20);
  },
);

test('a notice that comes soon after another one of its member is not lost', async () => {
  const net = await reviewNetwork({ terms: () => ({ needsSender: true }) });
  const id = await net.propose(0, loan());
  await net.answer(id, 'APPROVE', [0, 1]);
  await net.run(200_000);
  sendFalseNotices(net.validators[LIAR]);
  await net.run(1_500);
  net.lie = 'a';
  sendFalseNotices(net.validators[LIAR]);
  await net.run(5 * ROUND_MS);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});

test('false notices do not keep members with slow checks from their ruling', async () => {
  const check = () => new Promise((resolve) => net.world.clock.after(450, () => resolve(true)));
  const net = await reviewNetwork({ terms: () => ({ needsSender: true }), check });
  const id = await net.propose(0, loan());
  for (const i of [0, 1, 2]) {
    void net.reviews(i).answer(id, 'APPROVE', 'desk');
    await floodFor(net, 230 + ROUND_MS);
  }
  await floodFor(net, 3 * ROUND_MS);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});
