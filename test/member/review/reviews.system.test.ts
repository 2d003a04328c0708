import { afterEach, expect, test, vi } from 'vitest';
import { RECEIPT } from '../../../src/app/application.ts';
import { RULING_KIND, recordKey } from '../../../src/app/record-format.ts';
import { Records } from '../../../src/app/records.ts';
import { beginRecord, CLIENT_OVERFLOW, rulingRecord } from '../../../src/app/ruling-format.ts';
import { fromHex, utf8 } from '../../../src/common/bytes.ts';
import { sampleOf } from '../../node/metrics/figures.ts';
import { HONEST, LIAR, loan, reviewNetwork, WITHIN_MS } from './network.ts';

/** The number of records of the long run. */
const RECORDS = Number(process.env.PQ_REVIEW_RECORDS ?? 40);

afterEach(() => vi.restoreAllMocks());

const ruling = (of, answer, attempt = 0) => rulingRecord({ of, answer, attempt });
const codes = (net, index = 0) =>
  net.logs[index].filter((code) => code.startsWith('REVIEW_') && code !== 'REVIEW_FINDING');
const metric = async (net, index, name) =>
  sampleOf(await net.validators[index].node.service.metrics.text(), `pq_reviews_${name}`);
const underKey = (net, key) => [...net.archive().byKey(recordKey(net.world.kernels, 'loan', key))];

test.each([false, true])(
  'findings come from the first vote, slow models and people, and an approved record claims its key (pooled: %s)',
  async (pooled) => {
    const net = await reviewNetwork({ settings: { pooled } });
    net.lie = 'r';
    const id = await net.propose(0, loan('k', 'a---', '-a--'), 10_000);
    const shown = await Promise.all(HONEST.map((i) => net.reviews(i).show(id)));
    expect(shown.map(({ finding }) => finding?.source)).toEqual(['VOTE', 'MODEL', undefined]);
    expect(net.reviews(2).list({ unanswered: true })).toMatchObject({ open: 1, unanswered: 1, cases: [{ id }] });
    await net.answer(id, 'APPROVE', [2]);
    await net.run(5_000);
    for (const i of HONEST) expect(await net.review(id, i)).toMatchObject({ state: 'RULED', answer: 'APPROVE' });
    expect(net.decided(id)).toMatchObject({ decision: 'EXPIRED', reason: 'SPLIT' });
    const claims = underKey(net, 'k').filter(({ decided }) => decided.decision === 'APPROVED' && decided.receipt === 0);
    expect(claims.map((claim) => claim.record())).toEqual([loan('k', 'a---', '-a--')]);
    expect(net.labels).toEqual([[2, false, true]]);
    expect(net.events.map(({ state }) => state)).toEqual(['OPEN', 'RULED']);
    expect(net.judged.filter(({ kind }) => kind === RULING_KIND)).toEqual([]);
    expect(net.reviews(0).list().open).toBe(0);
  },
);

test('a rejected ruling is no veto if it is malformed, has other fields or another key, or is older than its case', async () => {
  const net = await reviewNetwork();
  net.lie = 'r';
  const id = await net.propose(0, loan('k'));
  const salt = net.saltFor(id);
  const good = net.proposalOf(ruling(id, 'approve'), salt);
  const spaced = utf8(new TextDecoder().decode(good.body.subarray(16)).replace('{"data":', '{ "data":'));
  const bad = await net.submit(LIAR, [
    { ...good, body: Uint8Array.of(...salt, ...spaced) },
    { ...good, sender: new Uint8Array(32).fill(1) },
    net.proposalOf({ ...ruling(id, 'approve'), data: { of: id, answer: 'approve', attempt: 0, more: 1 } }, salt),
    net.proposalOf({ ...ruling(id, 'approve'), key: 'other' }, salt),
    net.proposalOf(ruling(id, 'approve', CLIENT_OVERFLOW), salt),
  ]);
  await net.answer(id, 'REJECT', [1]);
  // A ruling from before the case cannot have its salt.
  bad.push(await net.propose(LIAR, ruling(id, 'approve')));
  expect(bad.map((each) => net.decided(each).decision)).toEqual(bad.map(() => 'REJECTED'));
  await net.answer(id, 'APPROVE', [1, 0, 2]);
  await net.run(5_000);
  expect(net.rulings()).toMatchObject([{ of: id, answer: 'approve' }]);
});

