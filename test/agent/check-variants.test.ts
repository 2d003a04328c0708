/** Checks and modules on a record whose windows depend on records in flight, or on the spelling of its id. */
import { expect, test, vi } from 'vitest';
import { moduleOfCheck } from '../../src/agent/check.ts';
import { ModuleSet } from '../../src/agent/modules.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { RecordReader } from '../../src/records/reader.ts';
import { SetCompiler } from '../../src/records/windows/set-compiler.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { withLoose, withWindows } from '../../src/records/windows/window-values.ts';

const SUM = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const SET = parseWindowSet(
  { kind: 'card', windows: { spent: SUM, released: SUM }, fields: { left: '1000 - spent' } },
  SetCompiler,
);
const OPEN = { decided: 0, assumed: 600 };

function recordWith(values, amount = 600, set = SET) {
  return withWindows(new RecordReader([]).of(recordData({ kind: 'card', data: { card: 'C-1', amount } })), set, values);
}

async function judge(check, amount = 600, values = [OPEN, OPEN], windows = ['spent', 'released', 'left']) {
  let calls = 0;
  const counted = (item) => ++calls && check(item);
  const { verdict } = await moduleOfCheck(
    'limit',
    counted,
    ['card'],
    undefined,
    windows,
  )(recordWith(values, amount), {});
  return { verdict, calls };
}

test.each([
  ['its data', ({ data }) => data.spent + data.amount <= 1000],
  ['its text', async ({ text }) => JSON.parse(text).data.spent + JSON.parse(text).data.amount <= 1000],
  ['a copy', ({ data }) => structuredClone(data).spent + data.amount <= 1000],
  ['a computed field', ({ data }) => data.amount <= data.left],
  ['two windows', ({ data }) => data.spent - data.released + data.amount <= 1000],
  ['a window that it reads only after another', ({ data }) => data.released === 0 || data.spent + data.amount <= 1000],
])('a check that takes its limit from %s counts the records in flight', async (_, check) => {
  expect((await judge(check, 401)).verdict).toBe('reject');
  expect((await judge(check, 400)).verdict).toBe('abstain');
});

test('a check is asked again only for the windows that it names, also through a computed field', async () => {
  const callsWith = async (windows) => (await judge(({ text }) => text !== '', 1, [OPEN, OPEN], windows)).calls;
  expect(await callsWith([])).toBe(1);
  expect(await callsWith(['spent'])).toBe(2);
  expect(await callsWith(['left'])).toBe(2);
  expect(await callsWith(['spent', 'released'])).toBe(4);
});

test.each(['spent', 'left'])('a check fails if it computes with %s, and has not named it', async (name) => {
  const judging = judge(({ data }) => data[name] >= 0, 1, [0, 0], ['released']);
  await expect(judging).rejects.toThrow(/does not name it/);
});

test.each(['unknown', 'late', 'no time', null, { decided: 0, assumed: 'unknown' }])(
  'a check is not called if its window is %j, so it cannot pass a copy of that value',
  async (value) => {
    const check = vi.fn(() => true);
    for (const name of ['spent', 'left']) await expect(judge(check, 1, [value, 0], [name])).rejects.toThrow(/unknown/);
    expect(check).not.toHaveBeenCalled();
  },
);

test('a check gets the loose value of a window that is missing for the exact id', async () => {
  const set = parseWindowSet({ kind: 'card', windows: { largest: { ...SUM, value: 'max(amount)' } } });
  const check = ({ data }) => data.largest === undefined || data.largest < 500;
  const module = moduleOfCheck('limit', check, ['card'], undefined, ['largest']);
  expect((await module(recordWith([withLoose(null, 600)], 1, set), {})).verdict).toBe('reject');
});

test('a check that reads many windows of a respelt id gets a number for each', async () => {
  const names = [...'abcdefghij'];
  const set = parseWindowSet({ kind: 'card', windows: Object.fromEntries(names.map((name) => [name, SUM])) });
  const values = names.map(() => withLoose(0, 1));
  const verdictAt = async (limit) => {
    const check = ({ data }) => names.reduce((sum, name) => sum + data[name], 0) <= limit;
    return (await moduleOfCheck('limit', check, ['card'], undefined, names)(recordWith(values, 1, set), {})).verdict;
  };
  expect(await verdictAt(10)).toBe('abstain');
  expect(await verdictAt(9)).toBe('reject');
});

test('a module that gets a total from another module is asked with each value of its window', async () => {
  const modules = new ModuleSet();
  modules.add(
    'total',
    ({ data }) => {
      data.total = data.spent + data.amount;
      return { verdict: 'abstain', weight: 0 };
    },
    ['card'],
    'module',
    ['spent'],
  );
  modules.add(
    'limit',
    ({ data }) => ({ verdict: data.total > 1000 ? 'reject' : 'approve', weight: 1 }),
    ['card'],
    'module',
    ['spent'],
  );
  const budget = { limitMs: 60_000, untilMs: Infinity, signal: new AbortController().signal, onFailure() {} };
  const sums = await modules.ask(
    [400, 401].map((amount) => recordWith([withLoose(0, 600), 0], amount)),
    budget,
  );
  expect(sums.map(({ rejectWeight }) => rejectWeight)).toEqual([0, 1]);
});
