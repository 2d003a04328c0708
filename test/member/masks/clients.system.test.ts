import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'csv-parse/sync';
import { chromium } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { runPropose } from '../../../src/cli/commands/propose.ts';
import { showCase } from '../../../src/cli/ui/cases.ts';
import { Terminal } from '../../../src/cli/ui/terminal.ts';
import { connectQzmq, encodeRecord } from '../../../src/client.ts';
import { connect, type Outcome } from '../../../src/connect.ts';
import { SOON } from '../../api/calls.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { CARD_MASK, CARD_SCHEMA, KIND, payment, startMaskedNetwork } from '../../support/masked-network.ts';
import { verifyWithGenesis } from '../../support/verify-file.ts';
import { findChromium } from '../../verify/chromium.ts';

const YES = { act: 'YES', verified: true };
const realFetch = fetch;
let network: Awaited<ReturnType<typeof startMaskedNetwork>>;
let own: Outcome;

beforeAll(async () => {
  const rules = [{ when: 'amount > 1000', verdict: 'review' }, { otherwise: 'approve' }];
  network = await startMaskedNetwork({
    validators: 2,
    mask: { ...CARD_MASK, key: 'shared' },
    settings: (_, write) => ({
      schemas: { [KIND]: write('card.json', CARD_SCHEMA), card: write('card.json', CARD_SCHEMA) },
      rules: { [KIND]: rules, card: rules },
      review: { [KIND]: {} },
    }),
  });
  own = await (await connected()).propose(payment('secret-1'));
  await network.nodes[1].get(own.id, SOON);
});
afterAll(() => network?.stop());

function connected(urls = network.urls) {
  return connect(urls, { genesis: network.genesis, failover: true });
}

/** Lists the requests to each node. Those to the first node pass `relay`. */
function watch(relay = (_method, send) => send()) {
  const seen = { first: [], second: [] };
  vi.stubGlobal('fetch', async (url, init) => {
    const method = url.split('/').at(-1);
    const isFirst = url.startsWith(network.urls[0]);
    seen[isFirst ? 'first' : 'second'].push(`${method} ${init.body}`);
    return isFirst ? relay(method, () => realFetch(url, init)) : realFetch(url, init);
  });
  onTestFinished(() => vi.unstubAllGlobals());
  return seen;
}

const down = () => Promise.reject(new TypeError('fetch failed'));

function tableOf(records) {
  const folder = temporaryDirectory();
  const file = network.write('payments.jsonl', records.map((record) => JSON.stringify(record)).join('\n'));
  const out = join(folder, 'out.csv');
  const options = { api: network.urls, genesis: network.write('genesis.json', network.genesis), out, proofs: folder };
  const around = { terminal: new Terminal({ write: () => {} }, {}), signal: new AbortController().signal };
  const run = async (wait = 60) => {
    await runPropose(file, { ...options, wait, failover: true }, around);
    return parse(readFileSync(out), { columns: true });
  };
  return { folder, run };
}

test('records share a call of Mask, which is repeated after a lost answer, and a bad record fails alone', async () => {
  let lost = 0;
  const seen = watch((method, send) => (method === 'Mask' && lost++ === 0 ? down() : send()));
  const connection = await connected();
  const records = [payment('a'), payment(), payment('b', { terminal: [] }), { ...payment('c'), note: 1 }];
  const ends = await Promise.all(records.map((record) => connection.propose(record).catch(({ code }) => code)));
  expect(ends).toMatchObject([{ ...YES, plainKey: 'a' }, YES, expect.stringMatching(/^RECORD_/), 'RECORD_FIELD']);
  expect(seen.first.filter((call) => call.startsWith('Mask'))).toHaveLength(2);
  expect(seen.first.filter((call) => call.startsWith('Get'))).toEqual([]);
  expect(seen.second).toEqual([]);
});

test.each([true, false])('the owner finds its record by id and by either key; with proofs: %s', async (hasProofs) => {
  const connection = await (hasProofs ? connected() : connect(network.urls));
  const found = { id: own.id, key: own.key, plainKey: 'secret-1', ...(hasProofs && YES) };
  expect(await connection.propose(payment('secret-1'))).toMatchObject(found);
  expect(await connection.get(own.id)).toMatchObject(found);
  expect(await connection.get(own.id)).not.toHaveProperty('plain');
  for (const key of ['secret-1', own.key]) {
    expect(await connection.get({ kind: KIND, key })).toMatchObject(found);
    expect(await Array.fromAsync(connection.list({ key }))).toMatchObject([found]);
    const stream = connection.follow({ kind: KIND, key, after: '0', votes: true });
    expect((await stream.next()).value.plain.record).toEqual(payment('secret-1'));
    await stream.return();
  }
});

