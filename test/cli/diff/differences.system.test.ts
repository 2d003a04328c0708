import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { rowsOf, runPq } from '../members.ts';
import { folderWith } from '../plugins/files.ts';

const RECIPES = join(import.meta.dirname, '../../../examples/rules');

/** The rule book is the recipe `.`. */
async function withMistake(recipe, file, right, wrong) {
  const folder = folderWith({});
  for (const name of ['old', 'new']) {
    cpSync(join(RECIPES, recipe), join(folder, name), { recursive: true });
    if (recipe !== '.') continue;
    const rules = readFileSync(join(RECIPES, 'rules.yaml'), 'utf8');
    writeFileSync(join(folder, name, 'config.yaml'), `${rules}windows: [home:windows.json]\n`);
  }
  const text = readFileSync(join(folder, 'new', file), 'utf8');
  expect(text).toContain(right);
  writeFileSync(join(folder, 'new', file), text.replace(right, wrong));
  return runPq(folder, `policy diff old new old/${recipe === '.' ? 'payments' : 'tests'}.csv`);
}

test.for([
  [
    'a further zero in a limit',
    ['own-limits', 'config.yaml', ": 1000'", ": 10000'"],
    /^The limit daily of card is changed.\n {2}max: .*: 1000 → .*: 10000\n\n/,
    1,
  ],
  [
    'a stranger in a list',
    ['own-limits', 'config.yaml', '[C-2]', '[C-2, C-99]'],
    /^The list gold is changed. It decided no row.\n {2}1 added: C-99\n\n/,
    0,
  ],
  [
    'hours in place of days',
    ['own-limits', 'config.yaml', 'over: 1d', 'over: 1h'],
    /^The limit daily of card is changed. It decided no row.\n {2}over: 1d → 1h\n\n/,
    0,
  ],
  [
    'a wrong rate',
    ['currencies', 'config.yaml', '0.9', '0.09'],
    /^The limit daily of card is changed.\n {2}.*0\.9 : null → .*0\.09 : null\n\n/,
    1,
  ],
  [
    'a veto that only rejects',
    ['refunds', 'config.yaml', 'veto\n      reason: The release', 'reject\n      reason: The release'],
    /^The rule release of card is changed.\n {2}verdict: veto → reject\n\n/,
    2,
  ],
  [
    'a field that is no longer required',
    ['refunds', 'card.schema.json', '"type", "payment"]', '"type"]'],
    /^The schema of card is changed. It decided no row.\n {2}required: .*"payment"\] → .*"type"\]\n\n/,
    0,
  ],
  [
    'a limit for backdating that is gone',
    ['reserve', 'windows.json', '"10min"', '"any"'],
    /^The setting windows of card is changed. It decided no row.\n {2}late: 10min → any\n\n/,
    2,
  ],
  [
    'a lost line of a sanctions list',
    ['.', 'sanctions.csv', 'XX22BANK87654321,Example Metals\n', ''],
    /^The list sanctioned is changed. It decided no row.\n {2}1 removed: XX22BANK87654321\n\n/,
    0,
  ],
  [
    'a veto that forgets the payer',
    ['.', 'config.yaml', 'payer in sanctioned || ', ''],
    /^The rule sanctions of payment is changed. It decided no row.\n {2}when: payer in .* → payee in sanctioned\n\n/,
    0,
  ],
  [
    'a deleted rule',
    ['reserve', 'config.yaml', "    - {name: abroad, when: country != 'DE', verdict: review}\n", ''],
    /^The rule abroad of card is removed.\n {2}when: country != 'DE'\n {2}verdict: review\n\n/,
    1,
  ],
])('the diff of a recipe begins with %s', async ([, mistake, beginning, code]) => {
  const result = await withMistake(...mistake);
  expect(result.stdout).toMatch(beginning);
  expect(result.code).toBe(code);
});

