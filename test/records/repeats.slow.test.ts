/** A record that comes again, or that shares a key with an imported row, must not pass as counted when no window has it. */
import { expect, test } from 'vitest';
import { CountedRecords } from '../../src/member/windows/counted-records.ts';
import { Counter } from '../../src/records/windows/counter.ts';
import { seriesFor } from '../../src/records/windows/series.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { memoryPages } from '../support/memory-pages.ts';
import { minutesAgo, policyNode } from './policy-node.ts';

const SET = {
  kind: 'card',
  time: 'time',
  late: 'any',
  windows: { spent: { by: 'card', over: '1d', value: 'sum(amount)' } },
};
const POLICY = {
  windows: [SET],
  rules: { card: [{ when: 'spent > 1000', verdict: 'reject' }, { otherwise: 'approve' }] },
};
const payment = (amount, more = {}) => ({ card: 'A', amount, time: minutesAgo(0), ...more });

test('a record that lay too far ahead at first counts once when it is repeated', async () => {
  const { act, seen } = await policyNode({ ...POLICY, watched: ['spent'] });
  await act(payment(10));
  const early = payment(5000, { time: minutesAgo(-5.05) });
  await expect
    .poll(async () => [await act(early, 'k'), seen.at(-1).spent], { interval: 500, timeout: 30_000 })
    .toEqual(['NO', 5010]);
  await act(payment(1));
  expect(seen.at(-1).spent).toBe(5011);
});

test('a repeated record whose page is deleted still counts itself', () => {
  const set = parseWindowSet(SET);
  const counter = new Counter(
    set,
    seriesFor(set, [], () => 1),
    memoryPages(),
    'secret',
  );
  const record = counter.place(counter.read(payment(5000)), Date.now(), true);
  expect(counter.valuesOf(record, { countedMs: record.timeMs })).toEqual([5000]);
});

test('an imported row hides no other payment of the same member under its key', async () => {
  const { act, call, seen } = await policyNode({ ...POLICY, watched: ['spent'] });
  const imported = (key, data) =>
    call('ImportWindows', { kind: 'card', rows: [{ record: { kind: 'card', key, data } }] });
  await imported('1', payment(400, { card: 'B', time: minutesAgo(1200) }));
  await imported('2', payment(20));
  for (const key of ['1', '2', '3']) await act(payment(400), key);
  expect(seen.map(({ spent }) => spent)).toEqual([420, 820, 1220]);
  expect(await imported('3', payment(400, { card: 'C' }))).toEqual({ counted: 1, variants: 1 });
  const time = minutesAgo(0);
  await imported('4', payment(100, { card: 'D', time: minutesAgo(727) }));
  await imported('5', { card: 'D', time });
  for (const key of ['4', '5', '6']) await act(payment(100, { card: 'D', time }), key);
  expect(seen.at(-1).spent).toBe(400);
  const hourBefore = payment(7, { time: new Date(Date.parse(time) - 3_600_000).toISOString() });
  expect([await imported('5', hourBefore), await imported('5', hourBefore)]).toEqual([
    { counted: 1, reusedKeys: 1 },
    { known: 1 },
  ]);
  for (const answer of [{ counted: 1, variants: 1 }, { known: 1 }])
    expect(await imported('1', payment(5, { card: 'B', time }))).toEqual(answer);
});

test('imported rows with one key and time count if their values differ, and each only once', async () => {
  const { call } = await policyNode({ windows: [SET] });
  const time = minutesAgo(60);
  const rows = [payment(100, { time }), payment(800, { time }), payment(50, { time, card: 'B' })];
  const imported = (some) =>
    call('ImportWindows', { kind: 'card', rows: some.map((data) => ({ record: { key: 'k5', data } })) });
  expect(await imported(rows.slice(0, 1))).toEqual({ counted: 1 });
  expect(await imported(rows.slice(1))).toEqual({ counted: 2, variants: 2 });
  expect(await imported(rows.toReversed())).toEqual({ known: 3 });
  const shown = await call('ShowWindows', { kind: 'card', data: { card: rows[0].card } });
  expect(shown.windows[0].value).toBe(900);
});

test('an imported row that corrects a decided record is reported', async () => {
  const { act, call } = await policyNode(POLICY);
  const time = minutesAgo(1);
  await act(payment(900, { time }), 'k');
  const rows = [{ record: { key: 'k', data: payment(90, { time }) } }];
  expect(await call('ImportWindows', { kind: 'card', rows })).toEqual({ counted: 1, variants: 1 });
});

