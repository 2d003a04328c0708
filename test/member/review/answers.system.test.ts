import { create, toJson } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { ProposalSchema } from '../../../src/api/gen/pq/v1/pq_pb.ts';
import { proposalOf } from '../../../src/api/messages.ts';
import { CLIENT_OVERFLOW, rulingRecord } from '../../../src/app/ruling-format.ts';
import { sampleOf } from '../../node/metrics/figures.ts';
import { HONEST, LIAR, loan, reviewNetwork } from './network.ts';

const DAY_MS = 86_400_000;
const ALL = [...HONEST, LIAR];
const PROVED = { proof: true, votes: true };
const json = (outcome) => toJson(ProposalSchema, create(ProposalSchema, proposalOf(outcome)));

async function honestNetwork(options = {}) {
  const net = await reviewNetwork(options);
  net.lie = undefined;
  return net;
}

/** Two ids of one record, as when two nodes take it at the same time. */
async function copiesOf(net, record) {
  const [[first], [second]] = [
    await net.submit(0, [net.proposalOf(record)]),
    await net.submit(1, [net.proposalOf(record)]),
  ];
  await net.run(3_500);
  const { case: id } = await net.review(first);
  return id === first ? [first, second] : [second, first];
}

describe("people's findings", () => {
  test('hold when another client has a bad record rejected under the key, and the record is sent again', async () => {
    const net = await honestNetwork();
    const { id } = await net.call(0, loan('k', 'aa--'));
    await net.answer(id, 'REJECT', [0, 1]);
    expect((await net.call(0, loan('k', 'rrrr'))).decision).toBe('REJECTED');
    expect(await net.call(0, loan('k', 'aa--'))).toMatchObject({ id, act: 'NOT_YET', review: { state: 'OPEN' } });
    await net.answer(id, 'APPROVE', [2]);
    await net.run(8_000);
    expect(await net.get(id)).toMatchObject({ act: 'NO', review: { answer: 'REJECT' } });
  });

  test('must be given again after reconsider, and the new case names the earlier ruling', async () => {
    const net = await honestNetwork();
    const { id } = await net.call(0, loan('k', 'aa--'));
    await net.answer(id, 'REJECT');
    await net.run(3_000);
    const { ruling } = await net.review(id);
    const again = await net.call(0, loan('k', 'aa--'), { reconsider: true });
    expect(again).toMatchObject({ act: 'NOT_YET', review: { state: 'OPEN', case: again.id, earlier: ruling } });
    for (const i of [0, 1]) {
      const { cases } = net.reviews(i).list({ unanswered: true });
      expect(cases).toMatchObject([{ id: again.id, findings: [{ answer: 'REJECT', by: 'desk', case: id }] }]);
    }
    await net.answer(again.id, 'APPROVE', [LIAR]);
    await net.run(8_000);
    expect((await net.get(again.id)).act).toBe('NOT_YET');
    await net.answer(again.id, 'APPROVE', [0, 1]);
    await net.run(5_000);
    const approval = await net.get({ kind: 'loan', key: 'k' });
    expect(approval).toMatchObject({ act: 'YES', review: { case: again.id, earlier: ruling } });
    expect(await net.get(id)).toMatchObject({ act: 'NO', copyOf: approval.id, review: { answer: 'REJECT', ruling } });
  });

  test.each([false, true])('keep the models from approving a rejected record (pooled: %s)', async (pooled) => {
    const net = await honestNetwork({ settings: { pooled } });
    net.votes = '----';
    const { id } = await net.call(0, loan('k', 'aaaa'));
    await net.answer(id, 'REJECT', [0, 1]);
    net.votes = undefined;
    expect((await net.call(2, loan('k', 'aaaa'), { reconsider: true })).accepted).toBe(false);
    expect((await net.call(2, loan('other', 'aaaa'))).accepted).toBe(true);
  });

  test('stay with their names, times and notes after the ruling and a power cut', async () => {
    const net = await honestNetwork();
    const { id } = await net.call(0, loan('k'));
    await net.wait(net.reviews(0).answer(id, 'APPROVE', 'ann'));
    const given = await net.wait(net.reviews(0).answer(id, 'REJECT', 'bob', { note: 'Forged payslip' }));
    expect(given.finding).toEqual({
      answer: 'REJECT',
      source: 'PERSON',
      by: 'bob',
      atMs: expect.any(Number),
      note: 'Forged payslip',
    });
    await expect(net.reviews(0).answer(id, 'REJECT', 'bob', { note: 'é'.repeat(501) })).rejects.toMatchObject({
      code: 'REVIEW_NOTE',
    });
    await net.answer(id, 'REJECT', [1, 2]);
    await net.run(3_000);
    await net.restart(0);
    expect((await net.wait(net.reviews(0).show(id))).findings).toEqual([
      { answer: 'APPROVE', by: 'ann', case: id, atMs: expect.any(Number) },
      { answer: 'REJECT', by: 'bob', case: id, atMs: given.finding.atMs, note: 'Forged payslip' },
    ]);
    expect((await net.wait(net.reviews(LIAR).show(id))).findings).toBeUndefined();
  });
});

