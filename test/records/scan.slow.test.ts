import { expect, test } from 'vitest';
import { loadKernels } from '../../src/kernels/load.ts';
import { RecordReading } from '../../src/node/drive/record-reading.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { ProposalList } from '../../src/protocol/blocks/proposal-list.ts';
import { Column } from '../../src/records/column.ts';
import { RecordReader } from '../../src/records/reader.ts';
import { copyOfItem } from '../../src/records/record-copy.ts';
import { MAX_LAYOUT_NAMES } from '../../src/records/record-layout.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { scanOne } from '../support/proposal-lists.ts';
import { differencesOf, proposalOf, readingOf } from './scan-draws.ts';

const AMOUNT = { path: 'amount', wants: 'number' };
const columnOf = (field) => new Column(field.path, field.wants, field);
const causesOf = ({ counts: { scanned: _, ...causes } }) => Object.keys(causes).filter((cause) => causes[cause] > 0);

test('both builds of the kernel take no record that the reader refuses, and give the same values', async () => {
  const counts = {};
  for (let seed = 0; seed < 60; seed++) expect(await differencesOf(seed, counts)).toEqual([]);
  for (const [way, count] of Object.entries(counts)) expect(count, way).toBeGreaterThan(100);
});

test.each([
  ['a category', { path: 'city', wants: 'text', categories: ['', 'Zürich'] }, { city: 'Zürich' }, 'Zürich'],
  ['the empty category', { path: 'city', wants: 'text', categories: [''] }, { city: '' }, ''],
  ['a name with a blank', { path: 'Loan_Amount', wants: 'number', spelling: 'withoutSpaces' }, { 'Loan Amount': 5 }, 5],
  ['a name with a dot', { path: 'loan.amount', wants: 'number' }, { 'loan.amount': 5, loan: null }, 5],
  ['a nested field', { path: 'loan.amount', wants: 'number' }, { loan: { amount: 5 }, tags: [{ b: 1 }] }, 5],
  ['a number of 17 digits', AMOUNT, { amount: 0.30000000000000004, other: [1.2345678901234566e-9] }, 0.1 + 0.2],
  ['escapes', { path: 'a "b"', wants: 'text' }, { 'a "b"': 'c\\d\n\u0001' }, 'c\\d\n\u0001'],
  ['an absent field', AMOUNT, { tip: 1 }, undefined],
])('a record with %s is not parsed, with a key or without', (_, field, data, value) => {
  const { reading } = readingOf({ fields: [field] });
  for (const key of ['K-1', undefined])
    expect(scanOne(reading, proposalOf(data, key)).value(columnOf(field))).toBe(value);
  expect(causesOf(reading)).toEqual([]);
});

test('a field that a record has under two names is read as the full reader reads it', () => {
  const field = { path: 'loan.amount', wants: 'number' };
  const data = { loan: { amount: 5000 }, 'loan.amount': 5 };
  const scanned = scanOne(readingOf({ fields: [field] }).reading, proposalOf(data));
  expect(scanned.value(columnOf(field))).toEqual(new RecordReader([field]).of({ data }).value(columnOf(field)));
});

test('an empty category that is read as a number has the same problem in a scanned and in a parsed record', async () => {
  const field = { ...AMOUNT, categories: [''] };
  const schema = await schemaOf({ type: 'object', properties: { amount: { type: 'string' } } });
  const { reading, readers } = readingOf({ fields: [field], schema });
  const data = { amount: '' };
  const parsed = readers.of('card').of({ data });
  expect(scanOne(reading, proposalOf(data)).value(columnOf(field))).toEqual(parsed.value(columnOf(field)));
});