test('a new window changes nothing about which imported rows of one key and time are the same', async () => {
  const { agent, call } = await policyNode({ windows: [SET] });
  const time = minutesAgo(60);
  const [first, second] = [payment(600, { time, shop: 's' }), payment(900, { time, card: 'Z', shop: 's' })];
  const imported = (...some) =>
    call('ImportWindows', { kind: 'card', rows: some.map((data) => ({ record: { key: 'k2', data } })) });
  const shown = async (card) =>
    (await call('ShowWindows', { kind: 'card', data: { card, shop: 's' } })).windows.map(({ value }) => value);
  await imported(first);
  const atShop = { by: 'shop', over: '1d', value: 'count' };
  agent.use({ windows: [parseWindowSet({ ...SET, windows: { ...SET.windows, atShop } })] });
  await imported(second);
  await imported(first, second);
  expect(await imported(second, first)).toEqual({ known: 2 });
  await expect
    .poll(() => Promise.all(['A', 'Z'].map(shown)))
    .toEqual([
      [600, 2],
      [900, 2],
    ]);
});

test('an empty cell tells two imported rows without keys apart', async () => {
  const atShop = { by: 'shop', over: '1d', value: 'count' };
  const { call } = await policyNode({ windows: [{ ...SET, windows: { ...SET.windows, atShop } }] });
  const time = minutesAgo(60);
  for (const [run, more] of [{ shop: 's' }, {}, { shop: '' }, { shop: 's' }].entries())
    await call('ImportWindows', {
      kind: 'card',
      run: run + 1,
      rows: [{ record: { data: payment(600, { time, ...more }) } }],
    });
  expect((await call('ShowWindows', { kind: 'card', data: { card: 'A' } })).windows[0]).toMatchObject({ value: 1200 });
});

test('an import through the API is checked against the schema', async () => {
  const schema = { required: ['memo'], properties: { card: {}, time: {}, memo: {}, amount: { minimum: 0 } } };
  const { call } = await policyNode({ ...POLICY, schemas: { card: schema } });
  const imported = (amount) =>
    call('ImportWindows', { kind: 'card', rows: [{ record: { kind: 'card', data: payment(amount) } }] });
  await expect(imported(-5000)).rejects.toMatchObject({ code: 'RECORD_SCHEMA' });
  expect(await imported(5)).toEqual({ counted: 1 });
});

test('a deleted record is no imported row of a later time', () => {
  const decision = { proposer: 'alice', entry: { timeMs: 1e9 }, record: () => undefined };
  const counted = new CountedRecords(
    { archive: { mayHaveKey: () => true, byKey: () => [decision].values() }, name: () => 'alice' },
    { series: [] },
  );
  const found = [1e9, 2e9].map((timeMs) => counted.decisionOfRow(Uint8Array.of(1), { timeMs, values: [] }));
  expect(found).toEqual([decision, undefined]);
});

test('an import that names no kind is refused', async () => {
  const { call } = await policyNode(POLICY);
  await expect(call('ImportWindows', { rows: [{ record: { data: payment(5) } }] })).rejects.toMatchObject({
    code: 'RECORD_KIND',
  });
});

test('rows without keys that only a new window tells apart count once in any order', async () => {
  const { agent, call } = await policyNode({ windows: [SET] });
  const time = minutesAgo(60);
  const rows = [{}, { shop: 's' }, { shop: 't' }].map((more) => ({ record: { data: payment(5, { time, ...more }) } }));
  const imported = (...order) => call('ImportWindows', { kind: 'card', rows: order.map((i) => rows[i]) });
  await imported(0, 1, 2);
  const atShop = { by: 'shop', over: '1d', value: 'count' };
  agent.use({ windows: [parseWindowSet({ ...SET, windows: { ...SET.windows, atShop } })] });
  await imported(0, 1, 2);
  for (const order of [[1, 2, 0], [2, 0, 1], [2]]) expect(await imported(...order)).toEqual({ known: order.length });
  const shown = () => call('ShowWindows', { kind: 'card', data: { card: 'A', shop: 's' } });
  await expect.poll(async () => (await shown()).windows.map(({ value }) => value)).toEqual([15, 1]);
});

test('rows without keys count once, also if the amount of one is the fee of another', async () => {
  const { agent, call } = await policyNode({ windows: [SET] });
  const time = minutesAgo(60);
  const rows = [
    [0, 900],
    [900, 0],
    [900, 900],
    [900, 0],
  ].map(([amount, fee]) => ({ record: { data: payment(amount, { time, fee }) } }));
  const imported = (some) => call('ImportWindows', { kind: 'card', rows: some });
  await imported(rows);
  const fees = { by: 'card', over: '7d', value: 'sum(fee)' };
  agent.use({ windows: [parseWindowSet({ ...SET, windows: { ...SET.windows, fees } })] });
  await imported(rows);
  for (const order of [rows, rows.toReversed()]) expect(await imported(order)).toEqual({ known: 4 });
  const shown = () => call('ShowWindows', { kind: 'card', data: { card: 'A' } });
  await expect.poll(async () => (await shown()).windows.map(({ value }) => value)).toEqual([2700, 1800]);
});
