/** A check on a record whose windows still depend on records in flight. */
import { expect, test } from 'vitest';
import { moduleOfCheck } from '../../src/agent/check.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { RecordReader } from '../../src/records/reader.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';

const SUM = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const SET = parseWindowSet({ kind: 'card', windows: { spent: SUM, released: SUM } });
const OPEN = { decided: 0, assumed: 600 };

async function judge(check, amount = 600) {
  let calls = 0;
  const counted = (item) => ++calls && check(item);
  const record = new RecordReader([]).of(recordData({ kind: 'card', data: { card: 'C-1', amount } }));
  const { verdict } = await moduleOfCheck('limit', counted, ['card'])(withWindows(record, SET, [OPEN, OPEN]), {});
  return { verdict, calls };
}

test.each([
  ['its data', ({ data }) => data.spent + data.amount <= 1000],
  ['its text', async ({ text }) => JSON.parse(text).data.spent + JSON.parse(text).data.amount <= 1000],
  ['a copy', ({ data }) => structuredClone(data).spent + data.amount <= 1000],
  ['two windows', ({ data }) => data.spent - data.released + data.amount <= 1000],
  ['a window that it reads only after another', ({ data }) => data.released === 0 || data.spent + data.amount <= 1000],
])('a check that takes its limit from %s counts the records in flight', async (_, check) => {
  expect((await judge(check, 401)).verdict).toBe('reject');
  expect((await judge(check, 400)).verdict).toBe('abstain');
});

test('a check is asked again only for the windows that it reads', async () => {
  expect((await judge(({ data }) => data.amount > 0)).calls).toBe(1);
  expect((await judge(({ data }) => data.spent >= 0)).calls).toBe(2);
});
