import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { afterEach, expect, test, vi } from 'vitest';
import { addModelCommand } from '../../src/cli/commands/model.ts';
import { addRehearseCommand } from '../../src/cli/commands/rehearse.ts';
import { fileOf } from '../tables/files.ts';

const MODEL = { kind: 'loan', input: ['default(risk, 0)'], weights: [1], bias: 0 };

afterEach(() => vi.restoreAllMocks());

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

async function rehearse(rows: readonly string[], ...args: string[]) {
  const [model, json] = [fileOf(JSON.stringify(MODEL), 'model.json'), fileOf('')];
  const text = await pq('rehearse', fileOf(rows.join('\n')), '--member', model, '--json', json, ...args);
  return { text, figures: JSON.parse(readFileSync(json, 'utf8')) };
}

test('--amount sums what is caught, lost and wrongly blocked, and keeps unknown amounts apart', async () => {
  const bad = ['9,0.10,1', '9,0.20,1', '9,,1', '-9,"1,200.50",1', '-9,-100,1'];
  const good = ['9,$5,0', '-9,7,0', '0,3,0'];
  const { text, figures } = await rehearse(
    ['risk,paid,label', ...bad, ...good],
    '--amount',
    'paid',
    '--keep-thresholds',
  );
  expect(figures.records).toBe(8);
  expect(figures.quorum.amounts).toEqual({
    caught: { sum: 0.3, unknown: 1 },
    lost: { sum: 1300.5, unknown: 0 },
    wronglyBlocked: { sum: null, unknown: 1 },
    undecided: { sum: 3, unknown: 0 },
  });
  expect(text).toMatch(/network, quorum +0.3 \+ 1 unknown +1 300.50 +1 unknown +3.00/);
  expect(text).toContain('The amount is unknown for 2 records, first in line 4');
});

test('--time chooses thresholds on the earlier rows and measures on the later ones, in any order of the file', async () => {
  // In February, good records have the scores that bad ones had in January.
  const january = ['-4,2024-01-05,0', '-3,2024-01-06,0', '0,2024-01-07,1', '1,2024-01-07,1'];
  const february = ['0,2024-02-01,0', '-4,2024-02-01,0', '3,2024-02-02,1', '4,2024-02-03,1'];
  const rows = [...january, '9,,0', '9,yesterday,0', ...february];
  for (const order of [rows, rows.toReversed()]) {
    const { text, figures } = await rehearse(['risk,day,label', ...order], '--time', 'day');
    expect(figures).toMatchObject({ records: 4, time: { from: '2024-02-01', earlier: 4 } });
    expect(figures.quorum).toMatchObject({ badRejected: 1, goodRejected: 0.5 });
    expect(figures.members[0].thresholds).toEqual(
      (await rehearse(['risk,day,label', ...january])).figures.members[0].thresholds,
    );
    expect(text).toContain('because the time is unknown: 2 records');
  }
});

test.each([
  { flag: '--amount', cells: ['$1', '$2', '$3', '$4'], code: 'RECORD_NUMBER' },
  { flag: '--time', cells: ['a', 'b', 'c', 'd'], code: 'RECORD_TIME' },
  { flag: '--time', cells: [5, 5, 5, 5], code: 'RECORD_TIME' },
  { flag: '--time', cells: [3, 1, 4, 2], code: 'MODEL_LABELS' },
])('$flag with the cells $cells is refused with $code', async ({ flag, cells, code }) => {
  const rows = cells.map((cell, i) => `${i},${cell},${i % 2}`);
  await expect(rehearse(['risk,x,label', ...rows], flag, 'x')).rejects.toMatchObject({ code });
});

test('a table without a column that a model takes as missing is not rehearsed, unless that is allowed', async () => {
  const rows = ['danger,label', '9,1', '-9,0'];
  await expect(rehearse(rows)).rejects.toMatchObject({ code: 'RECORD_FIELD', data: { fields: ['risk'] } });
  expect((await rehearse(rows, '--allow-missing', 'risk')).figures.records).toBe(2);
});

