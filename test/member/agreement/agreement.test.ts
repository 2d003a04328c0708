import { expect, test } from 'vitest';
import { Agreement, MAX_KINDS } from '../../../src/member/agreement/agreement.ts';
import { RECENT_RECORDS } from '../../../src/member/agreement/vote-ring.ts';
import { bitlistOf } from '../../../src/protocol/blocks/block.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { POOLED_RECORD_KIND, RECORD_KIND } from '../../../src/protocol/constants.ts';

const NAMES = ['alice', 'bob', 'carol', 'dave', 'erin', 'frank', 'grace'];
const LETTERS = { A: 1, R: 2, U: 3 };

/** Alice's view. In `decide`, each member has a letter: A approves, R rejects, U abstains, and a dash casts no vote. */
function watch(size = 4) {
  const validators = NAMES.slice(0, size).map((name, index) => ({ name, index, stake: 1 }));
  const requiredVotes = size - Math.floor((size - 1) / 3);
  const committee = { epoch: 0, size, total: size, requiredVotes, validators };
  const state = { nowMs: 0, policy: 'first', timers: [], blocks: 0 };
  const clock = { now: () => state.nowMs, after: (_, run) => state.timers.push(run) && (() => undefined) };
  const agreement = new Agreement({ clock, consensus: { committee, self: 0 }, policyId: () => state.policy });
  agreement.recovered();
  const accept = (ref, payload, votes) =>
    agreement.onEvent({ type: 'accepted', block: { ref, payload, header: { votes } } });

  function decide(count, letters, { author = 0, kind = 'loan', pooled = undefined, isRuled = false } = {}) {
    const digest = new Uint8Array(32);
    new DataView(digest.buffer).setUint32(0, ++state.blocks * 4);
    const target = { author, digest };
    const kinds = new Uint16Array(count).fill(pooled ? POOLED_RECORD_KIND : RECORD_KIND);
    const payload = { count, kinds, statedKindOf: () => kind };
    const decision = pooled ?? (letters.replace(/[^A]/g, '').length >= requiredVotes ? 'APPROVED' : 'EXPIRED');
    accept(target, payload, []);
    if (isRuled) agreement.noteRuled(digest);
    const positions = Array.from({ length: count }, (_, i) => i);
    agreement.onEvent({
      type: 'executed',
      commit: { epoch: 0 },
      decisions: DecisionList.of(positions.map(() => ({ id: digest, decision, reason: 'QUORUM', confidence: 0 }))),
      decided: {
        proposals: { payloads: positions.map(() => payload), positions },
        votes: { proposers: positions.map(() => author) },
      },
    });
    // All votes come after the decision.
    for (const [voter, letter] of [...letters].entries()) {
      const bits = (wanted) => bitlistOf(new Uint8Array(count).fill(Number(letter === wanted)));
      const logits = new Uint8Array(count);
      if (letter === '-') continue;
      if (voter === 0)
        agreement.onOpinion({ payload }, { verdicts: new Uint8Array(count).fill(LETTERS[letter]), logits });
      else accept({ author: voter }, { count: 0 }, [{ target, rejects: bits('R'), abstains: bits('U'), logits }]);
    }
    while (state.timers.length > 0) state.timers.shift()();
  }
  const named = () => agreement.recentVotes().flatMap(({ validator, isNamed }) => (isNamed ? validator : []));
  const messages = () => agreement.problems().map(({ code, message }) => `${code}: ${message}`);
  return { agreement, state, decide, named, messages };
}

test('the counts are those of the newest records, with the votes that came after the decision', () => {
  const { agreement, decide } = watch();
  decide(500, 'RRRR');
  decide(RECENT_RECORDS - 30, 'AAAU');
  decide(20, 'AAA-');
  expect(agreement.recentVotes()).toMatchObject([
    { kind: 'loan', validator: 'alice', approved: 190, rejected: 10, abstained: 0, missed: 0 },
    { validator: 'bob' },
    { validator: 'carol' },
    { validator: 'dave', approved: 0, rejected: 10, abstained: 170, missed: 20 },
  ]);
});