const TABLE = 'ref,note,shop,amount,label\nA,x,S-1,10,ok\nB,y,S-2,600,fraud\nC,z,S-3,700,\n';
const over = (amount, more = {}) => ({ name: 'large', when: `amount > ${amount}`, verdict: 'reject', ...more });
const ruled = (...rules) => ({ rules: { card: [...rules, { otherwise: 'approve' }] } });
const model = (bias) => ({ kind: 'card', input: ['amount'], weights: [0.01], bias });

async function diffOf(old, next, files = {}, flags = '') {
  const all = Object.entries({ 'table.csv': TABLE, 'old/config.yaml': old, 'new/config.yaml': next, ...files });
  const texts = all.map(([name, it]) => [name, typeof it === 'string' ? it : JSON.stringify(it)]);
  const folder = folderWith(Object.fromEntries(texts));
  const result = await runPq(folder, `policy diff old new table.csv --json --out out.csv ${flags}`.trim());
  const out = () => rowsOf(readFileSync(join(folder, 'out.csv')));
  return { ...result, out, ...(result.stdout && JSON.parse(result.stdout)) };
}

const decidedIn = ({ differences }) => Object.fromEntries(differences.map(({ name, decided }) => [name, decided]));

test('each change gets its own mark, and those of other kinds are named too', async () => {
  const policy = (limit, entries, small, loan) => ({
    lists: { barred: { entries, holds: 'ids' } },
    rules: {
      ...ruled(
        over(limit),
        { name: 'shop', when: 'shop in barred', verdict: 'veto' },
        { name: 'small', when: `amount < ${small}`, verdict: 'review' },
      ).rules,
      loan: [over(loan, { name: 'loan' })],
    },
  });
  const result = await diffOf(policy(500, ['S-8', 'S-9'], 5, 1), policy(650, ['S-8'], 2, 2), {}, '--kind card');
  expect(decidedIn(result)).toEqual({ large: 'some rows', small: 'no row', barred: 'no row', loan: 'not compared' });
});

test('a list that gains a reached entry and loses an unreached one is marked, and the last line counts it', async () => {
  const policy = (entries) => ({
    lists: { barred: { entries, holds: 'ids' } },
    ...ruled({ name: 'shop', when: 'shop in barred', verdict: 'veto' }),
  });
  const result = await diffOf(policy(['S-8', 'S-9']), policy(['S-8', 'S-1']));
  expect(decidedIn(result)).toEqual({ barred: 'only stricter' });
  expect(result.stderr).toMatch(/No row is newly approved.\nOther rows may be. Check the 1 marked change by hand.\n$/);
});

test('a rule and its list that change together are not both said to have decided a row', async () => {
  const policy = (limit, entries) => ({
    lists: { gold: { entries, holds: 'ids' } },
    ...ruled(over(`(shop in gold ? 5000 : ${limit})`)),
  });
  const result = await diffOf(policy(500, ['S-8']), policy(650, ['S-8', 'S-9']));
  expect(decidedIn(result)).toEqual({ large: 'not known', gold: 'not known' });
});

test('a rule without a name is no change if only its number has moved', async () => {
  const result = await diffOf(ruled(), ruled(over(900)));
  expect(result.differences).toMatchObject([{ name: 'large', change: 'added', decided: 'no row' }]);
});

test('a changed rule that stops a row under both policies has not decided it', async () => {
  const veto = { name: 'shop', when: 'shop == "S-2"', verdict: 'veto' };
  const result = await diffOf(ruled(over(500)), ruled(over(400), veto));
  expect(decidedIn(result)).toEqual({ large: 'no row', shop: 'some rows' });
});

test('models and thresholds are named, whatever the folders are called', async () => {
  const scored = (approveBelow) => ({
    models: ['home:model.json'],
    thresholds: { card: { approveBelow, rejectAbove: 0.9 } },
  });
  const files = (bias) => ({ 'old/model.json': model(-5), 'new/model.json': model(bias) });
  expect((await diffOf(scored(0.1), scored(0.1), files(-5))).differences).toEqual([]);
  expect((await diffOf(scored(0.1), scored(0.2), files(-5.01))).differences).toMatchObject([
    { part: 'model', name: 'model.json', decided: 'no row' },
    { name: 'thresholds', details: ['approveBelow: 0.1 → 0.2'], decided: 'no row' },
  ]);
  expect(decidedIn(await diffOf(scored(0.1), scored(0.1), files(-50)))).toEqual({ 'model.json': 'some rows' });
});

