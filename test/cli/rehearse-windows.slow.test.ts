import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { afterEach, expect, test, vi } from 'vitest';
import { addModelCommand } from '../../src/cli/commands/model.ts';
import { addRehearseCommand } from '../../src/cli/commands/rehearse.ts';
import { fileOf } from '../tables/files.ts';

const SPENT = { by: 'card', over: '1d', value: 'sum(amount)' };
const SCHEMA = {
  type: 'object',
  required: ['card'],
  additionalProperties: false,
  properties: { time: { type: 'string' }, card: { type: 'string' }, amount: { type: 'number', minimum: 0 } },
};

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

const json = (content: unknown): string => fileOf(JSON.stringify(content));
const row = (minute: number, amount: unknown, label = 0, card = 'A') => ({
  time: new Date(Date.UTC(2026, 2, 2, 9, minute)).toISOString(),
  card,
  amount,
  label,
});
const tableOf = (rows: readonly object[]): string => fileOf(rows.map((each) => JSON.stringify(each)).join('\n'));
const windowsOf = (more: object = {}): string =>
  json({ kind: 'card', time: 'time', late: '10min', windows: { spent: SPENT }, ...more });
const ROWS = [row(1, 600), row(2, 600, 1), row(3, 100)];

async function pq(...args: string[]): Promise<string> {
  let text = '';
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((piece) => {
      text += piece;
      return true;
    });
  const program = new Command();
  addRehearseCommand(program);
  addModelCommand(program);
  await program.parseAsync(args, { from: 'user' });
  return text;
}

async function rehearse(
  { rows = ROWS, when = '(has(spent) ? spent : 0) > 1000', verdict = 'reject', set = {}, settings = {} },
  ...args: string[]
) {
  const rules = json({ rules: { card: [{ when, verdict }, { otherwise: 'approve' }] }, ...settings });
  const out = fileOf('');
  const text = await pq(
    'rehearse',
    tableOf(rows),
    '--rules',
    rules,
    '--windows',
    windowsOf(set),
    '--out',
    out,
    ...args,
  );
  return {
    text,
    decisions: readFileSync(out, 'utf8')
      .match(/[A-Z]+/g)!
      .join(' '),
  };
}

test('a rehearsal says that its table is shorter than its windows, until a history covers them', async () => {
  const short = await rehearse({});
  expect(short.decisions).toBe('APPROVED REJECTED REJECTED');
  expect(short.text).toMatch(/For 3 of 3 rows, the window spent .*--history/);
  const filled = await rehearse({}, '--history', tableOf([row(-2000, 1), row(-60, 500)]));
  expect(filled.decisions).toBe('REJECTED REJECTED REJECTED');
  expect(filled.text).not.toContain('--history');
});

test('an unsorted table is counted in the order of time, and its decisions keep the order of the file', async () => {
  const { text, decisions } = await rehearse({ rows: [ROWS[1]!, ROWS[2]!, ROWS[0]!] });
  expect(decisions).toBe('REJECTED REJECTED APPROVED');
  expect(text).toContain('not sorted');
});

test('only the proposer counts a row in its own windows, so the others outvote it unless it has a veto', async () => {
  const set = { windows: { spent: { ...SPENT, from: 'own' }, n: { ...SPENT, value: 'count', from: 'own' } } };
  const { text, decisions } = await rehearse({ set, when: 'n > 1 || (has(spent) ? spent : 0) > 1000' });
  expect(decisions).toBe('APPROVED APPROVED APPROVED');
  expect(text).toContain('"from": "own"');
  expect((await rehearse({ set, verdict: 'veto' })).decisions).toBe('APPROVED REFUSED APPROVED');
});

test('a veto that fires or cannot be computed refuses its row, and no window counts that row', async () => {
  const { decisions } = await rehearse({ rows: [...ROWS, row(4, '5')], verdict: 'veto' });
  expect(decisions).toBe('APPROVED REFUSED APPROVED REFUSED');
});

test('an amount that is text is named, and its row is neither approved nor printed', async () => {
  const rows = [row(1, 10), row(2, '5000.00', 1)];
  const { text, decisions } = await rehearse({ rows });
  expect(decisions).toBe('APPROVED EXPIRED');
  const features = await pq('model', 'features', tableOf(rows), '--windows', windowsOf());
  for (const each of [text, features]) expect(each).toContain('line 2, because amount is text');
  expect(features).toContain('1 of 2 left out');
});

test('windows of another kind are refused, also if rules judge that kind', async () => {
  const set = { kind: 'cards' };
  await expect(rehearse({ set })).rejects.toMatchObject({ code: 'WINDOWS_KIND' });
  const rule = [{ when: 'spent > 1', verdict: 'reject' }];
  const both = rehearse({ set, settings: { rules: { card: rule, cards: rule } } }, '--kind', 'card');
  await expect(both).rejects.toMatchObject({ code: 'WINDOWS_KIND' });
});

