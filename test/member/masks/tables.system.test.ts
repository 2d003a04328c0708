import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { rowsOf, runPq, SOON } from '../../cli/members.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { CARD_MASK, CARD_SCHEMA, KIND, payment, startMaskedNetwork } from '../../support/masked-network.ts';

const HIDDEN = /Mallory|C-4711|T-4242|REF-1/;
const modelOf = (field) => ({ kind: KIND, input: [field], weights: [0.01], bias: -5 });
const SCHEMA = {
  ...CARD_SCHEMA,
  properties: { ...CARD_SCHEMA.properties, time: { type: 'string', format: 'date-time' }, income: { type: 'number' } },
};
/** The name tells bad payments from good ones, and the amount tells most. */
const LESSONS = Array.from({ length: 700 }, (_, i) => {
  const isBad = i % 10 === 0;
  const amount = (isBad ? 500 : 0) + i;
  return {
    amount,
    customer: 'C-4711',
    terminal: isBad ? 'T-4242' : 'T-1',
    name: isBad ? 'Mallory' : 'Ann',
    income: i,
    label: Number(isBad),
  };
});

function filesIn(folder) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map(({ parentPath, name }) => join(parentPath, name));
}

/** The log of imports is compressed. */
function textOf(file) {
  const bytes = readFileSync(file);
  return (bytes.toString('hex', 0, 3) === '1f8b08' ? gunzipSync(bytes) : bytes).toString('latin1');
}

function folderWith(files) {
  const folder = temporaryDirectory();
  const settings = { schemas: { [KIND]: 'schema.json' }, masks: { [KIND]: { ...CARD_MASK, secret: 'absent.secret' } } };
  const rules = {
    [KIND]: [
      { when: 'name == "Mallory"', verdict: 'veto' },
      { when: 'terminal in blocked', verdict: 'reject' },
      { otherwise: 'approve' },
    ],
  };
  const usual = {
    'schema.json': SCHEMA,
    'rows.json': LESSONS,
    'masks.yaml': settings,
    'rules.yaml': { ...settings, rules, lists: { blocked: ['t4242'] } },
  };
  for (const [name, content] of Object.entries({ ...usual, ...files }))
    writeFileSync(join(folder, name), JSON.stringify(content));
  return folder;
}

