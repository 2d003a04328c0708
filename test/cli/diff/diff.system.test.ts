import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { devnetGenesis } from '../../../src/validator/devnet.ts';
import { startService } from '../../agent/llm/endpoint.ts';
import { rowsOf, runPq } from '../members.ts';
import { folderWith } from '../plugins/files.ts';
import { mainFile } from '../program.ts';

const NONE = 'No row is newly approved.';
const TABLE = `ref,time,card,shop,amount
P-1,2026-03-02T08:00:00Z,A,S-1,600
P-2,2026-03-02T09:00:00Z,A,S-2,600
P-3,2026-03-02T10:00:00Z,A,S-3,300
P-4,2026-03-02T11:00:00Z,B,S-3,50
`;
const windowsBy = (by) => ({
  kind: 'card',
  time: 'time',
  late: 'any',
  windows: { spent: { by, over: '1d', value: 'sum(amount)', only: 'approved' } },
});
const LIMIT = { name: 'limit', when: 'spent + amount > 1000', verdict: 'veto' };
const over = (amount, verdict = 'reject') => ({ name: 'large', when: `amount > ${amount}`, verdict });
const ruled = (...rules) => ({ rules: { card: [...rules, { otherwise: 'approve' }] } });
const limited = (...rules) => ({ windows: ['home:../by-card.json'], ...ruled(LIMIT, ...rules) });
const schemaWith = (amount) => ({ type: 'object', properties: { amount: { type: 'number', ...amount } } });
const modelWith = (bias) => ({ kind: 'card', input: ['amount'], weights: [0.01], bias });
const FILES = {
  'table.csv': TABLE,
  'by-card.json': windowsBy('card'),
  'by-shop.json': windowsBy('shop'),
  'model.json': modelWith(-5),
  'mild.json': modelWith(-50),
  'small.json': schemaWith({ maximum: 500 }),
  'any.json': schemaWith({}),
};

function folderOf(old, next, files = {}) {
  const all = Object.entries({ ...FILES, 'old/config.yaml': old, 'new/config.yaml': next, ...files });
  return folderWith(
    Object.fromEntries(all.map(([name, it]) => [name, typeof it === 'string' ? it : JSON.stringify(it)])),
  );
}

async function diffOf(old, next, files = {}, flags = '') {
  const folder = folderOf(old, next, files);
  const result = await runPq(folder, `policy diff old new table.csv --json ${flags}`.trim());
  return { ...result, folder, ...(result.stdout && JSON.parse(result.stdout)) };
}

test('a window by the wrong field is found, with its rule and its rows', async () => {
  const folder = folderOf(limited(), { ...limited(), windows: ['home:../by-shop.json'] });
  const { code, stdout } = await runPq(folder, 'policy diff old new table.csv --out changed.csv');
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /changes on 1 of 4 rows.*refused → approved +1\n.*1 row is newly approved.*the veto limit +1\n/s,
  );
  expect(stdout).toContain(
    'line 3, key P-2: the veto limit\n  {"amount":600,"time":"2026-03-02T09:00:00Z","card":"A",',
  );
  const [row, other] = rowsOf(readFileSync(join(folder, 'changed.csv')));
  expect(row).toMatchObject({ line: '3', old: 'refused', new: 'approved', oldCause: 'the veto limit' });
  expect(JSON.parse(row.data)).toEqual({
    ref: 'P-2',
    time: '2026-03-02T09:00:00Z',
    card: 'A',
    shop: 'S-2',
    amount: 600,
  });
  expect(other).toBeUndefined();
});

test('an old limit that no longer loads can be compared with its correction, but a new one is refused', async () => {
  const open = { ...limited(), ...ruled({ ...LIMIT, when: 'spent > 1000' }) };
  expect(await diffOf(open, limited())).toMatchObject({ code: 0, changes: [{ old: 'approved', new: 'refused' }] });
  const { stderr } = await runPq(folderOf(limited(), open), 'policy diff old new table.csv');
  expect(stderr).toContain('LIMIT_OPEN');
});

test('a stricter rule leaves no room in a limit', async () => {
  const result = await diffOf(limited(), limited({ when: 'shop == "S-1"', verdict: 'veto' }));
  expect(result).toMatchObject({ code: 0, newlyApproved: 0, changes: [{ old: 'approved', new: 'refused', rows: 1 }] });
  expect(result.stderr).toContain(NONE);
});

