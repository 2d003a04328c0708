import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Command } from 'commander';
import { chromium } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { blockAt } from '../../examples/blocks/blocks.ts';
import { addReviewCommand } from '../../src/cli/commands/review.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { type Connection, connect } from '../../src/index.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { outsideFile } from '../support/outside-files.ts';
import { printed } from '../support/printed.ts';
import { findChromium } from '../verify/chromium.ts';

const LIMIT = 900_000;
const WAIT = { timeout: 120_000 };
const REAL_BLOCK = outsideFile('data/ethereum-block-16899757.json.gz');
const SCHEMA = { type: 'object', properties: { z: { type: 'number' }, note: { type: 'string' } } };
const RULES = [
  { when: 'has(z) && z == 1', verdict: 'reject' },
  { when: 'has(z) && z == 2', verdict: 'review' },
  { otherwise: 'approve' },
];
const folder = mkdtempSync(join(tmpdir(), 'pq-large-'));
let network: TestNetwork;
let client: Connection;
let api: HttpNode;
let keys = 0;

/** The field `z` comes after the long text. */
function recordOf(bytes, z = 0, kind = 'block') {
  const record = { kind, key: String(++keys), data: { note: '', z } };
  return { ...record, data: { note: 'x'.repeat(bytes - JSON.stringify(record).length), z } };
}

beforeAll(async () => {
  const schema = join(folder, 'schema.json');
  writeFileSync(schema, JSON.stringify(SCHEMA));
  network = await startTestNetwork({
    validators: 1,
    maxRecordBytes: LIMIT,
    openMs: 10_000,
    api: true,
    rules: { block: RULES },
    review: { block: {} },
    schemas: { block: schema, 'masked.block': schema },
    masks: { 'masked.block': { open: ['z'] } },
  });
  client = await connect(network.urls, { genesis: network.genesis });
  api = new HttpNode(network.urls[0]);
});
afterAll(async () => {
  await network?.stop();
  rmSync(folder, { recursive: true });
});

function spyOnCalls() {
  const spy = vi.spyOn(HttpNode.prototype, 'call');
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

test('rules and schemas read the end of the largest record', async () => {
  expect(await client.propose(recordOf(LIMIT), WAIT)).toMatchObject({ act: 'YES', verified: true });
  expect(await client.propose(recordOf(LIMIT, 1), WAIT)).toMatchObject({ decision: 'REJECTED', verified: true });
  await expect(client.propose(recordOf(LIMIT, 'text'))).rejects.toMatchObject({ code: 'RECORD_SCHEMA' });
});

test.each([LIMIT + 1, 10 * LIMIT])('a client learns the limit, and sends no record of %i bytes', async (bytes) => {
  const trusting = await connect(network.urls);
  expect((await trusting.status()).maxRecordBytes).toBe(LIMIT);
  const calls = spyOnCalls();
  for (const each of [trusting, client, network])
    await expect(each.propose(recordOf(bytes))).rejects.toMatchObject({
      code: 'RECORD_BIG',
      message: expect.stringContaining(`at most ${LIMIT}`),
    });
  // An amendment may have raised the limit.
  expect(calls.map(([method]) => method)).toEqual(['Status', 'Status']);
});

test('the node says how to get a higher limit', async () => {
  await expect(api.call('Propose', { record: recordOf(LIMIT + 1) }, WAIT.timeout)).rejects.toThrow(
    '--max-record-bytes',
  );
});

test('calls and pages end by bytes, and every record gets its label', async () => {
  const { cursor } = await client.propose(recordOf(100), WAIT);
  const calls = spyOnCalls();
  const outcomes = await Promise.all(Array.from({ length: 12 }, () => client.propose(recordOf(800_000), WAIT)));
  expect(Math.max(...calls.map(([, request]) => JSON.stringify(request).length))).toBeLessThan(2 ** 20);
  expect((await api.call('List', { after: cursor }, WAIT.timeout)).proposals).toHaveLength(11);
  expect(await Array.fromAsync(client.list({ after: cursor }))).toHaveLength(12);
  const labels = outcomes.map(({ id }) => ({ id, label: 'APPROVE' }));
  const { results } = await api.call('ReportMany', { labels }, WAIT.timeout);
  expect(results).toMatchObject(labels.map(({ id }) => ({ id, change: 'NEW' })));
});

test('large cases come in short pages, and a review approves one', async () => {
  const records = [recordOf(600_000, 2), recordOf(600_000, 2)];
  for (const record of records) await client.propose(record, WAIT);
  await expect.poll(async () => (await client.listReviews()).open, WAIT).toBe(2);
  const { cases, next } = await client.listReviews();
  expect(cases.map(({ key }) => key)).toEqual([records[0].key]);
  expect((await client.listReviews({ after: next })).cases.map(({ key }) => key)).toEqual([records[1].key]);
  const review = async (...words) => {
    const program = new Command();
    addReviewCommand(program);
    const run = () => program.parseAsync(['review', ...words, '--api', network.urls[0]], { from: 'user' });
    return (await printed(run)).stdout;
  };
  expect((await review('list')).match(/ due |More follow/g)).toEqual([' due ', ' due ']);
  expect((await review('list', '--limit', '1')).match(/ due |More follow/g)).toEqual([' due ', 'More follow']);
  expect(await review('show', cases[0].id)).toMatch(/^data .{400,500}--json prints the whole/m);
  expect(JSON.parse(await review('show', cases[0].id, '--json')).record).toEqual(records[0]);
  await client.answerReview(cases[0].id, 'APPROVE');
  await expect.poll(() => client.get(records[0]), WAIT).toMatchObject({ act: 'YES', verified: true });
});

test('a masked record must fit the limit with its box', async () => {
  const record = recordOf(670_000, 0, 'masked.block');
  const { id } = await client.propose(record, WAIT);
  expect(await client.get(id, { votes: true })).toMatchObject({ act: 'YES', verified: true, plain: { record } });
  const { results } = await api.call('Mask', { records: [recordOf(680_000, 0, 'masked.block')] }, WAIT.timeout);
  expect(results).toMatchObject([{ code: 'RECORD_BIG' }]);
});

test('a stream carries a record whose every character is escaped', async () => {
  const { cursor } = await client.propose(recordOf(100), WAIT);
  const { id } = await client.propose({ kind: 'block', data: { note: '\x7f'.repeat(800_000) } }, WAIT);
  const stream = client.follow({ after: cursor, kind: 'block' });
  expect((await stream.next()).value).toMatchObject({ id, verified: true });
  await stream.return();
});

test.for(['generated', 'real'])('the page verifies a %s block, and folds its transactions', async (which, { skip }) => {
  skip(findChromium() === undefined, 'no Chromium is installed');
  skip(which === 'real' && REAL_BLOCK === undefined, 'the block is not among the outside files');
  const data = which === 'real' ? JSON.parse(gunzipSync(readFileSync(REAL_BLOCK))) : blockAt(1);
  const { id } = await client.propose({ kind: 'block', key: data.number, data }, WAIT);
  const browser = await chromium.launch({ executablePath: findChromium() });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`${network.urls[0]}/#/decisions/${id}`);
  await expect.poll(() => page.innerText('body'), WAIT).toContain('Verified by your browser');
  const { hash } = data.transactions.at(-1);
  expect(await page.innerText('body')).not.toContain(hash);
  await page.click('[data-section="record"] summary');
  expect(await page.innerText('body')).toContain(hash);
});