test('a well-formed approval that is rejected makes every finding a rejection', async () => {
  const net = await reviewNetwork();
  net.lie = 'r';
  const id = await net.propose(0, loan('k'));
  await net.answer(id, 'REJECT', [1]);
  await net.answer(id, 'APPROVE', [0]);
  await net.run(8_000);
  expect(net.rulings()).toMatchObject([{ of: id, answer: 'reject' }]);
  expect(underKey(net, 'k')).toHaveLength(1);
  expect(codes(net)).toEqual([]);
});

test('a case ends before its deadline when two members approved by their first votes and people reject at the others', async () => {
  const net = await reviewNetwork();
  const id = await net.propose(0, loan('k', 'aa--'));
  net.lie = 'r';
  await net.answer(id, 'REJECT', [2]);
  await net.run(8_000);
  expect(net.rulings()).toMatchObject([{ of: id, answer: 'reject' }]);
});

test('a liar cannot end a case without findings, nor close it with a bad record under its key', async () => {
  const net = await reviewNetwork();
  net.lie = 'a';
  const id = await net.propose(0, loan('k'));
  const rulings = [ruling(id, 'approve'), ruling(id, 'reject'), ruling(id, 'reject', CLIENT_OVERFLOW)];
  await net.submit(
    LIAR,
    [...rulings, loan('k', 'rrrr')].map((record) => net.proposalOf(record)),
  );
  const second = await net.propose(LIAR, loan('k', '---a'));
  await net.propose(0, loan('k', 'rrrr'));
  expect([(await net.review(id)).state, (await net.review(second)).state]).toEqual(['OPEN', 'OPEN']);
  expect(net.rulings()).toEqual([]);
  const winner = await net.propose(1, loan('k', 'aaaa'));
  for (const loser of [id, second]) {
    expect(await net.get(loser)).toMatchObject({ act: 'NO', winner, review: { state: 'CLOSED' } });
    expect(await net.verify(loser)).toMatchObject({ act: 'NO', winner, verified: true });
  }
});

test('reviews begin when every member has announced them, and no model of an unconfigured member judges a ruling', async () => {
  let isConfigured = false;
  const net = await reviewNetwork({ terms: (i) => (i !== 2 || isConfigured ? {} : null) });
  net.lie = 'a';
  const early = await net.propose(0, loan('early'));
  await net.submit(LIAR, [net.proposalOf(beginRecord('loan')), net.proposalOf(ruling(early, 'approve'))]);
  await net.run(4_000);
  expect(net.reviews(0).list()).toMatchObject({ kinds: [], waitingKinds: ['loan'] });
  expect(net.judged.filter(({ kind }) => kind === RULING_KIND)).toEqual([]);
  const own = net.proposalOf({ kind: RULING_KIND, data: { of: 'a court' } });
  expect(await net.submit(0, [own, net.proposalOf(ruling(early, 'approve'))])).toEqual([
    'KIND_RESERVED',
    'KIND_RESERVED',
  ]);
  expect(await net.submit(2, [own, net.proposalOf(ruling(early, 'approve'))])).toEqual([
    expect.stringMatching(/^[0-9a-f]{64}$/),
    'KIND_RESERVED',
  ]);
  isConfigured = true;
  await net.restart(2);
  await net.run(5_000);
  for (const i of HONEST) expect(net.reviews(i).list()).toMatchObject({ kinds: ['loan'], open: 0 });
  expect(await net.review(early)).toBeUndefined();
});