test('a long list, a long condition and many rules do not flood the output', async () => {
  const policy = (first, count) => ({
    lists: { barred: { file: 'home:list.txt', holds: 'ids' } },
    ...ruled(
      { name: 'shop', when: `shop in barred || ${'amount == 1 || '.repeat(30)}amount == ${first}`, verdict: 'veto' },
      ...Array.from({ length: count }, (_, i) => over(1000 + i, { name: `limit-${i}` })),
    ),
  });
  const list = (from) => Array.from({ length: 20_000 }, (_, i) => `E-${from + i}\n`).join('');
  const files = { 'old/list.txt': list(0), 'new/list.txt': list(15_000) };
  const few = await diffOf(policy(2, 0), policy(3, 0), files);
  expect(few.stderr).toMatch(/when: ….*amount == 2 → ….*amount == 3\n/);
  expect(few.stderr).toMatch(/15000 removed: (E-\d+, ){10}…\n {2}15000 added: /);
  const many = await diffOf(policy(2, 0), policy(3, 60), files);
  expect(many.stderr).toContain('… and 12 more.');
  expect(many.differences).toHaveLength(62);
});

test('a text of the policy or the table cannot steer a terminal or a spreadsheet', async () => {
  const files = { 'table.csv': 'ref,amount\n=1+1\u001b[2J,600\n' };
  const result = await diffOf(ruled(over(500)), ruled(over(900, { when: 'amount > 900 || ref == "\u202e"' })), files);
  expect(result.stderr.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  expect(result.out()[0].key).toMatch(/^'=/);
});

test('a row that loses its veto, and is then only rejected, is a problem', async () => {
  const result = await diffOf(ruled(over(500), { when: 'shop == "S-2"', verdict: 'veto' }), ruled(over(500)));
  expect(result).toMatchObject({ code: 2, problems: [expect.stringContaining('now get to the vote')] });
});

test('newly approved rows have their keys and labels, and begin with the fields of the rule', async () => {
  const result = await diffOf(ruled(over(500)), ruled());
  expect(result.stderr).toContain('2 rows are newly approved, and 1 of them is bad. The label is not known for 1 row.');
  expect(result.stderr).toContain('line 3, key B, labelled bad: the rule large\n  {"amount":600,"ref":"B",');
  expect(result.out()).toMatchObject([
    { key: 'B', label: 'bad' },
    { key: 'C', label: '' },
  ]);
});

test('--reject names the bad labels, and unknown labels give no count', async () => {
  const files = { 'table.csv': 'amount,label\n600,chargeback-7\n' };
  expect((await diffOf(ruled(over(500)), ruled(), files)).stderr).toContain('1 row is newly approved.\n');
  expect((await diffOf(ruled(over(500)), ruled(), files, '--reject chargeback-7')).labels).toEqual({ bad: 1, good: 0 });
});

test('--key names a column that the schema keeps out of the record, and keeps its spelling', async () => {
  const schema = { type: 'object', properties: { amount: { type: 'number' } }, additionalProperties: false };
  const files = { 'table.csv': 'order,amount\n1.10,600\n', 'schema.json': schema };
  const policies = [ruled(over(500)), ruled()].map((each) => ({ ...each, schemas: { card: 'home:../schema.json' } }));
  expect((await diffOf(...policies, files, '--key order')).firstRows).toMatchObject([{ key: '1.10' }]);
  expect(await diffOf(...policies, files, '--key gone')).toMatchObject({ code: 2, stdout: '' });
});

test('a field that a rule reads comes first inside of its object too', async () => {
  const files = { 'table.csv': 'note,payer.name,payer.risk\nx,y,9\n' };
  const result = await diffOf(ruled({ when: 'payer.risk > 5', verdict: 'reject' }), ruled(), files);
  expect(result.out()[0].data).toBe('{"payer":{"risk":9,"name":"y"},"note":"x"}');
});
