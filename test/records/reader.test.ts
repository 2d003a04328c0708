import { expect, test } from 'vitest';
import { Column } from '../../src/records/column.ts';
import { RecordReader } from '../../src/records/reader.ts';
import { Unusable } from '../../src/records/values.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';

const UNUSABLE = expect.any(Unusable);

/** Reads the record alone and in a batch, which must agree. */
function read(data, path, type, facts = {}, others = []) {
  const reader = new RecordReader([
    { path, wants: 'value', ...facts },
    ...others.map((other) => ({ path: other, wants: 'number' })),
  ]);
  const column = new Column(path, type, facts);
  const [, second] = reader.read([{ data: {} }, { data }]);
  second.value(new Column(path, 'value'));
  expect(second.value(column)).toEqual(reader.of({ data }).value(column));
  return second.value(column);
}

test.each([
  ['number', true, 1],
  ['number', '5000.00', UNUSABLE],
  ['number', { value: 1 }, UNUSABLE],
  ['number', null, undefined],
  ['text', ' B', ' B'],
  ['text', '', undefined],
  ['id', 4711, '4711'],
  ['id', ' Ｂ\u00a0\u200b1\t', 'B 1'],
  ['id', '4711.0', '4711'],
  ['id', '1.10', '1.10'],
  ['id', 'T\u201111\0', 'T-11'],
  ['id', '+1555', '+1555'],
  ['id', '12E3', '12E3'],
  ['id', ' ', undefined],
  ['id', '4,11111E+15', UNUSABLE],
  ['id', 2 ** 60, UNUSABLE],
  ['id', ['B'], UNUSABLE],
  ['time', '2026-03-01T03:00', Date.UTC(2026, 2, 1, 3)],
  ['time', '2026-03-01 03:00:00.25-05:30', Date.UTC(2026, 2, 1, 8, 30, 0, 250)],
  ['time', '0099-01-01', Date.parse('0099-01-01T00:00:00Z')],
  ['time', '2026-02-31', UNUSABLE],
  ['time', 1_780_000_000, UNUSABLE],
])('as the type %s, %j is read as %s', (type, x, expected) => {
  expect(read({ x }, 'x', type)).toEqual(expected);
});

test("a window replaces a client's field of the same name", () => {
  const record = new RecordReader([{ path: 'spent', wants: 'number' }]).of({ data: { spent: 0 } });
  const windowed = withWindows(record, { windows: [{ name: 'spent' }] }, [5000]);
  expect(windowed.value(new Column('spent', 'number'))).toBe(5000);
});

test.each([
  ['größe', { GRÖSSE: 5 }, UNUSABLE],
  ['amount', { Amount: 5 }, UNUSABLE],
  ['amount', { ' amount': 5 }, UNUSABLE],
  ['amount', { amount: 1, AMOUNT: 5 }, UNUSABLE],
  ['amount', { amount: 5, AMOUNT: 5 }, 5],
  ['amount', { Amount: null }, undefined],
  ['amount', { 'amount.value': 5 }, UNUSABLE],
  ['a.b', { 'a.b': 5 }, 5],
  ['a.b', { 'a.b': 5, a: { b: 1 } }, UNUSABLE],
  ['a.b', { A: { b: 5 } }, UNUSABLE],
  ['a.b', { a: { 'b ': 5 } }, UNUSABLE],
  ['a.b', { a: [{ b: 5 }] }, UNUSABLE],
  ['a.b', { a: 5 }, UNUSABLE],
  ['a.b', { a: { c: 5 } }, undefined],
  ['a.1', { a: [5] }, undefined],
])('the field %s of %j is read as %s', (path, data, expected) => {
  expect(read(data, path, 'number')).toEqual(expected);
});

test.each([{}, { wants: 'number' }, { use: 'id' }])(
  'a name with dots is a part of a field with %j, unless pandas has numbered it',
  (facts) => {
    const cells = ['a.1', 'a.0', 'a.b.c', 'a\uff0eb'].map((name) => read({ [name]: 5 }, 'a', 'number', facts));
    expect(cells).toEqual([undefined, UNUSABLE, UNUSABLE, UNUSABLE]);
  },
);

test('a policy may read two names that differ only in capitals, also in different parts', () => {
  const data = { x: 1, X: 2 };
  expect(read(data, 'x', 'number', {}, ['X'])).toBe(1);
  const [one, other] = ['x', 'X'].map((path) => new RecordReader([{ path, wants: 'number' }]));
  expect(one.of(other.of({ data })).value(new Column('x', 'number'))).toBe(1);
});

test('an empty text is a value for a model that knows this category', () => {
  expect(read({ x: '' }, 'x', 'text', { categories: ['', 'a'] })).toBe('');
});

test.each(['exported', 'withoutSpaces'])(
  'a name in the spelling %s finds its field, and notices other capitals',
  (spelling) => {
    const records = [{ 'Loan Amount': 5 }, { 'loan amount': 5 }, { 'Loan Amount ': 5 }];
    expect(records.map((data) => read(data, 'Loan_Amount', 'number', { spelling }))).toEqual([5, UNUSABLE, UNUSABLE]);
  },
);

test("a client cannot fill a missing window under a library's other spelling of its name", () => {
  const facts = { path: 'count_1h', wants: 'number', spelling: 'withoutSpaces' };
  const item = { data: { 'count 1h': 0 } };
  const record = withWindows(new RecordReader([facts]).of(item), { windows: [{ name: 'count_1h' }] }, [null]);
  expect(record.value(new Column('count_1h', 'number', facts))).toBeUndefined();
});