test.each([
  ['rows without their id', { rows: [...ROWS, row(4, 1, 0, '')] }, '1 record without card'],
  [
    'a limit beyond its window',
    { when: 'spent > 1000', set: { windows: { spent: { ...SPENT, value: 'distinct(amount)' } } } },
    'at 64',
  ],
])('a rehearsal names %s', async (_, given, note) => {
  expect((await rehearse(given)).text).toContain(note);
});

test('rows that break the schema are named and not counted', async () => {
  const others = Array.from({ length: 40 }, () => row(9, 1, 0, 'B'));
  const rows = [row(0, -5000), row(0, 5000, 1, ' '), ...ROWS, ...others];
  const { text, decisions } = await rehearse({ rows }, '--schema', json(SCHEMA));
  expect(decisions).toMatch(/^APPROVED REJECTED REJECTED APPROVED/);
  expect(text).toMatch(/Line 1 breaks the schema: amount.*Line 2 breaks the schema: card/s);
});

test.each([
  [{ when: 'tip > 1' }, 'The rule card.1 reads tip'],
  [{ when: 'card > 1' }, 'reads card as a number'],
  [{ set: { windows: { spent: { ...SPENT, by: 'shop' } } } }, 'The window spent reads shop'],
])('a policy that does not fit the schema in the file of rules is refused by name (case %#)', async (given, name) => {
  await expect(rehearse({ ...given, settings: { schemas: { card: json(SCHEMA) } } })).rejects.toMatchObject({
    code: 'SCHEMA_MISMATCH',
    message: expect.stringContaining(name),
  });
});

const LABELLED = { windows: { spent: SPENT, reported: { ...SPENT, value: 'reported' } } };
const features = (rows: readonly object[], ...args: string[]): Promise<string> =>
  pq('model', 'features', tableOf(rows), '--windows', windowsOf(LABELLED), '--label-delay', '2min', ...args);

test('a table with its history has the values of the whole table, wherever it is cut and however they overlap', async () => {
  const all = [row(0, 1, 1), row(1, 2, 1), row(1, 4), row(1, 8), row(2, 16, 1), row(3, 32), row(5, 64)];
  const linesOf = (text: string): string[] => text.match(/^2026.*/gm)!;
  const whole = linesOf(await features(all));
  expect(whole.at(-1)).toMatch(/,127,3,0$/);
  for (let cut = 1; cut < all.length; cut++) {
    for (const history of [all.slice(0, cut).reverse(), all]) {
      const text = await features(all.slice(cut), '--history', tableOf(history));
      expect(linesOf(text)).toEqual(whole.slice(cut));
      expect(text.includes('nothing counts twice')).toBe(history === all);
    }
  }
});

test('a history without earlier rows or without labels is refused, and its unusable rows are named', async () => {
  const withHistory = (rows: readonly object[]) => features(ROWS, '--history', tableOf(rows));
  await expect(withHistory(ROWS)).rejects.toMatchObject({ code: 'USAGE_WINDOWS' });
  await expect(withHistory([{ ...row(0, 1), label: undefined }])).rejects.toMatchObject({ code: 'RECORD_LABEL' });
  expect(await withHistory([row(0, 1), row(0, 1, 0, '')])).not.toContain('The history');
  expect(await withHistory([row(0, 1), row(0, '9')])).toMatch(/The history .*line 2, because amount is text/);
});

test('a part of a history without rows gets a remark, and a part without a readable row is refused', async () => {
  const month = tableOf([row(0, 1)]);
  const withParts = (...parts) => features(ROWS, ...parts.flatMap((part) => ['--history', part]));
  const quiet = fileOf('time,card,amount,label\n');
  const misdated = tableOf([{ ...row(0, 1), time: '13/02/2024 08:00' }]);
  const linesOf = (text) => text.match(/^2026.*/gm);
  for (const isFirst of [true, false]) {
    const beside = (part) => (isFirst ? withParts(part, month) : withParts(month, part));
    for (const empty of [quiet, json([])]) {
      const text = await beside(empty);
      expect(text).toContain('It has no rows.');
      expect(linesOf(text)).toEqual(linesOf(await withParts(month)));
    }
    await expect(beside(misdated)).rejects.toMatchObject({
      code: 'USAGE_WINDOWS',
      message: expect.stringContaining(misdated),
    });
    await expect(beside(fileOf(''))).rejects.toMatchObject({ code: 'RECORD_NONE' });
  }
  await expect(withParts(quiet, quiet)).rejects.toMatchObject({ code: 'RECORD_NONE' });
});

