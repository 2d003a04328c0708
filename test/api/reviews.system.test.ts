import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { type Connection, connect } from '../../src/connect.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { mainFile } from '../cli/program.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { verifyWithGenesis } from '../support/verify-file.ts';

const SOON = { timeout: 60_000, interval: 100 };
let network: TestNetwork;
let client: Connection;

beforeAll(async () => {
  const judge = ({ data }) => data.verdict ?? 'abstain';
  network = await startTestNetwork({ consensus: 3, api: true, judge, review: { loan: { within: '1h' } } });
  client = await connect(network.urls, { genesis: network.genesis });
});
afterAll(() => network?.stop());

const loan = (key) => ({ kind: 'loan', key, data: { amount: 5, note: '\u001b[2J' } });
const stateAt = (index, id) =>
  network
    .node(index)
    .getReview(id)
    .then(
      ({ review, state }) => state === 'FINAL' && review.state,
      () => null,
    );

async function answer(id, said, indexes = [0, 1, 2]) {
  for (const index of indexes) {
    await expect
      .poll(
        () =>
          network
            .node(index)
            .listReviews()
            .then(({ cases }) => cases.some((each) => each.id === id)),
        SOON,
      )
      .toBe(true);
    await (await connect(network.urls[index])).answerReview(id, said);
  }
}

async function ruled(key, said) {
  const { id } = await client.propose(loan(key));
  await answer(id, said);
  await expect.poll(() => stateAt(0, id), SOON).toBe('RULED');
  return id;
}

test('a client sees the case of its record, then a verified ruling, and its repeated call gets the claim', async () => {
  const events = client.watch(['review']);
  const opened = events.next();
  const first = await client.propose(loan('a'));
  const { id } = first;
  expect(first).toMatchObject({
    reason: 'SPLIT',
    review: { state: 'OPEN', deadlineMs: first.decidedMs + 3_600_000, verified: false },
  });
  expect((await client.propose(loan('a'))).id).toBe(id);
  await answer(id, 'APPROVE', [0]);
  expect(await client.listReviews()).toMatchObject({
    open: 1,
    unanswered: 0,
    cases: [{ id, record: loan('a'), finding: { source: 'PERSON' } }],
  });
  await answer(id, 'APPROVE', [1, 2]);
  let event = (await opened).value;
  if (event.state === 'OPEN') event = (await events.next()).value;
  await events.return();
  expect(event).toMatchObject({ id, state: 'RULED', answer: 'APPROVE' });
  const review = { state: 'RULED', answer: 'APPROVE', ruling: event.ruling, verified: true };
  expect(await client.get(id)).toMatchObject({ decision: 'EXPIRED', accepted: false, verified: true, review });
  await expect.poll(() => client.propose(loan('a')), SOON).toMatchObject({ accepted: true, verified: true });
  await expect(client.answerReview(id, 'REJECT')).rejects.toMatchObject({ code: 'REVIEW_ENDED' });
  await expect(client.answerReview(id, 'maybe')).rejects.toMatchObject({ code: 'REVIEW_ANSWER' });
  await expect(client.getReview(event.ruling)).rejects.toMatchObject({ code: 'REVIEW_UNKNOWN' });
  await expect(client.listReviews({ after: 'x' })).rejects.toMatchObject({ code: 'REVIEW_QUERY' });
  const forged = {
    kind: 'pq.ruling',
    key: 'f'.repeat(64),
    data: { of: 'f'.repeat(64), answer: 'approve', attempt: 0 },
  };
  await expect(client.propose(forged)).rejects.toMatchObject({ code: 'KIND_RESERVED' });
});

test('pq verify takes a ruling only if it is proved, is about this record, and was carried out', async () => {
  const node = new HttpNode(network.urls[0], undefined);
  const get = (id) => node.call('Get', { id, proof: true, votes: true }, 0);
  const [good, other] = [await get(await ruled('b', 'REJECT')), await get(await ruled('c', 'APPROVE'))];
  const verify = (review) => verifyWithGenesis(Buffer.from(JSON.stringify({ ...good, review })), network.genesis);
  expect(await verify(good.review)).toMatchObject({ verified: true, accepted: false, ruling: { answer: 'REJECT' } });
  expect((await client.propose(loan('b'))).id).toBe(good.id);
  // The first attempt to approve had one finding only, and so was not carried out.
  const { id } = await client.propose(loan('d'));
  await answer(id, 'APPROVE', [0]);
  let attempt = null;
  const newest = async () => (attempt = await client.get({ kind: 'pq.ruling', key: id }).catch(() => null));
  await expect.poll(newest, SOON).toMatchObject({ state: 'FINAL', accepted: false });
  const { proof, salt, expireTime, record } = await get(attempt.id);
  const failed = {
    state: 'RULED',
    answer: 'APPROVE',
    evidence: { proof, salt, expireTime, attempt: record.data.attempt },
  };
  const report = await verifyWithGenesis(
    Buffer.from(JSON.stringify({ ...(await get(id)), review: failed })),
    network.genesis,
  );
  expect(report).toMatchObject({ verified: false, reason: expect.stringContaining('was not carried out') });
  const lies = [
    other.review,
    { ...good.review, answer: 'APPROVE' },
    { ...good.review, Answer: 'APPROVE' },
    { state: 'RULED', answer: 'APPROVE' },
  ];
  for (const lie of lies) expect(await verify(lie)).toMatchObject({ verified: false, code: 'PROOF_MISMATCH' });
});

test('pq review lists, answers and shows a case', async () => {
  const genesis = join(temporaryDirectory(), 'genesis.json');
  writeFileSync(genesis, JSON.stringify(network.genesis));
  const pq = async (...words) =>
    (await promisify(execFile)(process.execPath, [mainFile(), 'review', ...words, '--api', network.urls[0]])).stdout;
  const { id } = await client.propose(loan('e'));
  await answer(id, 'REJECT', [1]);
  expect(await pq('list', '--unanswered')).toContain(`${id}\n  loan "e"`);
  expect(await pq('reject', id)).toContain('has the finding REJECT');
  await answer(id, 'REJECT', [2]);
  await expect.poll(() => stateAt(0, id), SOON).toBe('RULED');
  const shown = await pq('show', id, '--genesis', genesis);
  expect(shown).toMatch(/ruling +REJECT, verified.*not certified/s);
  expect(shown).not.toContain('\u001b');
});

test('pq review list joins short pages into a list that is longer than one call allows', async () => {
  const pq = async (...words) => {
    const all = [mainFile(), 'review', 'list', '--json', ...words, '--api', network.urls[0]];
    return JSON.parse((await promisify(execFile)(process.execPath, all, { maxBuffer: 1e8 })).stdout);
  };
  const openCount = async () => (await network.node(0).listReviews({ limit: 1 })).open;
  const count = 1100 + (await openCount());
  await Promise.all(Array.from({ length: 1100 }, (_, i) => network.node(i % 4).propose(loan(`many-${i}`))));
  await expect.poll(openCount, SOON).toBe(count);
  const first = await pq('--limit', '1050');
  expect(first.cases).toHaveLength(1050);
  const rest = await pq('--limit', '1000000', '--after', first.next);
  expect(rest.next).toBeUndefined();
  expect(new Set([...first.cases, ...rest.cases].map(({ proposal }) => proposal.id)).size).toBe(count);
});