test("a shared key finds another member's record, but nothing proves that", async () => {
  const outcome = await (await connected(network.urls.toReversed())).get({ kind: KIND, key: 'secret-1' });
  expect(outcome).toMatchObject({ id: own.id, verified: false, unchecked: expect.arrayContaining(['plainKey']) });
});

test('a node cannot pass off another record as the masked one, or as that of a plain key', async () => {
  const lies = {
    Mask: await network.call(0, 'Mask', { records: [payment('d', { name: 'Eve' })] }),
    Get: await network.call(0, 'Get', { id: own.id, votes: true, proof: true }),
  };
  watch((method, send) => (method in lies ? Response.json(lies[method]) : send()));
  const connection = await connected();
  await expect(connection.propose(payment('d'))).rejects.toMatchObject({ code: 'MASK_ANSWER' });
  await expect(connection.get({ kind: KIND, key: 'd' })).rejects.toMatchObject({ code: 'PROOF_ID' });
  lies.Get.plainKey = 'd';
  await expect(connection.get({ kind: KIND, key: 'd' })).rejects.toMatchObject({ code: 'PROOF_MISMATCH' });
});

test('with the first URL down, the second gets no plain value or key of a masked kind', async () => {
  const seen = watch(down);
  const connection = await connected();
  const signal = AbortSignal.timeout(1000);
  const name = { kind: KIND, key: 'secret-1' };
  const onWarning = vi.fn();
  await Promise.all([
    expect(connection.propose(payment('secret-2'), { signal })).rejects.toThrow(),
    expect(connection.submit(payment('secret-3', { _mask: '' }), { signal })).rejects.toThrow(),
    expect(connection.get(name, { signal })).rejects.toThrow(),
    expect(connection.list({ ...name, signal }).next()).rejects.toThrow(),
    connection.follow({ ...name, signal }).next(),
    connection.follow({ key: name.key, after: '0', signal }).next(),
    connection.list({ key: name.key, onWarning }).next(),
    expect(connection.propose(payment('secret-5', {}, 'maskd.card'), { signal })).rejects.toThrow(),
    expect(tableOf([payment('secret-6', {}, 'maskd.card')]).run(1)).resolves.toMatchObject([{ decision: 'NOT_SENT' }]),
    expect(tableOf([payment('secret-4')]).run(1)).resolves.toMatchObject([{ decision: 'NOT_SENT' }]),
  ]);
  expect(seen.second.join()).not.toMatch(/secret|Zoë|C-4711|T-42/);
  expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('may miss masked records'));

  const { id } = await connection.propose(payment('open-1', {}, 'card'));
  expect(seen.second.join()).toContain('Zoë');
  expect(await Array.fromAsync(connection.list({ key: 'open-1' }))).toMatchObject([{ id }]);
});

test("the plain key of another member does not pass for the caller's own", async () => {
  const { id } = await network.nodes[1].propose(payment('of-bob'));
  watch(down);
  const connection = await connected();
  const outcomes = [await connection.get(id, { votes: true }), (await connection.list({ votes: true }).next()).value];
  expect(outcomes).toMatchObject([{ id }, { id }]);
  expect(JSON.stringify(outcomes)).not.toContain('of-bob');
});

test('pq propose writes plain keys and proofs of plain records, and keeps its ids while Mask fails', async () => {
  const { run, folder } = tableOf([payment('row-1'), payment('row-2')]);
  const rows = await run();
  expect(rows[0]).toMatchObject({ key: 'row-1', act: 'YES', verified: 'true' });
  const file = JSON.parse(readFileSync(join(folder, `${rows[0].id}.json`), 'utf8'));
  const verify = (changes) => verifyWithGenesis(Buffer.from(JSON.stringify({ ...file, ...changes })), network.genesis);
  expect(await verify({})).toMatchObject({ ...YES, plain: payment('row-1') });
  expect(await verify({ plain: undefined })).toMatchObject({ verified: false, unproved: ['plainKey'] });
  expect(await verify({ plain: undefined, plainKey: undefined })).toMatchObject(YES);
  for (const record of [payment('row-1', { name: 'Eve' }), { ...payment('row-1'), Key: 'other' }, 7])
    expect(await verify({ plain: { ...file.plain, record } })).toMatchObject({ code: 'PROOF_MISMATCH' });
  expect(await verify({ plainKey: undefined, plain_key: 'other' })).toMatchObject({ code: 'PROOF_MISMATCH' });

  watch((method, send) => (method === 'Mask' ? down() : send()));
  expect(await run(0.1)).toMatchObject(rows.map(({ id }) => ({ id, decision: 'PENDING' })));
  const seen = watch();
  expect(await run()).toEqual(rows);
  expect(seen.first.join()).not.toContain('ProposeMany');
});

