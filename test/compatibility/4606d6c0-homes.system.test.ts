import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { previousFindingsIn } from '../../src/member/review/finding-log.ts';
import { remoteSigner } from '../../src/signer/remote-signer.ts';
import { openVerifier } from '../../src/verify.ts';
import { PATIENCE, Running } from '../cli/running.ts';
import { start as handOver, withStore } from '../home/own-data.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { headerOf } from '../signer/headers.ts';
import { ANSWERS, files, provedBy } from './4606d6c0.ts';
import { filesOf } from './release.ts';

/** A few minutes after the homes were stopped. A day later their cases are overdue, and after 30 days their records are deleted. */
const THEN_MS = Date.parse('2024-06-03T09:10:00Z');
const POLL = { timeout: 60_000, interval: 100 };
const [genesis, tokens] = [files.json('genesis.json'), files.json('tokens.json')];
const saved = (name) => files.json(`answers/${name}.json`);
let folder = '';

beforeEach(() => {
  vi.stubEnv('PQ_PASSWORD', 'fixture password');
  folder = temporaryDirectory();
  return () => vi.unstubAllEnvs();
});

function unpack(name, from = files) {
  execFileSync('tar', ['-x', '-C', folder], { input: brotliDecompressSync(readFileSync(from.path(name))) });
}

/** Sets the clock of all processes that start from now on. */
function setClock(ms) {
  vi.stubEnv('CLOCK_SHIFT_MS', String(ms - Date.now()));
  vi.stubEnv('NODE_OPTIONS', `--import=${new URL('shifted-clock.ts', import.meta.url)}`);
}

function start(...args) {
  const run = new Running(args, folder);
  onTestFinished(() => run.stop('SIGKILL'));
  return run;
}

async function pq(...args) {
  const run = start(...args);
  expect(await run.code(), run.output).toBe(0);
  return JSON.parse(run.output);
}

async function startSigner() {
  const signer = start('signer', 'start', '--home', 'signer', '--listen', 'unix:signer.sock');
  await signer.says(/"code":"STARTED"/);
}

/** Starts alice with her signer, and bob. Returns the processes and the URLs of their APIs. */
async function startNetwork() {
  const ports = await freePorts(4);
  await startSigner();
  const nodes = ['alice', 'bob'].map((home, i) => {
    // Only Alice's home has clients.
    vi.stubEnv('PQ_OPEN_API', String(home !== 'alice'));
    const [own, other] = [i, 1 - i].map((at) => `127.0.0.1:${ports[at]}`);
    return start(
      'start',
      '--home',
      home,
      '--listen',
      own,
      '--advertise',
      own,
      '--peer',
      other,
      '--api',
      `${ports[2 + i]}`,
    );
  });
  const urls = ports.slice(2).map((port) => `http://127.0.0.1:${port}`);
  for (const url of urls) await expect.poll(async () => (await fetch(`${url}/readyz`)).status, POLL).toBe(200);
  return { nodes, urls };
}

/** Without this, the time for which the validators were down would count only after ten minutes. */
async function confirmClocks() {
  const now = new Date(Date.now() + Number(process.env.CLOCK_SHIFT_MS)).toISOString();
  for (const home of ['alice', 'bob'])
    expect(await start('clock', 'confirm', '--home', home, '--now', now).code()).toBe(0);
}

async function expectWhole(nodes, homes) {
  await Promise.all(nodes.map((node) => node.stop()));
  for (const home of homes) expect(await pq('store', 'check', '--home', home, '--json')).toMatchObject({ ok: true });
}