test('no calibration is fitted on a table without such a column', async () => {
  const model = `${import.meta.dirname}/../agent/fixtures/trees/000-lightgbm-plain/model.txt`;
  // LightGBM finds the column "Loan Amount" under its name Loan_Amount.
  const table = fileOf('Loan Amount,land,days,shop,grade,label\n1,DE,1,1,1,0');
  await expect(pq('model', 'calibrate', model, table)).rejects.toMatchObject({
    code: 'RECORD_FIELD',
    data: { fields: ['country'] },
  });
});

test.each([
  [['risk', '9', '-9', '0'], []],
  [['risk,label', '9,', '-9,', '0,'], []],
  [['risk,label', '9,1', '-9,', '0,'], ['--keep-thresholds']],
])('the rows %j are counted without labels', async (rows, flags) => {
  const out = fileOf('');
  const rules = fileOf('rules: {loan: [{when: risk > 5, verdict: veto}]}', 'rules.yaml');
  const { text, figures } = await rehearse(rows, '--rules', rules, '--out', out, ...flags);
  expect(figures).toMatchObject({ records: 3, refused: 1, network: { approved: 1, rejected: 0, undecided: 1 } });
  expect(figures.rules).toEqual([{ name: 'loan.1', when: 'risk > 5', verdict: 'veto', fired: 1, failed: 0 }]);
  expect(text).not.toContain('rightly');
  expect(readFileSync(out, 'utf8')).toBe('line,label,decision\n2,,REFUSED\n3,,APPROVED\n4,,EXPIRED\n');
});

test('without labels, the members vote by the thresholds in the file of --rules', async () => {
  const rules = 'rules: {loan: [{when: risk > 99, verdict: reject}]}\n';
  const votesWith = async (more) =>
    (await rehearse(['risk', '-2', '0'], '--rules', fileOf(rules + more, 'rules.yaml'))).figures.network;
  expect(await votesWith('')).toEqual({ approved: 1, rejected: 0, undecided: 1 });
  const strict = 'thresholds: {loan: {approveBelow: 0.01, rejectAbove: 0.4}}';
  expect(await votesWith(strict)).toEqual({ approved: 0, rejected: 1, undecided: 1 });
});

test('thresholds are not chosen without labels of both classes', async () => {
  await expect(rehearse(['risk', '9'], '--false-alarms', '1')).rejects.toMatchObject({ code: 'RECORD_LABEL' });
  await expect(rehearse(['risk,label', '9,1'])).rejects.toMatchObject({ code: 'MODEL_LABELS' });
});

test('Y and N are labels', async () => {
  expect((await rehearse(['risk,label', '9,Y', '-9,n', '-9,N'])).figures).toMatchObject({ records: 3, bad: 1 });
});

test.each([
  [[], 'APPROVED'],
  [['payee'], 'REFUSED'],
])('with exact: %j, a look-alike of a known payee is %s, as in a network', async (exact, decision) => {
  const kind = 'masked.pay';
  const json = (content) => fileOf(JSON.stringify(content));
  const schema = json({
    properties: { time: { type: 'string' }, payee: { type: 'string' }, amount: { type: 'number' } },
  });
  const rules = json({
    schemas: { [kind]: schema },
    masks: { [kind]: { open: ['amount', 'time'], shared: ['payee'], exact } },
    rules: { [kind]: [{ when: 'paid == 0 && amount > 1000', verdict: 'veto' }, { otherwise: 'approve' }] },
  });
  const windows = json({
    kind,
    time: 'time',
    late: 'any',
    windows: { paid: { by: 'payee', over: '9d', value: 'count', only: 'approved' } },
  });
  const rows = fileOf('time,payee,amount\n2026-06-02T09:00Z,a-b.example,50\n2026-06-03T09:00Z,ab.example,9000');
  const out = fileOf('');
  const text = await pq('rehearse', rows, '--rules', rules, '--windows', windows, '--out', out);
  expect(readFileSync(out, 'utf8')).toContain(`3,,${decision}`);
  expect(text.includes('exact: [payee]')).toBe(exact.length === 0);
});