test('a new window counts the rows as a policy without windows has decided them', async () => {
  const { changes, code } = await diffOf(ruled(), limited());
  expect(changes).toEqual([{ old: 'approved', new: 'refused', rows: 2 }]);
  expect(code).toBe(0);
});

test('both policies get the rows of --history', async () => {
  const files = { 'earlier.csv': 'time,card,amount\n2026-03-02T07:00:00Z,B,990\n' };
  const result = await diffOf(limited(), ruled(), files, '--history earlier.csv');
  expect(result.firstRows.map(({ line }) => line)).toEqual([3, 5]);
});

const scored = (more = {}) => ({ models: ['home:../model.json'], ...more });
const plugin = (body) => `export default ({ agent }) => agent.addCheck('screen', ${body}, ['card'], { windows: [] });`;
const checked = { ...ruled(), plugins: ['home:../check.mjs'] };

test.for([
  [
    'a looser threshold',
    scored(),
    scored({ thresholds: { card: { approveBelow: 0.8, rejectAbove: 0.9 } } }),
    'the model model.json',
  ],
  ['another model', scored(), { models: ['home:../mild.json'] }, 'the model model.json'],
  [
    'a looser schema',
    { ...ruled(), schemas: { card: 'home:../small.json' } },
    { ...ruled(), schemas: { card: 'home:../any.json' } },
    'the schema',
  ],
  ['a dropped review', ruled(over(500, 'review')), ruled(), 'the rule large'],
  ['a dropped check', checked, ruled(), 'the check screen'],
])('%s newly approves rows, and their cause is named', async ([, old, next, cause]) => {
  const result = await diffOf(old, next, { 'check.mjs': plugin('({ data }) => data.amount <= 500') });
  expect(result).toMatchObject({ code: 1, newlyApproved: 2, unknown: 0, stoppedBy: [{ cause, rows: 2 }] });
});

test('a kind that masks have kept out is newly approved with its schema', async () => {
  const schemas = { 'masked.card': 'home:../any.json' };
  const old = { ...ruled(), schemas, masks: { 'masked.card': { open: ['amount'] } } };
  const result = await diffOf(old, { ...old, schemas: { ...schemas, card: 'home:../any.json' } }, {}, '--kind card');
  expect(result).toMatchObject({ code: 1, newlyApproved: 4 });
});

test('masked records are compared without their secrets', async () => {
  const masked = (entries) => ({
    schemas: { 'masked.card': 'home:../shop.json' },
    masks: { 'masked.card': { open: ['amount'], shared: ['shop'], secret: 'gone', sharedSecret: 'gone' } },
    lists: { blocked: { entries, holds: 'ids' } },
    rules: { 'masked.card': [{ name: 'shop', when: 'shop in blocked', verdict: 'reject' }, { otherwise: 'approve' }] },
  });
  const properties = { amount: { type: 'number' }, shop: { type: 'string' } };
  const files = { 'shop.json': { type: 'object', properties } };
  const result = await diffOf(masked(['S-1', 'S-3']), masked(['S-1']), files);
  expect(result).toMatchObject({ code: 1, changed: 2, stoppedBy: [{ cause: 'the rule shop', rows: 2 }] });
  expect(result.policies).toEqual({});
  const foreign = { ...files, 'table.csv': `shop,amount,_mask\nall-0a1b2c3d-${'A'.repeat(22)},5,sealed\n` };
  expect(await diffOf(masked(['S-1', 'S-3']), masked(['S-1']), foreign)).toMatchObject({ code: 2, unknown: 1 });
});

test('a first policy newly approves all that an empty one has left undecided', async () => {
  expect(await diffOf({}, ruled())).toMatchObject({ code: 1, newlyApproved: 4 });
});

const forests = { forests: { card: {} }, review: { card: {} } };
const reviewedBy = (model) => ({
  ...scored(),
  confidenceThreshold: 0.9,
  review: { card: { models: [`home:../${model}`] } },
});
const ofKinds = ['card', 'loan'].map((kind) => JSON.stringify({ kind, data: { amount: 1 } })).join('\n');
const general = { 'model.json': { ...modelWith(-5), kind: '*' } };
const shared = { name: 'cards', ...devnetGenesis(4).application.state.learning.models[0], kind: 'card' };

