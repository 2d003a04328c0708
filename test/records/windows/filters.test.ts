import { expect, test } from 'vitest';
import { openWindowed } from '../../../src/backtest/windows/windowed-table.ts';
import { RecordReader } from '../../../src/records/reader.ts';
import { Rulebook } from '../../../src/records/rules/rulebook.ts';
import { decimalSum } from '../../../src/records/windows/decimal-sum.ts';
import { readWindowSets } from '../../../src/records/windows/window-set.ts';
import { withWindows } from '../../../src/records/windows/window-values.ts';
import { recount, seededPayments } from '../../member/windows/recount.ts';
import { seeded } from '../../support/random.ts';
import { fileOf } from '../../tables/files.ts';

const COUNT = { by: 'payer', over: '1d', value: 'count' };
const json = (content) => fileOf(JSON.stringify(content));
const setsOf = (windows) => readWindowSets([json({ kind: 'card', windows })]);

async function rowsOf(set, payments) {
  const file = fileOf(payments.map((each) => JSON.stringify(each)).join('\n'));
  return Array.fromAsync((await openWindowed(file, { windows: json(set) })).rows());
}

test.each([1, 2, 3])('where, only and for equal a plain recount in a table (seed %i)', async (seed) => {
  const { set, payments } = seededPayments(seed, 60, 20);
  const all = payments.map((data) => ({ data, outcomes: ['approved'] }));
  const values = (await rowsOf(set, payments)).map((row) => row.values);
  expect(values).toEqual(payments.map((data, i) => recount(set, all.slice(0, i), data)));
});

test('a record on which where cannot be computed counts, and gets no value itself', async () => {
  const set = { kind: 'card', time: 'time', windows: { web: { ...COUNT, where: 'channel == "web"' } } };
  const payment = { time: '2026-01-01T10:00:00Z', payer: 'A' };
  const [without, next] = await rowsOf(set, [payment, { ...payment, channel: 'till' }]);
  expect(without.problems).toMatchObject([{ cause: '"where" of web cannot be computed: channel is missing' }]);
  expect(next.values).toEqual([1]);
});

test.each([
  { where: 'amount > 1 and amount < 5' },
  { where: 'amount + 1' },
  { where: '' },
  { where: { amount: 1 } },
  { where: 'other > 1' },
  { only: 'APPROVED' },
  { only: ['approved'] },
  { only: null },
  { only: 'approved', value: 'reported' },
  { for: ['payee', 'shop'] },
  { for: '' },
  { for: 'other' },
])('a window with %j is refused by its name', async (entry) => {
  await expect(setsOf({ other: COUNT, mine: { ...COUNT, ...entry } })).rejects.toMatchObject({
    code: 'WINDOWS_INVALID',
    message: expect.stringContaining('the window mine'),
  });
});

test.each([
  ['spent > 100', 'reject', true],
  ['paid == 0', 'reject', true],
  ['paid == 0 && spent > 100', 'veto', true],
  ['spent > 300', 'reject', false],
  ['paid > 0', 'approve', false],
  ['spent <= 100', 'approve', false],
  ['spent <= 300', 'approve', true],
])('records in flight never help to approve: %s with the verdict %s fires: %s', async (when, verdict, fires) => {
  const paid = { ...COUNT, only: 'approved' };
  const sets = await setsOf({ paid, spent: { ...paid, value: 'sum(amount)' } });
  const rules = await Rulebook.of([{ kind: 'card', name: 'rule', when, verdict }], new Map(), sets);
  const record = withWindows(new RecordReader([]).of({ kind: 'card', data: {} }), sets[0], [
    { decided: 0, assumed: 1 },
    { decided: 50, assumed: 300 },
  ]);
  expect(rules.judge(record)).toEqual(fires ? { verdict, fired: ['rule'] } : undefined);
});

test('a rule sees a sum in whole cents, and a model sees the binary sum', async () => {
  const sets = await setsOf({ spent: { ...COUNT, value: 'sum(amount)' } });
  const rules = await Rulebook.of([{ kind: 'card', name: 'r', when: 'spent >= 1000', verdict: 'veto' }], new Map());
  const record = withWindows(new RecordReader([]).of({ kind: 'card', data: {} }), sets[0], [300.21 + 400.14 + 299.65]);
  expect(rules.judge(record)?.verdict).toBe('veto');
  expect(record.data.spent).toBeLessThan(1000);
});

test.each([
  ['ten cents', () => 10],
  ['large amounts', (random) => random.below(1e8)],
  ['credits and debits', (random) => random.below(20_000) - 10_000],
])('10 000 times %s add up exactly', (_, draw) => {
  const random = seeded(1);
  const wrong = [];
  let cents = 0;
  let sum = 0;
  for (let i = 0; i < 10_000; i++) {
    const amount = draw(random);
    cents += amount;
    sum += amount / 100;
    if (decimalSum(sum) !== cents / 100) wrong.push(sum);
  }
  expect(wrong).toEqual([]);
});