describe('the answer on a record', () => {
  test('is no when a rival takes the key between the approving ruling and the claim', async () => {
    const net = await honestNetwork();
    const { id } = await net.call(0, loan('k'));
    await net.answer(id, 'APPROVE');
    while (net.rulings().length === 0) await net.run(5);
    expect(await net.get(id)).toMatchObject({ act: 'NOT_YET', review: { state: 'OPEN' } });
    const rival = await net.call(LIAR, loan('k', 'aaaa'));
    await net.run(5_000);
    const lost = await net.get(id, 0, { proof: true });
    expect([rival.act, lost.act, lost.winner, lost.copyOf]).toEqual(['YES', 'NO', rival.id, undefined]);
    expect(lost.review).toEqual({ state: 'CLOSED', case: id, deadlineMs: expect.any(Number) });
    expect(await net.verifier.verifyAnswer(json(lost))).toMatchObject({ verified: true, act: 'NO', winner: rival.id });
    expect(net.list().map((row) => row.id)).toEqual([id, rival.id]);
    expect(net.events.map(({ state }) => state)).toEqual(['OPEN', 'CLOSED']);
  });

  test.each(['APPROVE', 'REJECT'])(
    'shows one case and the ruling %s under every id, also when records are deleted',
    async (answer) => {
      const net = await honestNetwork({ settings: { keepBodiesMs: DAY_MS } });
      const ids = await copiesOf(net, loan('k'));
      const name = { kind: 'loan', key: 'k' };
      for (const which of [...ids, name])
        expect(await net.review(which)).toMatchObject({ state: 'OPEN', case: ids[0] });
      expect(net.reviews(0).list().open).toBe(1);
      await net.answer(ids[1], answer);
      await net.run(5_000);
      const { ruling } = await net.review(ids[0]);
      const approval = answer === 'APPROVE' ? (await net.get(name)).id : undefined;
      for (const isDeleted of [false, true]) {
        if (isDeleted) await net.run(2 * DAY_MS).then(() => net.propose(0, loan(undefined, 'aaaa'), 15_000));
        for (const which of [...ids, name]) {
          const outcome = await net.get(which, 2, PROVED);
          const act = outcome.id === approval ? 'YES' : 'NO';
          expect(outcome).toMatchObject({ act, review: { state: 'RULED', case: ids[0], ruling, answer } });
          expect([outcome.record === undefined, outcome.copyOf]).toEqual([
            isDeleted,
            act === 'NO' ? approval : undefined,
          ]);
          const { kind: _, ...withoutKind } = json(outcome);
          const said = outcome.key === undefined ? withoutKind : json(outcome);
          expect(await net.verifier.verifyAnswer(said)).toMatchObject({ verified: true, act });
        }
      }
    },
  );

  test('is a proved yes after an approving ruling on a record without a key, also when records are deleted', async () => {
    const net = await honestNetwork({ settings: { keepBodiesMs: DAY_MS } });
    const { id } = await net.call(0, loan(undefined));
    expect(await net.verify(id)).toMatchObject({ verified: false, unchecked: expect.arrayContaining(['act']) });
    await net.answer(id, 'APPROVE');
    await net.run(2 * DAY_MS);
    await net.propose(0, loan(undefined, 'aaaa'), 15_000);
    const outcome = await net.get(id, 1, PROVED);
    expect(outcome).toMatchObject({ act: 'YES', accepted: false, review: { answer: 'APPROVE' } });
    expect(outcome.record).toBeUndefined();
    expect(await net.verifier.verifyAnswer(json(outcome))).toMatchObject({ act: 'YES', ruling: { answer: 'APPROVE' } });
  });

  test('stays a yes when every archive has lost the kind of the deleted record', async () => {
    const net = await honestNetwork({ settings: { keepBodiesMs: DAY_MS } });
    const { id } = await net.call(0, loan(undefined));
    await net.answer(id, 'APPROVE');
    await net.run(2 * DAY_MS);
    for (let i = 0; i < 20; i++) await net.propose(0, loan(undefined, 'aaaa'));
    for (const validator of net.validators) {
      validator.crash('kill');
      const { archive } = validator.disk;
      for (const file of archive.names().filter((name) => name.endsWith('.segment'))) {
        const bytes = Buffer.alloc(archive.size(file));
        archive.read(file, 0, bytes);
        archive.truncate(file, bytes.indexOf('{"format"'));
      }
    }
    for (const validator of net.validators) await net.wait(validator.start());
    await net.propose(0, loan(undefined, 'aaaa'), 15_000);
    const outcome = await net.get(id, 1);
    expect([outcome.kind, outcome.act, outcome.review.answer]).toEqual([undefined, 'YES', 'APPROVE']);
    expect(net.list({}, 1).filter((each) => each.id === id)).toMatchObject([{ act: 'YES' }]);
  });

  test('is never a no at a member that fetches an open case after its record is deleted', async () => {
    const net = await honestNetwork({ settings: { keepBodiesMs: DAY_MS }, terms: () => ({ withinMs: 3 * DAY_MS }) });
    net.validators[2].crash('kill');
    const ids = [(await net.call(0, loan('keyed'))).id, (await net.call(0, loan(undefined))).id];
    await net.run(2 * DAY_MS);
    for (let i = 0; i < 20; i++) await net.propose(0, loan(undefined, 'aaaa'));
    await net.wait(net.validators[2].start());
    const seen = new Set();
    for (let i = 0; i < 300; i++) {
      for (const id of ids) {
        const outcome = await net.get(id, 2).catch(() => undefined);
        if (outcome?.state === 'FINAL') seen.add(`${outcome.act} ${outcome.review?.state}`);
      }
      await net.run(20);
    }
    expect([...seen]).toEqual(['NOT_YET OPEN']);
    expect(net.reviews(2).list().cases).toMatchObject(ids.map((id) => ({ id })));
    await net.answer(ids[1], 'APPROVE');
    await net.run(5_000);
    expect(await net.get(ids[1], 2)).toMatchObject({ act: 'YES' });
  });

  test('is not given, and never becomes an open case, while every archive lacks the ruling', async () => {
    const net = await honestNetwork({ settings: { history: { retain: 20, snapshotEvery: 20 } } });
    const { id } = await net.call(0, loan(undefined));
    const fill = async () => {
      for (let i = 0; i < 20; i++) await net.propose(0, loan(undefined, 'aaaa'));
    };
    await fill();
    await net.answer(id, 'APPROVE');
    await fill();
    const { commit } = await net.get((await net.review(id)).ruling);
    for (const validator of net.validators) {
      validator.crash('kill');
      const { archive } = validator.disk;
      const files = archive.names().filter((name) => name.endsWith('.segment') && Number.parseInt(name, 10) <= commit);
      archive.remove(files.sort().at(-1));
    }
    for (const validator of net.validators) await net.wait(validator.start());
    await net.run(5_000);
    await expect(net.get(id, 1)).rejects.toMatchObject({ code: 'NODE_STARTING' });
  });

  test('asks for the record again if people approve it after its deletion, and never becomes a no', async () => {
    const net = await honestNetwork({ settings: { keepBodiesMs: DAY_MS }, terms: () => ({ withinMs: 3 * DAY_MS }) });
    const [soon, late] = [await net.call(0, loan('soon')), await net.call(0, loan('late'))];
    await net.run(2 * DAY_MS);
    await net.propose(0, loan(undefined, 'aaaa'), 15_000);
    for (const { id } of [soon, late]) await net.answer(id, 'APPROVE');
    await net.run(5_000);
    const again = { act: 'NOT_YET', review: { retryMs: expect.any(Number) } };
    expect(await net.get(soon.id)).toMatchObject(again);
    expect(await net.call(0, loan('soon'))).toMatchObject({ act: 'YES' });
    await net.run(5 * DAY_MS);
    // Only a commit shows that the time has passed.
    await net.propose(0, loan(undefined, 'aaaa'), 35_000);
    expect(await net.get(late.id)).toMatchObject({ ...again, review: { ...again.review, state: 'CLOSED' } });
  });

  test('cannot be changed by the node that gives it', async () => {
    const net = await honestNetwork();
    const [open, approved] = [await net.call(0, loan('open')), await net.call(0, loan('approved'))];
    const other = await net.call(0, loan('other', 'aaaa'));
    await net.answer(approved.id, 'APPROVE');
    await net.run(5_000);
    const [waiting, copy, elsewhere] = await Promise.all(
      [open, approved, other].map(async ({ id }) => json(await net.get(id, 0, { proof: true }))),
    );
    const verify = (answer) => net.verifier.verifyAnswer(answer).catch(({ code }) => code);
    const stolen = { winnerProof: elsewhere.proof, winnerHead: elsewhere.evidence.head };
    const lies = [
      { ...waiting, act: 'YES' },
      { ...waiting, Act: 'YES', act: undefined },
      { ...copy, act: 'YES' },
      { ...copy, act: 'YES', evidence: undefined, kind: undefined, key: undefined },
      { ...copy, winner: other.id },
      { ...elsewhere, act: 'NO' },
      { ...elsewhere, key: 'open' },
      { ...waiting, act: 'NO', winner: other.id, evidence: { ...waiting.evidence, ...stolen } },
      { ...waiting, review: { state: 'RULED', answer: 'APPROVE', case: approved.id } },
      { ...waiting, evidence: elsewhere.evidence },
    ];
    for (const lie of lies) expect(await verify(lie)).toBe('PROOF_MISMATCH');
    expect(await verify({ ...waiting, act: 'NO' })).toMatchObject({ verified: false });
    expect(await verify({ ...elsewhere, key: 'open', evidence: undefined })).toMatchObject({ verified: false });
    expect(await verify(copy)).toMatchObject({ verified: true, act: 'NO', copyOf: copy.copyOf });
  });

  test('names its ruling after a review, and credits no model', async () => {
    const net = await honestNetwork();
    const { id } = await net.call(0, loan('k'));
    await net.answer(id, 'APPROVE', [1, 2, LIAR]);
    await net.run(5_000);
    const { votes, review } = await net.get({ kind: 'loan', key: 'k' }, 0, { votes: true });
    expect(review).toMatchObject({
      state: 'RULED',
      answer: 'APPROVE',
      case: id,
      ruling: (await net.review(id)).ruling,
    });
    expect(new Set(votes.map(({ model }) => model))).toEqual(new Set(['']));
    expect((await net.get(id, 0, { votes: true })).votes[0].model).not.toBe('');
  });

  test('says that a rejection came by the deadline', async () => {
    const net = await honestNetwork({ terms: () => ({ withinMs: 10_000 }) });
    const { id } = await net.call(0, loan('k'));
    await net.run(20_000);
    expect(await net.review(id)).toMatchObject({ answer: 'REJECT', cause: 'DEADLINE' });
  });

  test('keeps its deadline and cause when within is raised, lowered or removed', async () => {
    let own = { withinMs: 10_000 };
    const net = await honestNetwork({ terms: (i) => (i === 0 ? own : { withinMs: 10_000 }) });
    const [late, early] = [await net.call(0, loan('late')), await net.call(0, loan('early'))];
    await net.answer(early.id, 'REJECT');
    await net.run(20_000);
    // This case ends while the member is down.
    const missed = await net.call(0, loan('missed'));
    const reviewsAt = async (index) => [
      await net.review(late.id, index),
      await net.review(early.id, index),
      await net.review(missed.id, index),
    ];
    for (own of [{ withinMs: DAY_MS }, { withinMs: 1 }, null]) {
      await net.restart(0, 20_000);
      await net.run(5_000);
      expect(await reviewsAt(0)).toEqual(await reviewsAt(1));
    }
    expect((await reviewsAt(0)).map(({ cause }) => cause)).toEqual(['DEADLINE', undefined, 'DEADLINE']);
  });

  test("comes for another member's record under the same key too", async () => {
    const net = await honestNetwork();
    const [first, second] = [await net.call(0, loan('k')), await net.call(1, loan('k', '----', '---r'))];
    await net.answer(first.id, 'REJECT');
    await net.answer(second.id, 'APPROVE');
    await net.run(5_000);
    expect(await net.review(first.id)).toMatchObject({ answer: 'REJECT' });
    expect(await net.call(1, loan('k', '----', '---r'))).toMatchObject({ act: 'YES', review: { case: second.id } });
  });
});