test('homes of release 0.1.0-c keep their decisions, clients, cases and findings, and go on', PATIENCE, async () => {
  unpack('homes.tar.br');
  setClock(THEN_MS);
  const { nodes, urls } = await startNetwork();
  const as = (client) => (method, request) => new HttpNode(urls[0], tokens[client]).call(method, request, 30_000);
  const [shop, desk] = [as('shop'), as('desk')];
  const [alice, bob] = await Promise.all([
    connect(urls[0], { genesis, token: tokens.desk }),
    connect(urls[1], { genesis }),
  ]);

  // Decisions and rulings. A later proof of the same decision may have other bytes.
  const { proposals } = files.json('decisions.json');
  expect(await desk('List', { after: '0', pageSize: proposals.length, attempts: true })).toMatchObject({ proposals });
  for (const name of Object.keys(ANSWERS)) {
    const { proof: _, review: { evidence, ...review } = {}, ...answer } = saved(name);
    expect(await desk('Get', { id: answer.id, votes: true }), name).toMatchObject({
      ...answer,
      // The release credited the models with the approval that followed a ruling.
      ...(name === 'claim' && { votes: answer.votes.map(({ model: _, ...vote }) => vote) }),
      ...(review.state && { review }),
    });
    const ruling = evidence && { review: { answer: review.answer, ruling: review.ruling, verified: true } };
    for (const node of [alice, bob])
      expect(await node.get(answer.id), name).toMatchObject({ verified: review.state !== 'OPEN', ...ruling });
  }

  const [ruled, claim] = [saved('ruled-approved'), saved('claim')];
  expect(await alice.get(ruled.id)).toMatchObject({ act: 'NO', copyOf: claim.id, verified: true });
  expect(await alice.get(claim.id)).toMatchObject({ act: 'YES', review: { case: ruled.id, answer: 'APPROVE' } });

  // The id in these votes covers only the model's file.
  const reasons = await desk('Explain', { id: saved('approved').id });
  expect([reasons.vote, reasons.verdict, reasons.changed]).toEqual(['APPROVE', 'APPROVE', undefined]);

  // The sealed segment.
  const checkpoint = files.json('checkpoint.json');
  expect(await desk('Checkpoint', { range: checkpoint.range })).toMatchObject({ checkpoint });
  const suspicious = await connect(urls[0], { genesis, checkpoint, token: tokens.desk });
  expect(await suspicious.get(saved('covered').id)).toMatchObject({ verified: true, review: { verified: true } });

  // Clients, their roles, and the routes.
  await expect(as('former')('Status', {})).rejects.toMatchObject({ code: 'API_TOKEN' });
  await expect(shop('ListReviews', {})).rejects.toMatchObject({ code: 'CLIENT_DENIED' });
  await expect(as('monitor')('List', {})).rejects.toMatchObject({ code: 'CLIENT_DENIED' });

  // Keys stay taken, and a repeated call gets the earlier result.
  for (const name of ['approved', 'rejected', 'claim', 'ruled-rejected', 'open']) {
    const { id, record } = saved(name);
    expect(await shop('Propose', { record, wait: '30s' }), name).toMatchObject({ id });
  }
  const other = shop('Propose', { record: { ...saved('claim').record, data: { alice: -1, bob: -1 } } });
  await expect(other).rejects.toMatchObject({ code: 'KEY_TAKEN' });

  // Open cases. Only bob answers now, so each ruling needs the finding that alice has stored.
  const queue = files.json('cases.json');
  expect(await desk('ListReviews', {})).toMatchObject(queue);
  const found = queue.cases.filter(({ finding }) => finding !== undefined);
  expect(found.map(({ finding }) => finding.source)).toEqual(['PERSON', 'PERSON', 'VOTE', 'MODEL']);
  for (const { proposal, finding } of found) await bob.answerReview(proposal.id, finding.answer);
  for (const { proposal, finding } of found) {
    const review = { state: 'RULED', answer: finding.answer, verified: true };
    await expect.poll(() => alice.get(proposal.id), POLL).toMatchObject({ review });
  }
  const { findings } = await alice.getReview(found[0].proposal.id);
  expect(findings).toEqual([{ answer: found[0].finding.answer, by: 'desk', case: found[0].proposal.id }]);
  const claimed = { accepted: true, verified: true };
  await expect.poll(() => alice.get({ kind: 'loan', key: 'person' }), POLL).toMatchObject(claimed);
  expect(await alice.listReviews()).toMatchObject({ open: 1, unanswered: 1 });

  const record = { kind: 'loan', key: 'new', data: { alice: -1, bob: -1 } };
  await expect
    .poll(() => shop('Propose', { record, wait: '30s' }), POLL)
    .toMatchObject({ accepted: true, client: 'shop' });
  await expectWhole(nodes, ['alice', 'bob']);
});

test('the cases in homes of release 0.1.0-c are rejected after their deadline', PATIENCE, async () => {
  unpack('homes.tar.br');
  setClock(THEN_MS + 2 * 86_400_000);
  const { urls } = await startNetwork();
  await confirmClocks();
  const bob = await connect(urls[1], { genesis });
  for (const { proposal } of files.json('cases.json').cases) {
    const review = { state: 'RULED', answer: 'REJECT', verified: true };
    await expect.poll(() => bob.get(proposal.id), POLL).toMatchObject({ review });
  }
});

test('rulings of release 0.1.0-c keep their places in lists when their records are deleted', PATIENCE, async () => {
  unpack('homes.tar.br');
  setClock(THEN_MS + 40 * 86_400_000);
  const { urls } = await startNetwork();
  await confirmClocks();
  const bob = await connect(urls[1], { genesis });
  const { id, review } = saved('ruled-approved-keyless');
  await expect.poll(async () => (await bob.get(id, { votes: true })).record, POLL).toBeUndefined();
  const { cursor } = await bob.get(review.ruling);
  const rows = async () => (await Array.fromAsync(bob.list({ after: '0' }))).filter((row) => row.id === id);
  await expect.poll(rows, POLL).toMatchObject([{ cursor, act: 'YES', verified: true }]);
});