test('a validator imports plain and masked history, learns, and stores no hidden value', async () => {
  const seen = { by: 'terminal', over: '1d', value: 'count' };
  const windowsOf = (windows) => ({ kind: KIND, time: 'time', late: 'any', windows });
  const network = await startMaskedNetwork({
    validators: 1,
    schema: SCHEMA,
    mask: { ...CARD_MASK, open: ['time', 'amount'] },
    settings: (_, write) => ({ windows: [write('windows.json', windowsOf({ seen }))] }),
  });
  onTestFinished(() => network.stop());
  const { write, call, homes } = network;
  const folder = dirname(homes[0]);
  const pq = (words) => runPq(folder, words);
  const api = `--api ${network.urls[0]}`;
  const time = new Date(Date.now() - 60_000).toISOString();
  write('own.csv', `ref,time,amount,customer,terminal,name\nREF-1,${time},5,C-4711,T-4242,Mallory\n`);
  write('other.csv', `ref,time,customer,terminal,name,fraud\nREF-1,${time},C-4711,t 4242,Mallory,yes\n`);
  write('bad.csv', `ref,terminal\nREF-1,T-4242\n,T-4242\n`);
  mkdirSync(join(folder, 'other'));
  write('other/config.yaml', { schemas: { [KIND]: 'card.schema.json' }, masks: network.masksOf(1) });

  const table = await pq('mask table other.csv --home other --key ref --label fraud');
  const own = expect.stringMatching(/^own-/);
  expect(rowsOf(table.stdout), table.stderr).toEqual([
    { ref: own, time, customer: own, terminal: expect.stringMatching(/^all-/), fraud: '1' },
  ]);
  expect(await pq('mask table bad.csv --home other --key ref')).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('RECORD_ROWS'),
  });
  write('masked.csv', table.stdout);
  write('masked.json', (await pq('mask schema --home other')).stdout);
  for (const source of ['own.csv', 'masked.csv --schema masked.json']) {
    const { code, stderr } = await pq(`windows import ${source} --key ref ${api}`);
    expect(code, stderr).toBe(0);
  }
  expect((await pq(`windows show terminal=T-4242 ${api}`)).stdout).toMatch(/seen +2/);
  const foreign = { record: payment('k', { time, terminal: `all-00000000-${'a'.repeat(22)}` }), time };
  expect(JSON.stringify(await call(0, 'ImportWindows', { kind: KIND, rows: [foreign] }))).toContain('RECORD_VALUE');
  const { id } = await network.nodes[0].propose(payment('REF-12', { time, terminal: 'T-4242', name: 'Mallory' }));
  const reasons = await pq(`explain ${id} ${api}`);
  expect(reasons.stdout).toMatch(/seen +3/);
  expect(reasons.stdout).not.toMatch(HIDDEN);

  const forests = { [KIND]: { ignore: ['income'] } };
  const people = { ...seen, value: 'distinct(customer)' };
  await network.restart(0, { forests, windows: [write('more.json', windowsOf({ seen, people }))] });
  const shown = async () => (await call(0, 'ShowWindows', { kind: KIND, data: { terminal: 'T4242' } })).windows;
  await expect.poll(shown, SOON).toContainEqual({ name: 'people', value: 2 });
  const teach = ({ label, ...data }) =>
    network.nodes[0].addTrainingData({ input: { kind: KIND, data }, label: label ? 'reject' : 'approve' });
  expect(LESSONS.every(teach)).toBe(true);
  await expect.poll(async () => (await call(0, 'Status', { votes: true })).forests[0].sha256, SOON).toBeTruthy();
  expect(network.logs[0].map(({ code }) => code)).not.toContain('FOREST_UNKNOWN_FIELD');

  await network.restart(0, { forests, masks: {} });
  expect(teach(LESSONS[0])).toBe(false);
  const rows = [{ record: payment('REF-13', { time }), time }];
  expect(JSON.stringify(await call(0, 'ImportWindows', { kind: KIND, rows }))).toContain('RECORD_UNMASKED');
  const models = [write('income.json', modelOf('income'))];
  for (const changes of [{ shadowModels: models }, { review: { [KIND]: { models } } }])
    await expect(network.restart(0, changes)).rejects.toMatchObject({ code: 'MASK_READ' });
  const having = (pattern) => filesIn(homes[0]).filter((file) => pattern.test(textOf(file)));
  expect(having(HIDDEN)).toEqual([]);
  expect(having(new RegExp(rowsOf(table.stdout)[0].customer))).not.toEqual([]);
  expect(having(/input\W+amount\W+trees/)).not.toEqual([]);
});

test('a rehearsal needs no secrets, counts vetoes on plain values, and refuses a model of hidden ones', async () => {
  const folder = folderWith({ 'income.json': modelOf('income'), 'amount.json': modelOf('amount') });
  const rehearse = (words) => runPq(folder, `rehearse rows.json ${words}`);
  const { rules } = JSON.parse((await rehearse('--rules rules.yaml --json')).stdout);
  expect(rules.map(({ fired }) => fired)).toEqual([70, 70, 630]);
  expect((await rehearse('--rules masks.yaml --member income.json')).stderr).toContain('MASK_READ');
  expect(await rehearse('--rules masks.yaml --member amount.json')).toMatchObject({ code: 0 });
});

test('pq learn names no hidden value, and warns if it gets no mask', async () => {
  const folder = folderWith({});
  const learn = (words) => runPq(folder, `learn rows.json --members 1 --rounds 2 --out learned.json ${words}`);
  const learned = () => readFileSync(join(folder, 'learned.json'), 'utf8');
  expect((await learn(`--kind ${KIND}`)).stdout).toContain('--rules');
  expect(learned()).not.toMatch(HIDDEN);
  expect(await learn('--rules masks.yaml')).toMatchObject({ code: 0 });
  expect(learned()).not.toMatch(/Mallory|T-4242|income/);
});

