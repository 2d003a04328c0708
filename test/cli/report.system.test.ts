import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { contradictionsIn } from '../../src/bulk/report/contradictions.ts';
import { reportFile } from '../../src/cli/report/run.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { PqError } from '../../src/common/errors.ts';
import { Agent, startNode } from '../../src/index.ts';
import { copyLabels } from '../../src/member/labels/carried-labels.ts';
import { temporaryDirectory } from '../node/temporary.ts';

/** A network of one validator, whose module rejects large orders. */
async function started(home = join(temporaryDirectory(), 'home'), options = {}) {
  const agent = new Agent();
  agent.addModule('limit', ({ data }) => ({ verdict: Number(data.amount) > 100 ? 'reject' : 'approve', weight: 1 }));
  const node = await startNode({ agent, home, api: 0, log: () => {}, ...options });
  onTestFinished(() => node.stop());
  const call = (method: string, request: object) => new HttpNode(node.api!, undefined).call(method, request, 30_000);
  const labelled = async () => Number((await call('Status', { votes: true })).votes[0].labelled ?? 0);
  const propose = (key: string, data: object = { amount: 1 }) => node.propose({ kind: 'order', key, data });
  return { home, node, api: node.api!, call, labelled, propose };
}

async function run(api: string, text: string, options = {}, signal = new AbortController().signal) {
  const file = join(temporaryDirectory(), 'labels.csv');
  writeFileSync(file, text);
  let [said, printed] = ['', ''];
  const terminal = new Terminal({ write: (part) => (said += part) }, {});
  const all = { api: [api], kind: 'order', json: true, wait: 30, ...options };
  const code = await reportFile(file, all, { terminal, print: (part) => (printed += part), signal });
  return { code, said, printed, ...(all.json && JSON.parse(printed)) };
}

test('keys keep their zeros, unknown keys are listed, and a corrected label replaces the former one', async () => {
  const { api, propose, labelled } = await started();
  await Promise.all([propose('007'), propose('7'), propose('8', { amount: 500 }), propose('9')]);
  const text = 'order;fraud\n007;yes\n7;no\n8;fraud\n9;\n=10;1\n007;1\n';
  const first = await run(api, text, { key: 'order', json: false });
  expect([first.code, first.printed]).toEqual([1, "key,line,problem\n'=10,6,PROPOSAL_UNKNOWN\n"]);
  expect(await run(api, text, { key: 'order' })).toMatchObject({ new: 0, same: 4, unlabelled: 1, notFound: 1 });
  expect(await run(api, 'key\n7\n007\n', { all: 'reject' })).toMatchObject({ code: 0, corrected: 1, same: 1 });
  expect(await run(api, 'key\n7\n', { all: 'reject', kind: 'loan' })).toMatchObject({ code: 1, notFound: 1 });
  await expect(run(api, 'key,label\n9,0\n', { all: 'reject' })).rejects.toMatchObject({ code: 'RECORD_ROWS' });
  expect(await labelled()).toBe(3);
});

test('12 000 labels count once after an interruption, a restart, and in a home that has only their copy', async () => {
  const first = await started();
  const keys = Array.from({ length: 12_000 }, (_, i) => `order-${i}`);
  for (let from = 0; from < keys.length; from += 1000) {
    const records = keys.slice(from, from + 1000).map((key) => ({ kind: 'order', key, data: { amount: 1 } }));
    await first.call('ProposeMany', { records, wait: '30s' });
  }
  const text = `key,label\n${keys.map((key, i) => `${key},${i % 2}\n`).join('')}`;
  const abort = new AbortController();
  const interrupted = run(first.api, text, {}, abort.signal);
  await expect.poll(first.labelled, { timeout: 30_000, interval: 1 }).toBeGreaterThan(0);
  abort.abort(new PqError('INTERRUPTED', 'Stopped.'));
  expect(await interrupted).toMatchObject({ code: 1, said: expect.stringContaining('same command again') });
  expect(await run(first.api, text)).toMatchObject({ code: 0, corrected: 0, unanswered: 0 });
  await first.node.stop();
  const second = await started(first.home);
  expect(await run(second.api, text)).toMatchObject({ code: 0, same: 12_000 });
  expect(await second.labelled()).toBe(12_000);
  const other = await started();
  await other.node.stop();
  copyLabels(first.home, other.home);
  expect(await (await started(other.home)).labelled()).toBe(12_000);
});