describe('lists and streams', () => {
  test('show the answers of rulings, and none of the attempts', async () => {
    const net = await honestNetwork();
    const records = [loan('a'), loan('r'), loan(undefined, '----', '---a'), loan(undefined, '----', '---r')];
    const ids = [];
    for (const record of records) ids.push((await net.call(0, record)).id);
    for (const [i, id] of ids.entries()) {
      await net.answer(id, i % 2 ? 'REJECT' : 'APPROVE');
      await net.run(4_000);
    }
    const approval = (await net.get({ kind: 'loan', key: 'a' })).id;
    const rows = (outcomes) =>
      outcomes.map(({ id, act }) => `${id === approval ? 'approval' : ids.indexOf(id)} ${act}`);
    const ends = ['approval YES', '1 NO', '2 YES', '3 NO'];
    const { finder } = net.validators[0].node.service;
    expect(rows(net.list())).toEqual(['0 NO', ...ends]);
    expect(rows(net.list({ after: undefined })).reverse()).toEqual(['0 NO', ...ends]);
    expect(rows(finder.read({ kind: 'loan' }, '0').outcomes)).toEqual([
      '0 NO',
      '1 NOT_YET',
      '2 NOT_YET',
      '3 NOT_YET',
      ...ends,
    ]);
    expect(rows(net.list({ decision: 'REJECTED', rulings: true }))).toEqual(['1 NO', '3 NO']);
    expect(rows(net.list({ decision: 'REJECTED' }))).toEqual([]);
    expect(rows(net.list({ decision: 'APPROVED', rulings: true }))).toEqual(['approval YES', '2 YES']);
    expect(rows(net.list({ decision: 'APPROVED' }))).toEqual(['approval YES']);
    expect(rows(net.list({ kind: 'loan', key: 'r' }))).toEqual(['1 NO']);
    expect(net.list({ attempts: true }).filter(({ kind }) => kind === 'pq.ruling')).toEqual(
      net.list({ kind: 'pq.ruling' }),
    );
    for (const row of net.list(PROVED))
      expect(await net.verifier.verifyAnswer(json(row))).toMatchObject({ verified: true });
  });

  test('that go back leave out no record whose ruling comes between two pages', async () => {
    const net = await honestNetwork();
    const [old, newer] = [await net.call(0, loan(undefined)), await net.call(0, loan(undefined, 'aaaa'))];
    const { finder } = net.validators[0].node.service;
    const first = finder.page({}, 1, '');
    await net.answer(old.id, 'REJECT');
    await net.run(4_000);
    const outcomes = [...first.outcomes, ...finder.page({}, 1, first.nextPageToken).outcomes];
    expect(outcomes.map(({ id }) => id)).toEqual([newer.id, old.id]);
  });
});