test('a record that validators without reviews approve is no ruling, and begins no reviews', async () => {
  let isConfigured = false;
  const net = await reviewNetwork({ terms: (i) => (isConfigured && i !== 2 ? {} : null) });
  const { kernels } = net.world;
  // Release 0.1.0 takes a record only with this hash of its key. Its model for every kind may approve such a record.
  const ofRelease = (record) => ({
    ...net.proposalOf(record),
    sender: kernels.sha3_256(utf8(`pq/record/key/1${record.kind}\0${record.key}`)),
  });
  const id = await net.propose(0, loan('k'));
  const forged = [ruling(id, 'approve'), beginRecord('loan')].map(ofRelease);
  expect(net.proposalOf(ruling(id, 'approve')).sender).not.toEqual(forged[0].sender);
  const checked = vi.spyOn(Records.prototype, 'checkTx').mockReturnValue({ ok: true });
  net.lie = 'a';
  net.doAllLie = true;
  const ids = await net.submit(0, forged);
  await net.run(3_500);
  checked.mockRestore();
  net.doAllLie = false;
  for (const each of ids) expect(net.decided(each)).toMatchObject({ decision: 'APPROVED', receipt: 0 });
  const proof = net.validators[0].node.service.proposals.proof(fromHex(ids[0]));
  const evidence = { proof, attempt: 0, salt: forged[0].body.slice(0, 16), expiryMs: forged[0].expiryMs };
  await expect(net.verify(id, { state: 'RULED', answer: 'APPROVE', evidence })).rejects.toThrow('another record');
  isConfigured = true;
  await net.restart(0);
  await net.run(3_000);
  expect(net.reviews(0).list()).toMatchObject({ kinds: [], waitingKinds: ['loan'] });
});

test('a case that waits for people adds few records to the archive', async () => {
  const net = await reviewNetwork();
  const id = await net.propose(0, loan('k', 'a-r-'), 60_000);
  const attempts = () => [...net.archive().byKey(recordKey(net.world.kernels, RULING_KIND, id))].length;
  expect([net.archive().byId(fromHex(id)).votes.length, attempts()]).toEqual([4, 0]);
  const otherExpiries = async () => {
    const text = await net.validators[0].node.service.metrics.text();
    const expired = (name) => sampleOf(text, `pq_${name}_total{decision="expired"}`);
    return expired('proposals_decided') - expired('reviews_attempts');
  };
  const before = await otherExpiries();
  await net.answer(id, 'APPROVE', [1]);
  await net.run(WITHIN_MS / 2);
  expect(attempts()).toBe(4);
  expect(await otherExpiries()).toBe(before);
  await net.answer(id, 'APPROVE', [2]);
  await net.run(2_000);
  expect((await net.review(id)).answer).toBe('APPROVE');
});

test('members that remove the setting do not switch reviews off, and a finding survives a power cut', async () => {
  let isRemoved = false;
  const net = await reviewNetwork({ terms: (i) => (isRemoved && i >= 2 ? null : {}) });
  const id = await net.propose(0, loan('k'));
  await net.answer(id, 'APPROVE', [2]);
  isRemoved = true;
  for (const i of [2, LIAR]) await net.restart(i);
  const later = await net.propose(0, loan(undefined));
  await net.answer(id, 'APPROVE', [0, 1]);
  await net.answer(later, 'REJECT');
  await net.run(8_000);
  expect([(await net.review(id)).answer, (await net.review(later)).answer]).toEqual(['APPROVE', 'REJECT']);
});

