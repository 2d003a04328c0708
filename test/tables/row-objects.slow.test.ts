/** A row that is no longer flat costs several times as much. These tests count such rows, and the objects of flat ones. */
import { afterEach, expect, test, vi } from 'vitest';
import { FieldTally } from '../../src/agent/features/field-tally.ts';
import { generator } from '../../src/agent/training/random.ts';
import { recordsOf } from '../../src/backtest/model/records.ts';
import { openWindowed } from '../../src/backtest/windows/windowed-table.ts';
import { FieldReader } from '../../src/records/fields.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { FlatTableRow } from '../../src/tables/flat-rows.ts';
import { plainRow } from '../../src/tables/row.ts';
import { schemaRows, withDeclaredTypes } from '../../src/tables/schema-rows.ts';
import { openTable } from '../../src/tables/table.ts';
import { zoneOf } from '../../src/tables/zone.ts';
import { zonedRows } from '../../src/tables/zoned-rows.ts';
import { fileOf } from './files.ts';

afterEach(() => vi.restoreAllMocks());

const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const csvOf = (header, rows) => fileOf([header, ...rows].map((cells) => cells.join()).join('\n'));

/** Reads a table as `pq model score` does. `objects`: the lines of the rows that became objects. */
async function scored(file, paths, options = {}) {
  const [sample] = await Array.fromAsync(recordsOf(await openTable(fileOf('a\n1\n')), { label: 'label' }));
  const spies = [FlatTableRow.prototype, Object.getPrototypeOf(sample.item)].map((each) =>
    vi.spyOn(each, 'data', 'get'),
  );
  const records = await Array.fromAsync(recordsOf(await openWindowed(file, options), { label: 'label' }));
  const reader = new FieldReader(paths.map((path, i) => ({ path, wants: 'number', isOptional: i > 0 })));
  const sound = records.filter(({ problems }) => problems.length === 0);
  const { rows, places } = reader.readAll(sound.map(({ item }) => item));
  const tally = new FieldTally(reader);
  for (const [i, { item, line }] of sound.entries()) tally.add(item, line, places.includes(i));
  const asked = new Set(spies.flatMap(({ mock }) => mock.contexts));
  const objects = records.filter(({ item, row }) => !item.flat || asked.has(item) || asked.has(row.own ?? row));
  return { records, rows, objects: objects.map(({ line }) => line) };
}

test('a table of 400 columns makes no object, although its longest cells together exceed the limit of a record', async () => {
  const names = times(400, (i) => `m${i}`);
  const rows = times(50, (row) => names.map((_, i) => (i % 50 === row ? '1e-9' : (row + i) / 4)));
  const { objects, rows: read } = await scored(csvOf(names, rows), names);
  expect(objects).toEqual([]);
  expect(read.rows()).toEqual(rows.map((cells) => cells.map(Number)));
});

test('gaps, an empty column and a misspelt field make no object', async () => {
  const rows = times(200, (i) => [i % 7 === 0 ? '' : i, i % 3 === 0 ? 'NA' : i, '', i % 2]);
  const { objects, rows: read } = await scored(csvOf(['a', 'b.c', 'd', 'label'], rows), ['a', 'b.c', 'd', 'other']);
  expect(objects).toEqual([]);
  expect(read.length).toBe(171);
});

test('a bad cell, a short row and a long text each cost only their own row', async () => {
  const rows = times(300, (i) => [i, 'note']);
  rows[10] = ['ten', 'note'];
  rows[20] = [20];
  rows[30] = [30, 'x'.repeat(3000)];
  rows[40] = [40, 'x'.repeat(9000)];
  const { objects, records } = await scored(csvOf(['a', 'note'], rows), ['a']);
  expect(objects).toEqual([12, 22, 32, 42]);
  expect(records.flatMap(({ problems }) => problems.map(({ line, code }) => [line, code]))).toEqual([
    [12, 'RECORD_NUMBER'],
    [22, 'RECORD_COLUMNS'],
    [42, 'RECORD_VALUE'],
  ]);
});

test('windows are columns beside those of the table, and replace a column of their name', async () => {
  const windows = { n: { by: 'card', over: '1d', value: 'count' } };
  const file = fileOf(JSON.stringify({ kind: 'card', time: 'time', windows }), 'windows.json');
  const rows = times(40, (i) => [i === 39 ? 'never' : `2024-03-01T10:00:${10 + i}Z`, `c${i % 2}`, -1]);
  const { objects, rows: read } = await scored(csvOf(['time', 'card', 'n'], rows), ['n'], { windows: file });
  expect(objects).toEqual([41]);
  expect(read.rows().flat()).toEqual(times(39, (i) => 1 + (i >> 1)));
});