test.for([
  ['a member abstains on all', { AAUA: 20 }, ['carol']],
  ['a member rejects 19 in 20', { AARA: 95, AAAA: 5 }, ['carol']],
  ['two members abstain on all', { AUUA: 20 }, ['bob', 'carol']],
  [
    'the others stop most, each on different records',
    { AUUA: 20, AAUU: 20, AUAU: 20, AAAA: 40 },
    ['bob', 'carol', 'dave'],
  ],
  [
    'a liar rejects most during an outage, and an honest model differs on a few',
    { 'AAR-': 60, 'AUA-': 3, 'AAA-': 37 },
    ['carol'],
  ],
  ['there are too few records', { AAUA: 19 }, []],
  ['a model differs on most records, but approves a tenth', { AAUA: 90, AAAA: 10 }, []],
  ["this member's policy stops the records too", { RRRR: 90, AAAA: 10 }, []],
  ['a member is slow or away', { 'AAA-': 200 }, []],
  ['two members are away', { 'AA--': 200 }, []],
  ['a liar lets a slow member vote only where that one objects', { 'AAA-': 140, 'AA-U': 60 }, []],
])('if %s, the warning names %j', ([, counts, names]) => {
  const { decide, named, messages } = watch();
  for (const [letters, count] of Object.entries(counts)) decide(count, letters);
  expect(named()).toEqual(names);
  expect(messages()).toHaveLength(Math.min(1, names.length));
});

test('the warning says whether the records stop, or a spare member is left', () => {
  for (const [letters, effect] of [
    ['AAUA', 'has no spare member'],
    ['AUUA', 'The other members stop 20 of them'],
    ['AAUAAAA', 'fewer members may fail'],
    ['AAUUAAA', 'has no spare member'],
  ]) {
    const { decide, messages } = watch(letters.length);
    decide(20, letters);
    expect(messages()).toEqual([expect.stringContaining(effect)]);
  }
});

test("another member's records raise a warning only about that member, and only if it approves them itself", () => {
  const { decide, messages, agreement } = watch();
  decide(50, 'UUUU', { author: 1 });
  decide(50, 'AUAU', { author: 2 });
  expect(messages()).toEqual([]);
  decide(50, 'UUUA', { author: 3 });
  expect(messages()).toEqual([expect.stringMatching(/^MEMBER_UNSUPPORTED: .* 0 of the 50 .* that dave has sent/)]);
  expect(agreement.recentVotes()).toEqual([]);
});

test("a proposer's many kinds are bounded, and push out no warning about another proposer", () => {
  const { decide, messages } = watch();
  decide(20, 'AAUA');
  for (let i = 0; i < 3 * MAX_KINDS; i++) decide(20, 'UUUA', { author: 3, kind: `k${i}` });
  expect(messages()).toHaveLength(1 + MAX_KINDS);
  expect(messages()[0]).toContain('NO_SPARE_MEMBER');
});

test('a doubt is no objection to a pooled score that approves', () => {
  const { decide, named } = watch();
  decide(50, 'AAUA', { pooled: 'APPROVED' });
  expect(named()).toEqual([]);
  decide(200, 'ARRA', { pooled: 'REJECTED' });
  expect(named()).toEqual(['bob', 'carol']);
});

test('approvals that follow a review do not hide the warning', () => {
  const { decide, named } = watch();
  decide(20, 'AAU-');
  decide(20, 'AAA-', { isRuled: true });
  expect(named()).toEqual(['carol']);
});

test.for([
  ['a day without records', ({ state }) => Object.assign(state, { nowMs: 25 * 3_600_000 })],
  ['another policy', ({ state, agreement }) => Object.assign(state, { policy: 'second' }) && agreement.onPolicy()],
  ['a new epoch', ({ agreement }) => agreement.onEvent({ type: 'epoch' })],
])('%s ends the warning', ([, happen]) => {
  const watched = watch();
  watched.decide(20, 'AAUA');
  watched.agreement.onPolicy();
  expect(watched.named()).toEqual(['carol']);
  happen(watched);
  expect(watched.named()).toEqual([]);
  expect(watched.messages()).toEqual([]);
});