test('the validators of startTestNetwork have one shared secret, and an own one each', async () => {
  const schemas = { [KIND]: join(folderWith({}), 'schema.json') };
  const network = await startTestNetwork({
    consensus: 3,
    validators: 2,
    api: true,
    log: () => {},
    schemas,
    masks: { [KIND]: CARD_MASK },
  });
  onTestFinished(() => network.stop());
  const maskedAt = async (url) =>
    (await new HttpNode(url).call('Mask', { records: [payment('k')] }, 0)).results[0].record.data;
  const [first, second] = await Promise.all(network.urls.map(maskedAt));
  expect(first.terminal).toBe(second.terminal);
  expect(first.customer).not.toBe(second.customer);
  await network.restart(0);
  expect(await maskedAt(network.urls[0])).toEqual(first);
});

test('pq testnet masks with secrets of its own', async () => {
  const folder = folderWith({});
  onTestFinished(() => runPq(folder, 'testnet stop'));
  const { stdout, stderr } = await runPq(folder, 'testnet start --validators 1 --rules rules.yaml');
  expect(stderr).toBe('');
  const [, port] = /http:\/\/localhost:(\d+)/.exec(stdout);
  const node = new HttpNode(`http://127.0.0.1:${port}`);
  const decide = async (record) => (await node.call('Propose', { record, wait: '30s' }, 30_000)).decision;
  expect(await decide(payment('j'))).toBe('APPROVED');
  expect(await decide(payment('k', { terminal: 'T-4242' }))).toBe('REJECTED');
});

test('commands quote no cell of a masked kind, and guess no other kind for its rows', async () => {
  const windows = {
    kind: KIND,
    time: 'time',
    late: 'any',
    windows: { n: { by: 'terminal', over: '1d', value: 'count' } },
  };
  const network = await startMaskedNetwork({
    validators: 1,
    schema: SCHEMA,
    mask: { ...CARD_MASK, open: ['amount', 'time'] },
    settings: (_, write) => ({
      schemas: { [KIND]: write('card.json', SCHEMA), loan: write('loan.json', SCHEMA) },
      windows: [write('windows.json', windows)],
      models: [write('model.json', { ...modelOf('amount'), kind: 'loan' })],
    }),
  });
  onTestFinished(() => network.stop());
  const head = 'ref,time,amount,customer,terminal,income\n';
  const row = (amount, income) => `REF-1,2024-03-31T08:20:00Z,${amount},C-4711,T-4242,${income}\n`;
  const timed = payment('', { time: '2024-03-31T08:20:00Z' }).data;
  const key = `--key ref --kind ${KIND}`;
  for (const [words, table, said] of [
    [`propose rows.csv ${key}`, head + row(5, 'Mallory'), 'income is "…"'],
    [`propose rows.csv ${key}`, head + row(5, 1) + row(6, 1), 'is in line 2 too'],
    [`propose rows.csv ${key}`, row(5, 1) + row(6, 1), 'RECORD_HEADER'],
    [`propose rows.jsonl --no-key --kind ${KIND}`, `${JSON.stringify(timed)}\n{"name": Mallory}\n`, 'RECORD_JSON'],
    [`report rows.csv ${key} --label customer`, head + row(5, 1), 'no known label'],
    ['report rows.csv --key ref --all reject', row(5, 1) + row(6, 1), 'RECORD_HEADER'],
    ['windows import rows.csv --key ref', head + row('Mallory', 1), 'amount must be a number'],
    ['windows show customer=C-4711', '', 'USAGE_WINDOWS'],
  ]) {
    const folder = dirname(network.write(words.includes('jsonl') ? 'rows.jsonl' : 'rows.csv', table));
    const { code, stderr } = await runPq(folder, `${words} --api ${network.urls[0]}`);
    expect(stderr, words).toContain(said);
    expect(stderr, words).not.toMatch(HIDDEN);
    expect(code, words).not.toBe(0);
  }
  const { results } = await network.call(0, 'ProposeMany', { records: ['Mallory'] });
  expect(results[0].message).not.toMatch(HIDDEN);

  await network.restart(0, { windows: [network.write('loans.json', { ...windows, kind: 'loan' })] });
  const file = network.write('rows.csv', head + row(5, 1));
  expect((await runPq(dirname(file), `propose rows.csv --api ${network.urls[0]}`)).stderr).toMatch(
    /USAGE_KIND.*--kind masked.card/,
  );
  expect(await Array.fromAsync(network.nodes[0].list())).toEqual([]);
});