test('a record counts once under all its ids, and another record under its key counts too', async () => {
  const { api, node, propose, labelled } = await started();
  const record = { kind: 'order', key: 'a', data: { amount: 500 } };
  const ids = [await node.propose(record), await node.propose(record, { reconsider: true, salt: new Uint8Array(16) })];
  const approved = await propose('a');
  expect(new Set([...ids, approved].map(({ id }) => id)).size).toBe(3);
  const text = `id,label\n${ids[0].id},1\n${ids[1].id},1\n${approved.id},0\n`;
  expect(await run(api, text, { id: 'id' })).toMatchObject({ code: 0, new: 2, same: 1 });
  expect(await run(api, text, { id: 'id' })).toMatchObject({ same: 3 });
  expect(await run(api, 'key,label\na,0\n')).toMatchObject({ same: 1 });
  expect(await labelled()).toBe(2);
});

test('a label is published once, and again only after its correction', async () => {
  const first = await started();
  const { id } = await first.propose('a', { amount: 1, origin: 'shop.example' });
  await first.propose('b');
  const text = 'key,label\na,1\nb,1\n';
  expect(await run(first.api, text, { publish: true })).toMatchObject({ code: 0, new: 2, published: 2, learned: 1 });
  const { published } = await first.node.report(id, 'reject', { publish: true });
  await first.node.stop();
  const { api, node } = await started(first.home);
  await run(api, text, { publish: true });
  expect(await node.report(id, 'reject', { publish: true })).toEqual({ models: ['origins'], published });
  expect(await run(api, 'key,label\na,0\n')).toMatchObject({ corrected: 1, publishedWrong: 1 });
  expect(await run(api, 'key,label\na,0\n', { publish: true })).toMatchObject({ published: 1, publishedWrong: 0 });
  expect((await node.report(id, 'approve', { publish: true })).published).not.toEqual(published);
});

test("a second run leaves a model's track record alone, and the kind is that of the model", async () => {
  const agent = new Agent();
  const reader = { fields: [], missing: () => [] };
  const score = async (items) => Float64Array.from(items, () => 0.1);
  agent.addModel({ name: 'constant', kind: 'order', sha256: '00'.repeat(32), reader, score });
  const { api, propose } = await started(undefined, { agent });
  await Promise.all(['a', 'b', 'c'].map((key) => propose(key)));
  for (const label of [1, 1, 0]) await run(api, `key,label\na,${label}\nb,0\n`, { kind: undefined });
  await run(api, 'key,label\nc,0\n');
  await expect.poll(() => agent.stats().models[0]).toMatchObject({ labels: 3, brier: expect.closeTo(0.01) });
});

test.each([
  ['an unknown label', 'key,label\na,1\nb,maybe\n', 'RECORD_ROWS'],
  ['a key with both labels', 'key,label\na,1\nb,0\na,0\n', 'RECORD_ROWS'],
  ['a label without a key', 'key,label\na,1\n,0\n', 'RECORD_ROWS'],
  ['only empty labels', 'key,label\na,\n', 'RECORD_LABEL'],
  ['no column of labels', 'key,amount\na,1\n', 'RECORD_LABEL'],
  ['no column of keys', 'order,label\na,1\n', 'USAGE_KEY'],
  ['1 for a good record', 'key,is_legit\na,1\n', 'USAGE_LABEL', { label: 'is_legit' }],
])('a table with %s is refused before a node is called', async (_, text, code, options = {}) => {
  await expect(run('http://127.0.0.1:1', text, options)).rejects.toMatchObject({ code });
});

test('contradictions are found in a table that needs several passes', async () => {
  const rows = Array.from({ length: 2000 }, (_, line) => ({
    line,
    name: `k${line}`,
    kind: '',
    reject: line % 2 === 0,
  }));
  rows.push({ ...rows[10], line: 2000, reject: false }, { ...rows[11], line: 2001, reject: true }, rows[12], rows[13]);
  const all = async function* () {
    yield* rows;
  };
  const found = await Array.fromAsync(contradictionsIn(all, { reject: 1002, approve: 1002 }, 128));
  expect(found.map(({ name }) => name).sort()).toEqual(['k10', 'k11']);
});

/** A node that gives these answers in turn, and then repeats the last one. */
async function answering(...answers: readonly object[]): Promise<string> {
  const left = [...answers];
  const server = createServer((request, response) => {
    const answer = left.length > 1 ? left.shift() : left[0];
    request.resume();
    response.writeHead('message' in answer ? 503 : 200).end(JSON.stringify(answer));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

test('a node that catches up is asked again, and its keys never count as not found', async () => {
  const [starting, text] = [{ ownKeys: true, results: [{ code: 'NODE_STARTING' }] }, 'key,label\na,1\n'];
  const late = await answering({ ownKeys: true }, { message: 'NODE_STARTING: Later.' }, starting, {
    results: [{ change: 'NEW' }],
  });
  expect(await run(late, text)).toMatchObject({ code: 0, new: 1 });
  expect(await run(await answering(starting), text, { wait: 0 })).toMatchObject({ code: 1, notFound: 0, notTaken: 1 });
});
