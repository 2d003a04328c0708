/** `pq propose` and the other commands at validators with reviews, each with a home and a process. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { rowsOf, runPq, SOON, startMembers } from './members.ts';

/** A score of -5 approves, 5 rejects, and 0 abstains. */
const MODEL = { input: ['score'], weights: [1], bias: 0 };
const TABLE = 'ref,score\ngood,-5\nbad,5\nyes,0\nno,0\nopen,0\n';
const PROPOSE = 'propose loans.csv --key ref --home alice --out out.csv';
const ENDS = [
  { key: 'good', accepted: 'true', decision: 'APPROVED', act: 'YES', verified: 'true', review: '', unchecked: '' },
  { key: 'bad', accepted: 'false', decision: 'REJECTED', act: 'NO', verified: 'true', review: '', unchecked: '' },
  { key: 'yes', accepted: 'true', decision: 'APPROVED', act: 'YES', verified: 'true', winner: '' },
  { key: 'no', decision: 'REJECTED', reason: 'RULING', act: 'NO', verified: 'true', review: 'RULED', ruling: 'REJECT' },
  { key: 'open', decision: 'EXPIRED', act: 'NOT_YET', verified: 'false', review: 'OPEN', ruling: '' },
];

/** One validator that has decided the table, and has rulings on the rows `yes` and `no`. */
async function ruledTable(options = {}) {
  const members = await startMembers({ alice: MODEL }, options);
  writeFileSync(join(members.folder, 'loans.csv'), TABLE);
  expect(await runPq(members.folder, PROPOSE)).toMatchObject({ code: 0 });
  const [good, , yes, no, open] = members.table('out.csv');
  const client = await members.client('alice');
  await client.answerReview(yes.id, 'APPROVE');
  await client.answerReview(no.id, 'REJECT');
  await expect.poll(async () => (await client.get({ kind: 'loan', key: 'yes' })).accepted, SOON).toBe(true);
  await expect.poll(async () => (await client.get(no.id)).review.state, SOON).toBe('RULED');
  return { ...members, client, good, yes, no, open };
}