test('schemas as pq schema and Pydantic write them are checked in the row', async () => {
  const schema = await schemaOf({
    title: 'Payment',
    type: 'object',
    required: ['amount', 'time', 'shop'],
    additionalProperties: false,
    properties: {
      amount: { type: 'number', minimum: 0 },
      time: { type: 'string', format: 'date-time' },
      tip: { anyOf: [{ type: 'number' }, { type: 'null' }], default: null },
      shop: { $ref: '#/$defs/Shop' },
    },
    $defs: { Shop: { type: 'object', required: ['id'], properties: { id: { type: 'string', minLength: 1 } } } },
  });
  const { reading } = readingOf({ fields: [AMOUNT], schema });
  const good = { amount: 5, time: '2026-03-01T09:00:00Z', tip: null, shop: { id: 'T-1' } };
  expect(scanOne(reading, proposalOf(good)).breach).toBeUndefined();
  expect(causesOf(reading)).toEqual([]);
  const { time: _, ...timeless } = good;
  const changes = [{ amount: -1 }, { amount: '5' }, { time: 'now' }, { tip: 'no' }, { shop: { id: '' } }, { more: 1 }];
  for (const data of [timeless, ...changes.map((change) => ({ ...good, ...change }))])
    expect(scanOne(reading, proposalOf(data)), JSON.stringify(data)).toBeUndefined();
  expect(reading.counts).toMatchObject({ scanned: 1, schema: 7 });
});

test.each([
  ['name', { Amount: 5 }],
  ['shape', { loan: [5] }],
  ['bytes', { other: { '\uffee': 1, '😀': 2 } }],
])('a record that leaves the quick path is counted with the cause %s', (cause, data) => {
  const { reading } = readingOf({ fields: [AMOUNT, { path: 'loan.rate', wants: 'number' }] });
  expect(scanOne(reading, proposalOf(data))).toBeUndefined();
  expect(causesOf(reading)).toEqual([cause]);
});

test("one client's many names do not keep other records from the quick path for good", () => {
  const { reading } = readingOf({ fields: [AMOUNT] });
  const namesOf = (batch) => Object.fromEntries(Array.from({ length: 256 }, (_, i) => [`n${batch}_${i}`, 1]));
  for (let batch = 0; batch < (3 * MAX_LAYOUT_NAMES) / 256; batch++) scanOne(reading, proposalOf(namesOf(batch)));
  const honest = proposalOf({ amount: 5 });
  for (let i = 0; i < 4096; i++) scanOne(reading, honest);
  expect(scanOne(reading, honest).value(columnOf(AMOUNT))).toBe(5);
});

test('a list is read without parsing the rest of its record', () => {
  const field = { path: 'items', wants: 'value' };
  const { reading } = readingOf({ fields: [field] });
  const items = [{ name: 'é"]', price: 1.5 }, [], null];
  expect(scanOne(reading, proposalOf({ a: 'é', items, z: [] })).value(columnOf(field))).toEqual(items);
  expect(causesOf(reading)).toEqual([]);
});

test.each([0, 1, 63, 64, 500])('the scanner counts a list of %i items, but not what is inside them', (length) => {
  const field = { path: 'items', wants: 'value', isCounted: true };
  const items = Array.from({ length }, (_, i) => [[1, 2], { a: 1, b: 2 }, 'x,y'][i % 3]);
  const { reading } = readingOf({ fields: [field] });
  expect(scanOne(reading, proposalOf({ items })).value(columnOf(field))).toHaveLength(length);
  expect(causesOf(reading)).toEqual([]);
});

test('the scan of a taken record serves its vote, unless the policy has changed', () => {
  let { readers } = readingOf({ fields: [AMOUNT] });
  const kernels = loadKernels();
  const reading = new RecordReading({ kernels, readers: () => readers, rules: {} });
  const taken = ProposalList.in(Payload.encode(kernels, [proposalOf({ amount: 5 }), proposalOf({ amount: 6 })]));
  const [, second] = reading.take(taken);
  expect(reading.scanAll(taken.slice(1, 2))[0]).toBe(second);
  expect(reading.counts.scanned).toBe(2);
  ({ readers } = readingOf({ fields: [AMOUNT] }));
  expect(reading.scanAll(taken).map(({ reader }) => reader === readers.of('card'))).toEqual([true, true]);
});

test("users' code can copy a scanned record", () => {
  const { reading } = readingOf({ fields: [AMOUNT] });
  expect({ ...copyOfItem(scanOne(reading, proposalOf({ amount: 5 }))) }).toEqual({ kind: 'card', data: { amount: 5 } });
  expect(causesOf(reading)).toEqual(['whole']);
});