test('over QZMQ, a node takes the result of Mask and refuses the plain record', async () => {
  const client = await connectQzmq(network.nodes[0].address, network.genesis);
  onTestFinished(() => client.close());
  const { results } = await network.call(0, 'Mask', { records: [payment('q')] });
  const [plain, masked] = client.submit([encodeRecord(payment('q')), encodeRecord(results[0].record)]);
  await expect(plain.certified).rejects.toMatchObject({ code: 'RECORD_UNMASKED' });
  expect((await masked.certified).decision.decision).toBe('APPROVED');
});

test("only the owner's reviewers read a case in plain, and its ruling is proved for the plain record", async () => {
  const record = payment('doubt', { amount: 5000 });
  const connection = await connected();
  const { id } = await connection.propose(record);
  const texts = ['', ''];
  for (const [i, url] of network.urls.entries()) {
    const member = await connected(url);
    const shown = await vi.waitFor(() => member.getReview(id), SOON);
    showCase(new Terminal({ write: (part) => (texts[i] += part) }, {}), shown);
    await member.answerReview(id, 'APPROVE');
  }
  expect(texts[0]).toMatch(/"doubt".*Zoë/s);
  expect(texts[1]).toContain('and hidden fields');
  await expect.poll(() => connection.propose(record), SOON).toMatchObject({ ...YES, plainKey: 'doubt' });
});

test('the page shows plain values at the owner, and marks them as hidden at another member', async ({ skip }) => {
  const executablePath = findChromium() ?? skip('No Chromium was found: set CHROMIUM to its path.');
  const browser = await chromium.launch({ executablePath, args: process.getuid?.() === 0 ? ['--no-sandbox'] : [] });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const textAt = async (index) => {
    await page.goto(`${network.urls[index]}/#/decisions/${own.id}`);
    await page.getByText('Verified by your browser').first().waitFor();
    await page.getByText('Download proof').waitFor();
    const folder = process.env.PQ_SCREENSHOTS;
    if (folder) await page.screenshot({ path: join(folder, `masked-${index}.png`), fullPage: true });
    return page.innerText('#route');
  };
  expect(await textAt(0)).toMatch(/secret-1.*"Zoë Müller"\s+hidden.*The file has the hidden values/s);
  const other = await textAt(1);
  expect(other).toMatch(/other fields\s+hidden/);
  expect(other).not.toMatch(/secret-1|Zoë|C-4711|_mask/);
  const listAt = async (index) => {
    await page.goto(`${network.urls[index]}/#/decisions`);
    return page.innerText(`.rows tr:has(a[href$="${own.id}"])`);
  };
  expect(await listAt(0)).toContain('Zoë');
  expect(await listAt(1)).not.toMatch(/secret-1|Zoë|C-4711|_mask/);
});

test('a member that masks keys in another mode gets no second approval for a key', async () => {
  // These notes lift the member's own guard, so only the others can stop it.
  const notes = { format: 1, plainKinds: [], masks: { [KIND]: {} } };
  writeFileSync(join(network.homes[1], 'masks.json'), JSON.stringify(notes));
  await network.restart(1, { masks: { [KIND]: { ...network.masksOf(1)[KIND], key: 'own' } }, review: undefined });
  await network.nodes[1].ready(SOON);
  const { id, decision } = await network.nodes[1].propose(payment('secret-1'));
  expect(decision).toBe('EXPIRED');
  expect(JSON.stringify(network.logs[0])).toContain('compare key and sharedSecret');
  const reasons = async () => JSON.stringify(await network.call(0, 'Explain', { id }));
  await expect.poll(reasons, SOON).toContain('compare key and sharedSecret');
});