test('the tables, pq decision, pq review and pq verify show how each case has ended', async () => {
  const { pq, table, folder, apiOf, endpointOf, good, yes, no, open } = await ruledTable();
  expect(yes).toMatchObject({ act: 'NOT_YET', review: 'OPEN', case: yes.id, unchecked: 'act review case' });
  const second = await pq(`${PROPOSE} --proofs proofs`);
  expect(second).toMatchObject({ code: 0, stderr: expect.stringMatching(/2 YES, 2 NO, 1 NOT_YET.*pq review list/s) });
  const rows = table('out.csv');
  expect(rows).toMatchObject(ENDS);
  const approval = rows[2].id;
  expect(rows[2]).toMatchObject({ review: 'RULED', ruling: 'APPROVE', case: yes.id });

  expect(readdirSync(join(folder, 'proofs')).sort()).toEqual(rows.map(({ id }) => `${id}.json`).sort());
  const verify = (id, more = '') => pq(`verify proofs/${id}.json --genesis genesis.json${more}`);
  expect(await verify(approval)).toMatchObject({ code: 0, stdout: expect.stringMatching(/act +YES/) });
  expect((await verify(no.id)).stdout).toMatch(/^VERIFIED.*then REJECTED.*act +NO.*ruling +REJECT/s);
  expect(await verify(open.id)).toMatchObject({ code: 1, stdout: expect.stringMatching(/^INCOMPLETE.*shows: act/) });
  const strict = await verify(open.id, ' --json');
  expect([strict.code, JSON.parse(strict.stdout)]).toMatchObject([1, { verified: false, unproved: ['act'] }]);

  const decision = async (words) => JSON.parse((await pq(`decision ${words} --json`)).stdout);
  expect(await decision(`${yes.id} --home alice`)).toMatchObject({
    ...{ decision: 'EXPIRED', act: 'NO', copyOf: approval, verified: true },
    review: { state: 'RULED', answer: 'APPROVE' },
  });
  const copy = new RegExp(`act +NO, verified: for this id only.*\\ncopy of +${approval}[^]*ruling +APPROVE`);
  expect((await pq(`review show ${yes.id} --home alice`)).stdout).toMatch(copy);
  expect((await pq(`decision ${yes.id} --home alice --proof copy.json`)).stdout).toMatch(copy);
  expect((await pq('verify copy.json --genesis genesis.json')).stdout).toMatch(
    /act +NO: for this id only.*winner .* the YES of the same record/s,
  );
  expect((await pq(`review show ${approval} --home alice`)).stdout).toMatch(/votes .*: they only carry out the ruling/);
  expect((await pq(`decision ${approval} --home alice`)).stdout).toMatch(
    /act +YES, verified.*ruling +APPROVE, not checked, because the YES has its own proof/s,
  );
  expect((await pq(`decision ${no.id} --api ${apiOf('alice')} --genesis genesis.json`)).stdout).toMatch(
    /^EXPIRED.*then REJECTED.*act +NO, verified.*ruling +REJECT, verified/s,
  );
  await pq(`decision ${no.id} --home alice --proof no.json`);
  expect((await pq('verify no.json --genesis genesis.json')).stdout).toMatch(/^VERIFIED.*act +NO.*ruling +REJECT/s);
  expect((await pq(`decision ${no.id} --home alice --proof no.bin`)).stdout).toContain(
    'lacks the proofs of the review',
  );
  expect((await pq('verify no.bin --genesis genesis.json')).stdout).toMatch(/act +not proved/);
  const overQzmq = `--endpoint ${endpointOf('alice')} --genesis genesis.json --api-token-file alice/data/token`;
  expect(await decision(`${yes.id} ${overQzmq}`)).toMatchObject({
    ...{ act: 'NOT_YET', verified: false },
    note: expect.stringContaining('A review may have followed'),
  });
  const { recordConfidence, ...proved } = await decision(`${good.id} --home alice --proof good.bin`);
  expect(recordConfidence).toBeGreaterThan(0.7);
  expect(await decision(`${good.id} ${overQzmq}`)).toEqual(proved);
  expect((await pq('verify good.bin --genesis genesis.json')).stdout).toMatch(/^VERIFIED/);
  expect(await decision(`${'0'.repeat(64)} --home alice`)).toMatchObject({ state: 'UNKNOWN', act: 'NOT_YET' });

  const list = async (more) => rowsOf((await pq(`decisions --home alice ${more}`)).stdout);
  expect(await list('--decision rejected --genesis genesis.json')).toMatchObject([
    { key: 'bad', act: 'NO', ruling: '', verified: 'true' },
    { key: 'no', act: 'NO', review: 'RULED', ruling: 'REJECT', verified: 'true' },
  ]);
  expect(await list('--key yes')).toMatchObject([
    { act: 'NO', copyOf: approval, unchecked: 'all' },
    { act: 'YES', id: approval, ruling: 'APPROVE' },
  ]);
  const kinds = async (more) => new Set((await list(more)).map(({ kind }) => kind));
  expect([await kinds('--records'), await kinds('--attempts')]).toEqual([
    new Set(['loan']),
    new Set(['loan', 'pq.ruling']),
  ]);

  expect((await pq(`explain ${approval} --home alice`)).stdout).toContain('No model approved this record: the ruling');
  expect((await pq(`review show ${approval} --home alice`)).stdout).toMatch(
    new RegExp(`^case +${yes.id} +RULED.*given +APPROVE.*act +YES, verified`, 's'),
  );
  await pq(['review', 'reject', open.id, '--home', 'alice', '--note', 'Forged\n\u001b[2J\u202e']);
  expect((await pq(`review show ${open.id} --home alice`)).stdout).toMatch(
    /given +REJECT by .* at 20\S+: "Forged\\n\\u001b\[2J·"\n/,
  );
  expect((await pq(`review show ${open.id} --home alice --json`)).stdout).toContain('Forged\\n\\u001b[2J\\u202e');
});

test('a row that a review has rejected gets no reasons of the models', async () => {
  const { pq, table, no } = await ruledTable();
  expect(await pq(`${PROPOSE} --reasons`)).toMatchObject({ code: 0 });
  expect(table('out.csv')).toMatchObject([
    {},
    { reason1: 'score is 5' },
    {},
    { reason1: '', reasonsNote: expect.stringContaining('review') },
    {},
  ]);
  expect((await pq(`explain ${no.id} --home alice`)).stdout).toContain('not the reasons of the ruling');
});

test('a finding does not replace a reported label', async () => {
  const { pq, client, folder, open } = await ruledTable();
  expect(await pq(`report ${open.id} reject --home alice`)).toMatchObject({ code: 0 });
  await client.answerReview(open.id, 'APPROVE');
  await expect.poll(async () => (await client.get({ kind: 'loan', key: 'open' })).accepted, SOON).toBe(true);
  writeFileSync(join(folder, 'open.csv'), 'key\nopen\n');
  expect(JSON.parse((await pq('report open.csv --all reject --json --home alice')).stdout)).toMatchObject({ same: 1 });
});