test('computed fields are columns too, and one that cannot be computed costs only its row', async () => {
  const windows = { n: { by: 'card', over: '1d', value: 'count' } };
  const fields = { part: 'amount / parts', weighed: 'part * n' };
  const file = fileOf(JSON.stringify({ kind: 'card', time: 'time', windows, fields }), 'windows.json');
  const rows = times(20, (i) => [`2024-03-01T10:00:${10 + i}Z`, 'c', 3.5, i === 19 ? 0 : 2, -1]);
  const table = csvOf(['time', 'card', 'amount', 'parts', 'weighed'], rows);
  const { objects, records, rows: read } = await scored(table, ['weighed'], { windows: file });
  expect(objects).toEqual([21]);
  expect(read.rows().flat()).toEqual(times(19, (i) => 1.75 * (i + 1)));
  const data = { time: rows[1][0], card: 'c', amount: 3.5, parts: 2, n: 2, part: 1.75, weighed: 3.5 };
  expect(plainRow(records[1].row)).toEqual({ line: 3, data, values: [2], problems: [] });
});

const COLUMNS = ['a', 'b', 'o.x', 'o.y', 'p.x', 'time', 'o.time', 'A'];
const CELLS = [
  ['0', '1'],
  ['1', '2.5', '-3'],
  ['x', '007', '5'],
  ['true', 'false'],
  ['4', '4', '4', 'four'],
];
const TIMES = ['2024-03-01 10:00:00', '2024-03-01T10:00:00+02:00', '2024-03-31 02:30:00', 'NaT'];
const BERLIN = zoneOf('Europe/Berlin');
const TYPES = ['number', 'integer', 'string', 'boolean', ['number', 'null'], ['string', 'integer']];
const LIMITS = [{}, {}, {}, {}, { minimum: 1 }, { minLength: 2 }, { enum: [0, 1, 'x'] }, { multipleOf: 2 }];

test('a schema and a zone give the same rows by columns as by objects', async () => {
  const counts = { flat: 0, other: 0 };
  for (let seed = 1; seed <= 120; seed++) {
    const random = generator(seed);
    const pick = (list) => list[Math.floor(random() * list.length)];
    const some = (list) => list.filter(() => random() < 0.6);
    const names = ['id', ...some(COLUMNS)];
    const cells = names.map((name) => [...(name.endsWith('time') ? TIMES : pick(CELLS)), ...pick([[], [], ['']])]);
    const file = csvOf(
      names,
      times(12, () => cells.map(pick)),
    );
    const fieldOf = (name) =>
      name === 'time' ? { type: 'string', format: 'date-time' } : { type: pick(TYPES), ...pick(LIMITS) };
    const objectOf = (all, more) => ({
      type: 'object',
      properties: { ...Object.fromEntries(some(all).map((name) => [name, fieldOf(name)])), ...more },
      required: all.filter(() => random() < 0.1),
      additionalProperties: random() < 0.4,
    });
    const inner = pick([{}, { o: objectOf(['x', 'y', 'time']) }, { 'o.x': {} }]);
    const schema = await schemaOf(objectOf(['a', 'b', 'time', ...pick([[], ['o']])], { id: {}, ...inner }));
    const options = withDeclaredTypes({
      schemaFor: () => schema,
      key: pick([undefined, 'a']),
      keep: pick([[], [], ['b']]),
    });
    const table = await openTable(file, { ...options, schemaFor: undefined });
    async function* asObjects() {
      for await (const batch of table.batches()) yield batch.map(plainRow);
    }
    const [actual, expected] = await Array.fromAsync([table, { ...table, batches: asObjects }], async (rows) => {
      const fitted = await schemaRows(await zonedRows(rows, options, BERLIN, []), options, []);
      return (await Array.fromAsync(fitted.batches())).flat();
    });
    const shown = ({ line, data, aside, problems }) => ({ line, data, aside: new Map(aside), problems });
    expect(actual.map(shown), `seed ${seed}`).toEqual(expected.map(shown));
    for (const { flat } of actual) counts[flat ? 'flat' : 'other']++;
  }
  expect(Math.min(counts.flat, counts.other)).toBeGreaterThan(100);
});

test('the check of a schema makes an object only of a doubtful row', async () => {
  const number = { type: 'number', minimum: 0 };
  const o = { type: 'object', properties: { x: number, y: { type: 'string' } } };
  const schema = await schemaOf({ type: 'object', properties: { a: number, o }, required: ['a', 'o'] });
  const asked = [];
  const breachOf = (data) => {
    asked.push(data.id);
    return schema.breachOf(data);
  };
  const rows = [
    ['fits', 1, 2, 'y'],
    ['lacks-y', 1, 2, ''],
    ['lacks-x', 1, '', 'y'],
    ['lacks-o', 1, '', ''],
    ['lacks-a', '', 2, 'y'],
    ['negative', 1, -2, 'y'],
  ];
  const file = csvOf(['id', 'a', 'o.x', 'o.y'], rows);
  const table = await openTable(file, { schema: { ...schema, breachOf, breachOfDocument: breachOf } });
  const read = (await Array.fromAsync(table.batches())).flat();
  expect(read.map(({ problems }) => problems[0]?.cause)).toEqual([
    ...[undefined, undefined, undefined],
    ...['o is missing', 'a is missing', 'o.x must be >= 0'],
  ]);
  expect(new Set(asked)).toEqual(new Set(['lacks-x', 'lacks-o', 'lacks-a', 'negative']));
  const stricter = await openTable(file, { schema: { ...schema, breachOf: () => 'it is forbidden' } });
  const [first] = await Array.fromAsync(stricter.rows());
  expect(first.problems).toMatchObject([{ cause: 'it is forbidden' }]);
});
