import { afterEach, describe, expect, test, vi } from 'vitest';
import { printFeatures } from '../../src/cli/model/features.ts';
import { scoreRecords } from '../../src/cli/model/score.ts';
import { fileOf } from './files.ts';

const LOAN = { kind: 'loan', input: ['amount', 'default(debt, 0)'], weights: [0.001, 0.001], bias: -4 };
const OPTIONS = { allowOperator: [], label: 'label', threshold: 0.8, input: [] };

afterEach(() => vi.restoreAllMocks());

async function printed(run) {
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr']) {
    vi.spyOn(process[name], 'write').mockImplementation((piece) => {
      text[name] += piece;
      return true;
    });
  }
  const exit = await run();
  return { exit, ...text };
}

async function score(table, options = {}, content = LOAN) {
  const model = fileOf(JSON.stringify(content), 'loan.json');
  const result = await printed(() => scoreRecords(model, fileOf(table), { ...OPTIONS, ...options }));
  const rows = result.stdout.trim().split('\n').slice(1);
  return { ...result, p: rows.map((row) => row.split(',')[1]) };
}

describe('pq model score', () => {
  test('reads a header in other capitals or with outer blanks, and names the change', async () => {
    const { p, stderr } = await score('AMOUNT," debt",Label\n1000,500,0\nAMOUNT," debt",Label\n9000,0,1');
    expect(p).toEqual((await score('amount,debt,label\n1000,500,0\n9000,0,1')).p);
    expect(stderr).toContain('"AMOUNT" as amount, " debt" as debt, "Label" as label');
  });

  test('refuses two columns that could each be a field', async () => {
    await expect(score('AMOUNT,Amount\n1,2')).rejects.toMatchObject({
      code: 'RECORD_HEADER',
      data: { name: 'amount' },
    });
  });

  test('reads the items and the length of a list in CSV as in JSON, without a warning', async () => {
    const model = { kind: 'trip', input: ['legs.1', 'length(stops)'], weights: [0.01, 1], bias: -2 };
    const json = await score('{"legs":[20,100],"stops":["a"]}\n{"legs":[5,0],"stops":["b","c"]}', {}, model);
    const csv = await score(`legs,stops\n"[20, 100]",['a']\n"[5, 0]","['b', 'c']"`, {}, model);
    expect(csv.p).toEqual(['0.500000', '0.500000']);
    expect(csv.stderr).toBe(json.stderr);
    expect(csv.stderr).not.toContain('No column');
  });

  test('does not change the names in JSON', async () => {
    expect((await score('{"AMOUNT": 1000}')).p).toEqual(['']);
  });

  test('gives no score for a bad cell that the model reads, and names its place', async () => {
    const { p, stderr } = await score('amount,debt,age\n4000,0,30\n4000,$900,40\n4000,0,old\n4000');
    expect(p).toEqual(['0.500000', '', '0.500000', '']);
    expect(stderr).toContain('debt is "$900", which is no number (line 3, column 2)');
    expect(stderr).toContain('RECORD_COLUMNS');
  });

  test('names a field that no record has, and the columns that there are', async () => {
    const { stderr } = await score('amount,debts\n4000,900');
    expect(stderr).toContain('no record has debt');
    expect(stderr).toContain('amount, debts');
  });

  test('gives no score for a record that a network would refuse', async () => {
    const { p, stderr } = await score(`amount,memo\n4000,${'x'.repeat(9000)}\n4000,rent`);
    expect(p).toEqual(['', '0.500000']);
    expect(stderr).toMatch(/RECORD_VALUE.*line 2/);
  });

  test.each(['none', 'many'])('finds the word %s among numbers, if the model looks for it', async (word) => {
    const model = {
      kind: 'loan',
      input: ['equal(children, 0)', `equal(children, '${word}')`],
      weights: [1, 20],
      bias: 0,
    };
    expect((await score(`children\n1\n2\n${word}`, {}, model)).p).toEqual(['0.500000', '0.500000', '1.000000']);
  });

  test.each([
    ['a cell too many', 'amount,debt\n4000,0\n4,000,0', 2],
    ['a line that is not JSON', '{"amount":4000}\n{"amount":', 2],
    ['an unknown label', 'amount,label\n4000,1\n4000,2', 2],
    ['a value on which the model abstains', 'amount\n4000\nmuch', 0],
  ])('scores the other rows beside %s, and has its exit code', async (_, table, code) => {
    const { p, exit } = await score(table);
    expect([p[0], exit]).toEqual(['0.500000', code]);
  });

  test('counts by the labels that are named', async () => {
    const { stderr } = await score('amount,state\n9000,late\n10,paid', { label: 'state', reject: ['late'] });
    expect(stderr).toContain('of 1 that should be rejected: 1 right');
  });

  test.each([
    ['4000,0.5004\n4000,0.5', 0, '0.000400 in line 2'],
    ['4000,0.5\n4000,0.52\n4000,0.51', 1, '0.020000 in line 3'],
    ['4000,0.5\n,0.5', 1, 'without a score to compare, first in line 3'],
    ['4000,0.5\n4000,', 1, 'without a number in python, first in line 3'],
  ])('with --expect and the rows %j exits with %i', async (rows, exit, text) => {
    const result = await score(`amount,python\n${rows}`, { expect: 'python' });
    expect(result).toMatchObject({ exit, stderr: expect.stringContaining(text) });
  });

  test('refuses --expect for a column that is not there', async () => {
    await expect(score('amount\n1', { expect: 'python' })).rejects.toMatchObject({ code: 'RECORD_HEADER' });
  });
});

describe('pq model features', () => {
  const features = (table, options = {}) => printed(() => printFeatures(fileOf(table), { ...OPTIONS, ...options }));

  test('keeps leading zeros, and leaves out only the row with NA', async () => {
    const { stdout } = await features('postcode,amount\n01067,5\n10115,NA\n20095,7');
    expect(stdout).toBe('postcode,amount\n01067,5\n20095,7\n');
  });

  test('exits with 2 after a row that does not fit the header', async () => {
    expect(await features('a,b\n1,2\n3')).toMatchObject({ stdout: 'a,b\n1,2\n', exit: 2 });
  });

  test('puts an apostrophe before a formula and says so, unless it writes verbatim', async () => {
    const table = 'memo,amount\nrent,-6\n=1+1,5\n"@a,b",2\n-7,1\n\'x;y,3';
    const { stdout, stderr } = await features(table);
    expect(stdout).toBe(`memo,amount\nrent,-6\n'=1+1,5\n"'@a,b",2\n-7,1\n"'x;y",3\n`);
    expect(stderr).toMatch(/^2 cells got an apostrophe, first in line 3.*--verbatim/s);
    expect(await features(table, { verbatim: true })).toMatchObject({
      stdout: expect.stringContaining('\n=1+1,5\n"@a,b",2\n'),
      stderr: '',
    });
  });
});

test('a valid line above 1 MiB is called too large for a record', async () => {
  await expect(score(JSON.stringify({ note: 'x'.repeat(2 ** 21) }))).rejects.toThrow('make it smaller');
});