test.for([
  ['a row is torn', ruled(over(500)), ruled(over(500)), { 'table.csv': `${TABLE}P-5,1\n` }, /cannot be read/],
  [
    'a check of the new policy fails',
    ruled(over(500)),
    checked,
    { 'check.mjs': plugin('() => { throw 1; }') },
    /no answer/,
  ],
  ['a check of the old policy fails', checked, ruled(), { 'check.mjs': plugin('() => { throw 1; }') }, /no answer/],
  ['forests decide in place of a rule', { ...forests, rules: { card: [over(500)] } }, forests, {}, /forests/],
  ['the forests are dropped', scored(forests), scored(), {}, /forests/],
  [
    'a shared model may approve',
    { rules: { card: [over(500)] } },
    { rules: { card: [over(900)] } },
    { 'old/genesis.json': devnetGenesis(4, [shared]) },
    /shared model/,
  ],
  ['another slow model gets the cases', reviewedBy('model.json'), reviewedBy('mild.json'), {}, /slow models/],
  [
    'a model judges a further kind',
    scored(ruled()),
    scored(ruled()),
    { ...general, 'table.csv': ofKinds },
    /another kind/,
  ],
])('it is not known whether rows are newly approved if %s', async ([, old, next, files, cause]) => {
  const result = await diffOf(old, next, files);
  expect(result).toMatchObject({ code: 2, newlyApproved: 0, unknownBy: [{ cause: expect.stringMatching(cause) }] });
  expect(result.stderr).toContain('It is not known whether');
  expect(result.stderr).not.toContain(NONE);
});

test('a further rule beside unchanged forests leaves nothing unknown', async () => {
  const result = await diffOf(scored(forests), scored({ ...forests, rules: { card: [over(100)] } }));
  expect(result).toMatchObject({ code: 0, unknown: 0 });
});

test('a pooled kind is decided by its scores', async () => {
  const files = {
    'genesis.json': {
      ...devnetGenesis(4),
      application: { ...devnetGenesis(4).application, decide: { card: 'pooled' } },
    },
  };
  const strict = scored({ confidenceThreshold: 0.99 });
  expect(await diffOf(strict, scored(), files)).toMatchObject({ newlyApproved: 2 });
  expect(await diffOf(strict, scored(), files, '--genesis genesis.json')).toMatchObject({ code: 0, changed: 0 });
});

const likely = (token) => ({ choices: [{ logprobs: { content: [{ top_logprobs: [{ token, logprob: -0.01 }] }] } }] });
const JUDGE = JSON.parse(readFileSync(new URL('../../../examples/judge.json', import.meta.url), 'utf8'));
const asking = (url) => ({
  'judge.json': { type: 'llm', kind: 'card', url, model: JUDGE.model, question: 'Is it fraud?' },
});

test('paid calls are announced, and each row costs one, also with a window of approved rows', async () => {
  const { url, requests } = await startService(() => likely('No'));
  const judged = { ...limited(), models: ['home:../judge.json'] };
  const { stderr, code } = await diffOf(judged, judged, asking(url));
  expect(stderr).toContain('about 4 calls');
  expect(requests.filter(({ messages }) => messages.at(-1).content.includes('P-'))).toHaveLength(3);
  expect(code).toBe(0);
});

test('the outage of a language model leaves its rows unknown', async () => {
  const { url } = await startService(() => [400, {}]);
  const result = await diffOf(ruled(over(500)), { models: ['home:../judge.json'] }, asking(url));
  expect(result).toMatchObject({ code: 2, unknown: 2 });
});

test.for([
  ['a missing folder', 'old gone table.csv', ruled(), 'HOME_MISSING'],
  ['a missing table', 'old new gone.csv', ruled(), 'ENOENT'],
  ['a wrong rule', 'old new table.csv', ruled({ when: 'amount >', verdict: 'reject' }), 'CONFIG_RULE'],
  [
    'a rule on a field without a column',
    'old new table.csv',
    ruled({ when: 'tip > 1', verdict: 'reject' }),
    'RECORD_FIELD',
  ],
  ['a misspelt kind', 'old new table.csv --kind crad', ruled(), 'MODEL_SILENT'],
  ['policies for two kinds', 'old new table.csv', { rules: { loan: [over(1)] } }, 'MODEL_KINDS'],
  ['the table as the output', 'old new table.csv --out table.csv', ruled(), 'FILE_OUT'],
  ['the history as the output', 'old new table.csv --history any.json --out any.json', limited(), 'FILE_OUT'],
  ['the settings as the output', 'old new table.csv --json old/config.yaml', ruled(), 'FILE_OUT'],
  ['a model as the output', 'old new table.csv --json model.json', scored(), 'FILE_OUT'],
])('%s ends with the exit code 2, and without a result', async ([, words, next, error]) => {
  const result = await runPq(folderOf(ruled(), next), `policy diff ${words}`);
  expect(result).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining(`error ${error}`) });
});