test('the order of a history does not change the windows', async () => {
  const history = [row(-5000, 1, 1), row(-3000, 2), row(-600, 4, 1), row(-1, 8, 1)];
  const sorted = await features(ROWS, '--history', tableOf(history));
  expect(await features(ROWS, '--history', tableOf(history.toReversed()))).toBe(sorted);
});

test('labels that arrive after their window get a warning', async () => {
  expect(await features(ROWS, '--label-delay', '30d')).toContain('reported will miss the labels');
  expect(await features(ROWS)).not.toContain('will miss');
});

test('cents add up in a rehearsal', async () => {
  const rows = [row(1, 30.1), row(2, 34.2), row(3, 35.7), row(4, 0.01, 1)];
  expect((await rehearse({ rows, when: 'spent > 100' })).decisions).toBe('APPROVED APPROVED APPROVED REJECTED');
});

test.each([
  ['sum(amount)', 'approved', 'w + amount > 20000', [50_000, 5, 19_996], 'REJECTED APPROVED REJECTED'],
  ['count', 'approved', 'w == 0 && amount > 1000', [5000, 5000, 5, 5000], 'REJECTED REJECTED APPROVED APPROVED'],
  ['max(amount)', 'approved', 'has(w) && amount > 1.5 * w', [10, 9000, 9000], 'APPROVED REJECTED REJECTED'],
  ['count', 'rejected', 'w >= 2 || amount > 9', [10, 1, 10, 1], 'REJECTED APPROVED REJECTED REJECTED'],
])('%s of the %s rows follows the decisions of the rehearsal', async (value, only, when, amounts, expected) => {
  const rows = amounts.map((amount, i) => row(i, amount, i % 2));
  const { decisions } = await rehearse({ rows, when, set: { windows: { w: { ...SPENT, value, only } } } });
  expect(decisions).toBe(expected);
});

test('a rehearsal refuses a bare comparison of a sum of approved records', async () => {
  const rehearsal = rehearse({ when: 'spent > 100', set: { windows: { spent: { ...SPENT, only: 'approved' } } } });
  await expect(rehearsal).rejects.toMatchObject({ code: 'LIMIT_OPEN' });
});

test('in a rehearsal without a schema, neither a negative amount nor another spelling makes room', async () => {
  const rows = [row(1, 900, 0, 'Ab'), row(2, -5000, 1, 'Ab'), row(3, 101, 1, 'a B'), row(4, 100, 0, 'AB')];
  const set = { windows: { spent: { ...SPENT, only: 'approved' } } };
  const { decisions } = await rehearse({ rows, set, when: 'spent + amount > 1000' });
  expect(decisions).toMatch(/^APPROVED (?!APPROVED)\w+ REJECTED APPROVED$/);
});

test('a table gets computed fields without windows or times, and leaves out a row whose field is unknown', async () => {
  const table = fileOf('amount,income,ratio,label\n1,4,9,0\n1,0,9,1\n3,,9,1\n');
  const set = json({ kind: 'card', fields: { ratio: 'has(income) ? amount / income : null', big: 'amount > 2' } });
  const text = await pq('model', 'features', table, '--windows', set);
  expect(text).toContain('amount,income,ratio,big,label\n1,4,0.25,0,0\n3,,,1,1\n');
  expect(text).toContain('A computed field replaces the column ratio.');
  expect(text).toContain('ratio is unknown, because it divides by zero');
  // A row is lost only where the field is needed.
  expect(await pq('model', 'features', table, '--windows', set, '--input', 'big')).toContain(
    'big,label\n0,0\n0,1\n1,1\n',
  );
});

test('a table names the field whose source it lacks, and takes lists from --rules', async () => {
  const fields = { listed: 'card in known', share: 'amount / spent' };
  const set = windowsOf({ fields, windows: { spent: { ...SPENT, where: 'listed' } } });
  const features = (table, ...more) => pq('model', 'features', table, '--windows', set, ...more);
  const rules = ['--rules', json({ lists: { known: ['A'] } })];
  await expect(features(tableOf(ROWS))).rejects.toThrow(/field listed .* --rules/);
  await expect(features(fileOf('time,card\n2026-03-02,A\n'), ...rules)).rejects.toThrow(/The field share reads amount/);
  expect(await features(tableOf(ROWS), ...rules, '--input', 'share')).toContain('share,label\n1,0\n0.5,1\n');
});

test('offline commands name the --keep-records that a long window needs', async () => {
  const long = { windows: { spent: { ...SPENT, over: '90d' } } };
  expect(await pq('model', 'features', tableOf(ROWS), '--windows', windowsOf(long))).toContain('--keep-records 93d');
  expect(await pq('model', 'features', tableOf(ROWS), '--windows', windowsOf())).not.toContain('--keep-records');
  expect((await rehearse({ set: long })).text).toContain('--keep-records 93d');
});