test('the first ruling freezes all findings, and an opposite one never counts', async () => {
  const net = await reviewNetwork({ terms: () => ({ withinMs: 60_000 }) });
  net.lie = 'a';
  const id = await net.propose(0, loan(undefined));
  await net.answer(id, 'APPROVE');
  await net.run(70_000);
  const first = await net.review(id);
  const refused = await net.propose(LIAR, ruling(id, 'reject'));
  expect(net.decided(refused).decision).toBe('EXPIRED');
  // Members that have not seen the first ruling may vote for the opposite one.
  net.doAllLie = true;
  const opposite = net.proposalOf(ruling(id, 'reject'));
  const late = await net.propose(LIAR, opposite);
  expect(net.decided(late)).toMatchObject({ decision: 'APPROVED', receipt: RECEIPT.KEY_EXISTS });
  const proof = net.validators[0].node.service.proposals.proof(fromHex(late));
  const evidence = { proof, attempt: 0, salt: opposite.body.slice(0, 16), expiryMs: opposite.expiryMs };
  await expect(net.verify(id, { state: 'RULED', answer: 'REJECT', evidence })).rejects.toThrow('was not carried out');
  const ended = (words) => ({ code: 'REVIEW_ENDED', message: expect.stringContaining(words) });
  await expect(net.reviews(0).answer(id, 'REJECT')).rejects.toMatchObject(ended('no finding changes that'));
  await expect(net.reviews(0).answer(id, 'APPROVE')).rejects.toMatchObject(ended('Your finding agrees'));
  expect(await net.review(id)).toMatchObject({ answer: 'APPROVE', ruling: first.ruling });
  expect(codes(net)).toEqual([]);
});

test('a case that ended by the ruling on a copy stays ended when its record gets a new case', async () => {
  const net = await reviewNetwork({ terms: () => ({ limit: 4 }) });
  await net.propose(0, loan('fills the share'));
  const copy = await net.propose(0, loan('k'));
  const id = await net.propose(1, loan('k'));
  expect(await net.review(copy)).toMatchObject({ state: 'OPEN', case: id });
  // Only the ruling on the older copy passes. The one on the case's own id stays outstanding.
  Object.assign(net, { doAllLie: true, lie: 'a' });
  await net.submit(LIAR, [net.proposalOf(ruling(copy, 'reject'), net.saltFor(copy))]);
  while (net.rulings().length === 0) await net.run(5);
  net.lie = '-';
  const next = await net.propose(2, loan('k'));
  expect(net.rulings().map(({ of }) => of)).toEqual([copy]);
  expect(await net.review(next)).toMatchObject({ state: 'OPEN', case: next });
  expect(await net.review(id)).toMatchObject({ case: id, answer: 'REJECT' });
});

test('a rejected copy of an approved record still joins its case', async () => {
  const net = await reviewNetwork();
  const id = await net.propose(0, loan('k'));
  await net.answer(id, 'APPROVE');
  await net.run(10_000);
  expect(await net.review(id)).toMatchObject({ answer: 'APPROVE' });
  net.votes = 'rrrr';
  const copy = await net.propose(LIAR, loan('k'));
  expect(net.decided(copy).decision).toBe('REJECTED');
  expect(await net.review(copy)).toMatchObject({ case: id });
});

test('a missed deadline ends in a ruling and an alarm, and a fast clock does not bring it forward', async () => {
  const net = await reviewNetwork({ terms: () => ({ withinMs: 40_000 }) });
  net.lie = 'a';
  const id = await net.propose(0, loan('k', 'a---'));
  net.validators[1].clockStepMs = 60_000;
  await net.run(20_000);
  expect((await net.review(id)).state).toBe('OPEN');
  expect(await metric(net, 0, 'open')).toBe(1);
  expect([await metric(net, 0, 'overdue'), await metric(net, 1, 'overdue')]).toEqual([0, 0]);
  net.validators[1].clockStepMs = 0;
  net.lie = 'r';
  await net.run(30_000);
  expect(await net.review(id)).toMatchObject({ state: 'RULED', answer: 'REJECT' });
  for (const i of HONEST) expect(codes(net, i)).toEqual(['REVIEW_OVERDUE']);
  expect(await metric(net, 0, 'missed_total{cause="deadline"}')).toBe(1);
  expect(net.events).toContainEqual(expect.objectContaining({ type: 'alarm', code: 'REVIEW_OVERDUE' }));
});