test('homes with reviews of format 2 keep their cases and findings, and hand them to new keys', PATIENCE, async () => {
  const upgraded = filesOf('reviews-2');
  unpack('homes.tar.br', upgraded);
  await handOver(join(folder, 'bob-new'), false);
  const { findings } = await withStore(join(folder, 'bob-new'), (store) => previousFindingsIn(store, undefined, 0));
  expect(findings.map(({ note }) => note)).toEqual(['Payslip checked', 'Forged payslip', 'First look', 'Second look']);

  setClock(THEN_MS);
  const { urls } = await startNetwork();
  const cases = upgraded.json('cases.json');
  for (const { proposal, ...findings } of cases) {
    const { proof: _, review: { evidence: __, ...review } = {}, ...answer } = proposal;
    const shown = await new HttpNode(urls[1]).call('GetReview', { id: proposal.id }, 30_000);
    expect(shown).toMatchObject({ ...findings, proposal: { ...answer, review } });
  }
  // Only alice answers now, so the ruling needs the finding that bob has stored.
  const alice = await connect(urls[0], { genesis, token: tokens.desk });
  await alice.answerReview(cases.at(-1).proposal.id, 'APPROVE');
  const yes = { act: 'YES', verified: true };
  await expect.poll(() => alice.get({ kind: 'loan', key: 'waiting' }), POLL).toMatchObject(yes);
});

test('a signer of release 0.1.0-c refuses a round that it has signed', PATIENCE, async () => {
  unpack('homes.tar.br');
  await startSigner();
  const publicKey = Buffer.from(genesis.validators.find(({ name }) => name === 'alice').publicKey, 'hex');
  const signer = remoteSigner(`unix:${join(folder, 'signer.sock')}`, undefined, publicKey);
  onTestFinished(signer.close);
  const { chainId } = await openVerifier(genesis);
  const sign = (round) =>
    signer.signHeader(headerOf(round, { epoch: 1, chainId: Buffer.from(chainId, 'hex') }).preimage);
  await expect(sign(1)).rejects.toMatchObject({ code: 'SIGNER_REFUSED' });
  expect(await sign(1000)).toHaveLength(3309);
});

test('a privacy budget that was spent in release 0.1.0-c stays spent', PATIENCE, async () => {
  unpack('learner.tar.br');
  vi.stubEnv('PQ_OPEN_API', 'true');
  setClock(THEN_MS);
  const [port, api] = await freePorts(2);
  const own = `127.0.0.1:${port}`;
  const node = start('start', '--home', 'carol', '--listen', own, '--advertise', own, '--api', `${api}`);
  await node.says(/"code":"(?:PRIVACY_PAUSED|LEARN)"/);
  expect(node.output).toContain('"code":"PRIVACY_PAUSED"');
  const states = await (await fetch(`http://127.0.0.1:${api}/v1/learned`)).json();
  const hash = 'deeafc59a71bbdc433bff4261117ada3d3d3b8856ba43b2048266028ecb75aee';
  expect(states[0]).toMatchObject({ model: 'learned', round: 200, hash });
  await expectWhole([node], ['carol']);
  expect(node.output).not.toContain('PRIVACY_BUDGET_UNKNOWN');
});

test('pq verify accepts the answers and the checkpoint of release 0.1.0-c', PATIENCE, async () => {
  const trust = ['--genesis', files.path('genesis.json'), '--epochs', files.path('epochs.bin'), '--json'];
  for (const name of Object.keys(ANSWERS)) {
    const checkpoint = name === 'covered' ? ['--checkpoint', files.path('checkpoint.json')] : [];
    const run = start('verify', files.path(`answers/${name}.json`), ...trust, ...checkpoint);
    // These answers have no proof of a last ruling or of a winner.
    const verified = !['open', 'ruled-approved', 'sealed'].includes(name);
    expect(await run.code(), name).toBe(verified ? 0 : 1);
    expect(JSON.parse(run.output), name).toMatchObject({ verified, ...provedBy(name) });
  }
});

test('pq reads the clients and the backup of release 0.1.0-c', PATIENCE, async () => {
  unpack('homes.tar.br');
  expect(await pq('clients', 'list', '--home', 'backup', '--json')).toMatchObject([
    { name: 'shop', roles: ['propose'] },
    { name: 'desk', roles: ['read', 'review'] },
    { name: 'monitor', roles: ['metrics'] },
  ]);
  const run = start('store', 'export', '--archive', '--home', 'backup', '--out', 'decisions.ndjson');
  expect(await run.code(), run.output).toBe(0);
  const exported = readFileSync(join(folder, 'decisions.ndjson'), 'utf8');
  expect(files.json('decisions.json').proposals.filter(({ id }) => !exported.includes(id))).toEqual([]);
});