test('a reconsidered case names the earlier ruling, and its row follows the new approval', async () => {
  const { pq, table, client, no } = await ruledTable();
  const record = { kind: 'loan', key: 'no', data: { ref: 'no', score: 0 } };
  const { id, review } = await client.propose(record, { reconsider: true });
  expect((await pq('review list --home alice')).stdout).toContain(`reconsidered: the ruling ${review.earlier}`);
  expect((await pq(`review show ${id} --home alice`)).stdout).toMatch(/in an earlier case.*earlier +rejected by/s);
  await pq(PROPOSE);
  await client.answerReview(id, 'APPROVE');
  await expect.poll(async () => (await client.get(no.id)).copyOf, SOON).toBeDefined();
  await pq(PROPOSE);
  expect(table('out.csv')[3]).toMatchObject({ decision: 'APPROVED', act: 'YES', verified: 'true', case: id });
});

test('a second run finds the rulings after the nodes have deleted the records', async () => {
  const members = await ruledTable({ genesis: ['--keep-records', '1d'], review: '{within: 30d}' });
  await members.stop('alice');
  vi.stubEnv('NODE_OPTIONS', `--import ${new URL('../compatibility/shifted-clock.ts', import.meta.url)}`);
  vi.stubEnv('CLOCK_SHIFT_MS', String(3 * 86_400_000));
  members.start('alice');
  await members.ready('alice');
  await members.pq(`clock confirm --home alice --now ${new Date(Date.now() + 3 * 86_400_000).toISOString()}`);
  writeFileSync(join(members.folder, 'later.csv'), 'score\n-5\n');
  await members.pq('propose later.csv --no-key --home alice');
  await expect
    .poll(async () => (await members.client.get(members.yes.id, { votes: true })).record, SOON)
    .toBeUndefined();
  expect(await members.pq(PROPOSE)).toMatchObject({ code: 0 });
  expect(members.table('out.csv')).toMatchObject(ENDS);
});

test('a row without room in the queue waits, and a later run gets it a case', async () => {
  const { pq, table, folder, client } = await startMembers({ alice: MODEL }, { review: '{limit: 1}' });
  writeFileSync(join(folder, 'loans.csv'), 'ref,score\na,0\nb,0\n');
  await pq(PROPOSE);
  expect((await pq(PROPOSE)).stderr).toContain('No room in the queue of reviews: 1 row');
  const [open, full] = ['OPEN', 'QUEUE_FULL'].map((state) => table('out.csv').find(({ review }) => review === state));
  expect(full).toMatchObject({ act: 'NOT_YET', verified: 'false' });
  expect((await pq(`review show ${full.id} --home alice`)).stdout).toMatch(/QUEUE_FULL: .* Send it again at 20/);
  const desk = await client('alice');
  await desk.answerReview(open.id, 'REJECT');
  await expect.poll(async () => (await desk.listReviews()).open, SOON).toBe(0);
  await pq(PROPOSE);
  expect(table('out.csv').find(({ key }) => key === full.key)).toMatchObject({ act: 'NOT_YET', review: 'OPEN' });
});

test('a row whose key another record has taken during its review is a verified no', async () => {
  const { pq, table, client, open } = await ruledTable();
  const rival = await client.propose({ kind: 'loan', key: 'open', data: { score: -5 } });
  expect(await pq(PROPOSE)).toMatchObject({ code: 0 });
  expect(table('out.csv')[4]).toMatchObject({ id: open.id, act: 'NO', verified: 'true', winner: rival.id });
});

test('a new home whose previous home is gone lists the earlier cases as unanswered', async () => {
  const abstaining = { ...MODEL, weights: [0] };
  const members = await startMembers({ alice: abstaining, bob: abstaining, carol: abstaining, dave: MODEL });
  const record = { kind: 'loan', key: 'k', data: { score: -5 } };
  const dave = await members.client('dave');
  const { id } = await dave.propose(record);
  const agree = await members.rotate('dave', 'dave-2');
  await expect.poll(() => dave.answerReview(id, 'REJECT').catch(String), SOON).toMatchObject({ id });
  await agree();
  await members.stop('dave');
  rmSync(join(members.folder, 'dave'), { recursive: true });
  members.start('dave', 'dave-2');
  await members.ready('dave');
  expect(members.running.get('dave').output).toContain('"code":"FINDINGS_NOT_MOVED"');
  await expect.poll(async () => (await dave.listReviews({ unanswered: true })).cases, SOON).toMatchObject([{ id }]);
});