test('a deadline moves an idle network', async () => {
  const net = await reviewNetwork();
  const id = await net.propose(0, loan('k'));
  net.validators[LIAR].crash('kill');
  await net.run(WITHIN_MS - 60_000);
  const { signatures } = net.world.counters;
  await net.run(50_000);
  expect([net.world.counters.signatures, (await net.review(id)).state]).toEqual([signatures, 'OPEN']);
  await net.run(20_000);
  expect((await net.review(id)).answer).toBe('REJECT');
});

test('a member that returns by a snapshot has the cases that opened meanwhile, and not those that ended', async () => {
  const net = await reviewNetwork({ settings: { history: { retain: 20, snapshotEvery: 20 } } });
  const ended = await net.propose(0, loan('ended'));
  net.validators[2].crash('kill');
  net.lie = 'a';
  await net.answer(ended, 'REJECT', [0, 1]);
  const opened = await net.propose(0, loan('opened'));
  for (let i = 0; i < 25; i++) await net.propose(0, loan(undefined, 'aaaa'), 500);
  net.lie = 'r';
  await net.wait(net.validators[2].start());
  await net.propose(0, loan(undefined, 'aaaa'), 20_000);
  expect(net.logs[2]).toContain('SNAPSHOT_INSTALLED');
  expect(
    net
      .reviews(2)
      .list()
      .cases.map(({ id }) => id),
  ).toEqual([opened]);
  await net.answer(opened, 'APPROVE');
  await net.run(5_000);
  expect([(await net.review(ended, 2)).answer, (await net.review(opened, 2)).answer]).toEqual(['REJECT', 'APPROVE']);
});

test(`with a liar and restarts, ${RECORDS} split records get exactly one verified ruling each`, {
  timeout: 600_000,
}, async () => {
  const net = await reviewNetwork({ terms: () => ({ withinMs: 60_000 }) });
  net.slowMs = 200;
  const random = net.world.streams.faults;
  const ids = [];
  for (let batch = 0; ids.length < RECORDS; batch++) {
    net.lie = random.pick(['a', 'r', '-']);
    const slow = () => random.pick(['aaa-', 'aaa-', 'rrr-', 'aar-', 'a---']);
    const records = Array.from({ length: Math.ceil(RECORDS / 5) }, (_, i) =>
      loan(i % 2 ? `${batch} ${i}` : undefined, '----', slow()),
    );
    const taken = await net.submit(
      batch % 3,
      records.map((record) => net.proposalOf(record)),
    );
    await net.run(3_500);
    ids.push(...taken.filter((id) => id.length === 64));
    const lies = taken.map((id) => net.proposalOf(ruling(id, random.pick(['approve', 'reject']))));
    await net.submit(LIAR, lies);
    await net.restart(batch % 3);
    await net.run(1_000);
  }
  net.lie = 'r';
  await net.run(100_000);
  expect(
    net
      .rulings()
      .map(({ of }) => of)
      .sort(),
  ).toEqual(ids.toSorted());
  for (const i of HONEST) expect(net.reviews(i).list().open).toBe(0);
  const answers = new Set();
  for (const id of ids) {
    const { answer, ruling } = await net.review(id);
    answers.add(answer);
    expect((await net.verify(id)).ruling).toMatchObject({ id: ruling, answer });
    for (const i of HONEST) expect(await net.review(id, i)).toMatchObject({ answer, ruling });
    const { key, data } = net.archive().byId(fromHex(id)).record();
    if (!data.slow.includes('aa')) expect(answer).toBe('REJECT');
    if (key)
      expect(underKey(net, key).some(({ decided }) => decided.decision === 'APPROVED')).toBe(answer === 'APPROVE');
  }
  expect(answers.size).toBe(2);
});