test('a table may come from standard input', () => {
  const words = [mainFile(), 'policy', 'diff', 'old', 'new', '-'];
  const options = { cwd: folderOf(limited(), ruled()), input: TABLE, encoding: 'utf8' } as const;
  expect(spawnSync(process.execPath, words, options).stdout).toContain('1 row is newly approved');
});

test('a file of the folder that its settings do not read is named', async () => {
  const relative = { ...limited(), windows: ['by-card.json'] };
  const { stderr } = await diffOf(relative, relative, { 'new/by-card.json': windowsBy('shop') });
  expect(stderr).toContain('write home:by-card.json');
});

const EXPORT = `kind,key,decision,proposer,cursor,data
card,P-4,APPROVED,alice,1,"{""time"":""2026-03-02T11:00:00Z"",""card"":""B"",""shop"":""S-3"",""amount"":50}"
`;
const blocking = (entries, more = {}) => ({
  lists: { blocked: { entries, holds: 'ids' }, ...more },
  ...ruled({ name: 'shop', when: 'shop in blocked', verdict: 'veto' }),
});
const withSchema = (file, policy = ruled()) => ({ ...policy, schemas: { card: `home:../${file}` } });
const allowing = (amount) => ({
  rules: { card: [{ when: `amount < ${amount}`, verdict: 'approve' }, { otherwise: 'veto' }] },
});

test.for([
  ['a veto is removed', limited(), ruled(), 'the veto limit'],
  ['the limit of a veto rises', ruled(over(800, 'veto')), ruled(over(900, 'veto')), 'the veto'],
  ['the window of a veto changes', limited(), { ...limited(), windows: ['home:../by-shop.json'] }, 'the veto limit'],
  ['the list of a veto changes', blocking(['S-1', 'S-2']), blocking(['S-1']), 'the veto shop'],
  ['a rule approves more before a last veto', allowing(100), allowing(200), 'the veto'],
  ['the schema changes', withSchema('small.json'), withSchema('any.json'), 'the schema'],
  [
    'a review takes records from a last veto',
    allowing(100),
    { rules: { card: [over(100, 'review'), ...allowing(100).rules.card] } },
    'the veto',
  ],
  [
    'a schema lets a veto read a text',
    ruled(over(900, 'veto')),
    withSchema('texts.json', ruled(over(900, 'veto'))),
    'the veto large',
  ],
  [
    'no window needs an id any more',
    withSchema('texts.json', { ...ruled(), windows: limited().windows }),
    withSchema('texts.json'),
    'an empty card',
  ],
])('an export cannot show the newly approved records if %s', async ([, old, next, part]) => {
  const text = { type: 'string' };
  const properties = { time: text, card: text, shop: text, amount: { type: ['number', 'string'] } };
  const texts = { type: 'object', properties, required: ['card'] };
  const result = await diffOf(old, next, { 'table.csv': EXPORT, 'texts.json': texts });
  expect(result).toMatchObject({ code: 2, problems: [expect.stringContaining(part)] });
  expect(result.stderr).toContain('vetoes names');
  expect(result.stderr).not.toContain(NONE);
});

test.for([
  ['a further veto with its window', ruled(over(900, 'veto')), limited(over(900, 'veto'))],
  ['a veto with a tighter limit', ruled(over(900, 'veto')), ruled(over(800, 'veto'))],
  ['a veto whose list has grown', blocking(['S-1']), blocking(['S-2', 'S-1'])],
  ['a rule that approves less before a last veto', allowing(200), allowing(100)],
  ['a stricter schema', withSchema('any.json'), withSchema('small.json')],
  ['a first schema', ruled(), withSchema('small.json')],
  ['a list that no veto reads', blocking(['S-1']), blocking(['S-1'], { other: { entries: ['S-2'], holds: 'ids' } })],
  ['a looser rule that rejects', limited(over(100)), limited(over(200))],
])('an export is enough for %s', async ([, old, next]) => {
  expect(await diffOf(old, next, { 'table.csv': EXPORT })).toMatchObject({ code: 0, problems: [] });
});