describe('one member', () => {
  test("has no record rejected by copying it, and claiming that its client's share is full", async () => {
    const net = await reviewNetwork();
    net.lie = 'r';
    const [id] = await net.submit(LIAR, [net.proposalOf(loan('k', 'aa--'))]);
    await net.run(3_500);
    await net.propose(
      LIAR,
      net.proposalOf(rulingRecord({ of: id, answer: 'reject', attempt: CLIENT_OVERFLOW }), net.saltFor(id)),
      8_000,
    );
    expect([net.rulings(), (await net.get(id)).act]).toEqual([[], 'NOT_YET']);
  });

  test('fills only its own share, and a record without room is told when to come again', async () => {
    const net = await honestNetwork({ terms: () => ({ limit: 8 }) });
    const sent = [];
    for (const key of ['a', 'b', 'c']) sent.push(await net.call(LIAR, loan(key)));
    await net.run(8_000);
    const full = await net.get(sent[2].id, LIAR);
    expect(full).toMatchObject({ act: 'NOT_YET', review: { state: 'QUEUE_FULL', retryMs: sent[0].review.deadlineMs } });
    expect((await net.review(sent[2].id, 0)).retryMs).toBeLessThanOrEqual(net.world.clock.nowMs);
    expect([net.rulings(), net.logs[0].includes('REVIEW_QUEUE_FULL')]).toEqual([[], true]);
    const text = await net.validators[0].node.service.metrics.text();
    expect(sampleOf(text, 'pq_reviews_missed_total{cause="overflow"}')).toBe(1);
    const again = await net.call(0, loan('c'));
    expect(await net.review(sent[2].id)).toMatchObject({ state: 'OPEN', case: again.id });
  });

  test('with a higher limit gets the others to open its case, with a deadline of their own', async () => {
    const net = await honestNetwork({ terms: (i) => ({ limit: i === 1 ? 100 : 4, withinMs: 30_000 }) });
    await net.call(0, loan('first'));
    const { id, review } = await net.call(0, loan('second'));
    expect(review.state).toBe('QUEUE_FULL');
    await net.run(40_000);
    expect(await net.review(id)).toMatchObject({ state: 'OPEN' });
    await net.run(60_000);
    for (const i of ALL) expect(await net.review(id, i)).toMatchObject({ answer: 'REJECT' });
  });

  test('that misspells a kind keeps its reviews from beginning, and the log names it', async () => {
    let kind = 'loans';
    const net = await honestNetwork({ terms: (i) => (i === LIAR ? { kind } : {}) });
    await net.run(10_000);
    expect(net.reviews(0).list()).toMatchObject({ kinds: [], waitingKinds: ['loan'] });
    expect(net.lines[0].findLast(({ code }) => code === 'REVIEWS_WAITING')).toMatchObject({
      level: 'warn',
      data: { lacking: ['v3'] },
    });
    kind = 'loan';
    await net.restart(LIAR);
    await net.run(5_000);
    expect(net.reviews(0).list().kinds).toEqual(['loan']);
  });

  test('that lacks the setting takes part in a kind that has begun', async () => {
    let isSet = true;
    const net = await honestNetwork({ terms: (i) => (i === 2 && !isSet ? null : {}) });
    isSet = false;
    net.validators[2].crash('power');
    net.validators[2].disk.loseStore();
    await net.wait(net.validators[2].start());
    const { id } = await net.call(0, loan('k'));
    await net.run(8_000);
    expect([net.logs[2].includes('REVIEWS_UNSET'), net.reviews(2).list().cases[0].id]).toEqual([true, id]);
  });
});