const declined = (by) => ({
  'by-card.json': { ...windowsBy(by), windows: { declined: { by, over: '1d', value: 'count', only: 'rejected' } } },
});
const locking = (...rules) => ({ ...limited(), ...ruled({ when: 'declined >= 1', verdict: 'reject' }, ...rules) });
const shopRule = (verdict) => ({ when: 'shop == "S-1"', verdict });

test.for(['review', 'veto'])('later rows are not known if a %s takes the place of a counted rejection', async (to) => {
  const policies = [locking(shopRule('reject')), locking(shopRule(to))];
  expect(await diffOf(...policies, declined('card'))).toMatchObject({ code: 2, problems: [expect.any(String)] });
  // No later row is of that shop.
  expect(await diffOf(...policies, declined('shop'))).toMatchObject({ code: 0 });
});

test('a further veto that takes a row out of a window of rejected rows only gets a remark', async () => {
  const result = await diffOf(
    locking(shopRule('reject')),
    locking(shopRule('reject'), shopRule('veto')),
    declined('card'),
  );
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('no longer rejects') });
});

const needingTip = {
  schema: (amount) => withSchema('tip.json', ruled(over(amount))),
  veto: (amount) => ruled(over(amount), { when: 'tip > 1', verdict: 'veto' }),
  rule: (amount) => ruled(over(amount), { when: 'tip > 1', verdict: 'reject' }),
};

test.for(Object.keys(needingTip))('a %s that needs a missing column hides no raised limit', async (part) => {
  const properties = { amount: { type: 'number' }, tip: { type: 'number' } };
  const files = { 'tip.json': { type: 'object', required: ['tip'], properties } };
  const withLimit = (amount) => diffOf(ruled(over(500)), needingTip[part](amount), files, '--allow-missing tip');
  expect(await withLimit(900)).toMatchObject({
    code: 2,
    unknownBy: [{ cause: 'the table has no column tip', rows: 2 }],
  });
  expect(await withLimit(500)).toMatchObject({ code: 0 });
});

test('a copied folder that names the files of the first one gets no all-clear once its copy is edited', async () => {
  const folder = folderOf({}, {}, { 'old/w.json': windowsBy('card'), 'new/w.json': windowsBy('card') });
  const config = JSON.stringify({ ...limited(), windows: [join(folder, 'old/w.json')] });
  for (const name of ['old', 'new']) writeFileSync(join(folder, name, 'config.yaml'), config);
  const run = () => runPq(folder, 'policy diff old new table.csv');
  expect(await run()).toMatchObject({ code: 0, stderr: expect.stringContaining('home:w.json') });
  writeFileSync(join(folder, 'new/w.json'), JSON.stringify(windowsBy('shop')));
  expect(await run()).toMatchObject({ code: 2, stdout: expect.not.stringContaining(NONE) });
});

test('the noise of a language model is no change, also on equal rows', async () => {
  let calls = 0;
  const { url } = await startService(() => likely(calls++ % 3 === 0 ? 'Yes' : 'No'));
  const judged = { models: ['home:../judge.json'] };
  const files = { ...asking(url), 'table.csv': 'amount\n1\n1\n1\n2\n3\n' };
  expect(await diffOf(judged, judged, files)).toMatchObject({ code: 0, changed: 0 });
});

const windowed = (file) => ({ ...limited(), windows: [`home:../${file}`] });
const reviewed = (card) => ({ ...ruled(), review: { card } });

test.for([
  ['"late"', windowed('soon.json'), limited()],
  ['"from" of the window spent', limited(), windowed('own.json')],
  ['the former veto large', ruled(over(500, 'veto')), ruled(over(500))],
  ['the setting review', reviewed({ sender: true }), reviewed({})],
])('a change that no row can show is a problem: %s', async ([name, old, next]) => {
  const set = windowsBy('card');
  const own = { ...set, windows: { spent: { ...set.windows.spent, from: 'own' } } };
  const { code, problems } = await diffOf(old, next, { 'soon.json': { ...set, late: '10min' }, 'own.json': own });
  expect(problems).toEqual([expect.stringContaining(`cannot judge this change: ${name}`)]);
  expect(code).toBe(2);
});

test('a node of a test network points to the folder of its policy', async () => {
  const folder = folderOf(ruled(), ruled(), {
    'net/testnet.json': { ports: [5001], policy: '/policies/cards' },
    'net/node-1/x': '',
  });
  const { stderr } = await runPq(folder, 'policy diff net/node-1 new table.csv');
  expect(stderr).toMatch(/HOME_MISSING.*\/policies\/cards/s);
});
