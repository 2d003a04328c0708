/** No value changes its zone, its unit or its letters on the way from a file to a record. */
import { expect, test } from 'vitest';
import { requireVetoColumns } from '../../src/backtest/model/rule-columns.ts';
import { withCheckedTypes } from '../../src/tables/parquet-types.ts';
import { fileOf, read, readFile } from './files.ts';

const readTypes = (name, options) => readFile(`${import.meta.dirname}/fixtures/types/${name}.parquet`, options);
const column = (element, more = {}) => ({
  schema: [
    { name: 'root', num_children: 1 },
    { name: 'time', ...element },
  ],
  ...more,
});

test("Spark's times are the moments that other writers store in UTC", async () => {
  const { data } = await readTypes('int96');
  expect(data).toEqual((await readTypes('utc')).data);
  expect(data[0].time).toBe('2026-06-30T22:30:00.000Z');
});

test("an INT96 stays a local time if Arrow's note gives it no zone", async () => {
  const { data } = await readTypes('arrow-int96');
  expect(data).toEqual([{ tags: ['a'], local: '2026-01-15T23:30:00', utc: '2026-01-15T23:30:00.000Z' }]);
});

test("an INT96 stays a local time if only pandas' note gives it no zone", async () => {
  expect((await readTypes('pandas-int96')).data).toEqual([{ local: '2026-01-15T23:30:00' }]);
});

test("DuckDB's endless times and its times of day keep their meaning", async () => {
  const { data } = await readTypes('duckdb');
  expect(data).toEqual([{ day: 'infinity', time: '-infinity', utc: '11:05:00Z', local: '13:05:00' }]);
});

test('a file with an Int128 is refused for its type, and not as damaged', async () => {
  await expect(readTypes('int128')).rejects.toMatchObject({ code: 'FILE_FORMAT' });
});

test.for([
  [{ type: 'INT64', converted_type: 'TIMESTAMP_MILLIS' }, 'parquet-mr', true],
  [{ type: 'INT64', converted_type: 'TIMESTAMP_MICROS' }, 'parquet-mr', true],
  [{ type: 'INT96' }, 'impala version 4.4.0', false],
])('a time of the type %j by %s is in UTC: %s', ([element, created_by, isAdjustedToUTC]) => {
  const { schema } = withCheckedTypes(column(element, { created_by }), 'times.parquet');
  expect(schema[1].logical_type).toMatchObject({ type: 'TIMESTAMP', isAdjustedToUTC });
});

test('a decimal that has only the new form of its type is read by its digits too', () => {
  const { schema } = withCheckedTypes(column({ type: 'INT64', logical_type: { type: 'DECIMAL', scale: 2 } }), 'a');
  expect(schema[1]).toMatchObject({ converted_type: 'DECIMAL', scale: 2 });
});

test.for([
  ['variant', 'account', 'VARIANT'],
  ['duration', 'waited', 'durations'],
  ['arrow-duration', 'waited', 'durations'],
  ['polars-duration', 'waited', 'durations'],
  ['spark-duration', 'waited', 'durations'],
  ['nested-duration', 'steps', 'durations'],
  ['period', 'month', 'periods'],
  ['decimal-keys', 'prices', 'maps'],
  ['date-keys', 'prices', 'maps'],
])('%s.parquet is refused, and the error names the column %s with its %s', async ([file, name, type]) => {
  const message = expect.stringMatching(new RegExp(`column ${name} .* ${type}.*Export it as a number or as text`));
  await expect(readTypes(file)).rejects.toMatchObject({ code: 'FILE_FORMAT', message });
});

test('a decimal in a struct, a duration in seconds and a period as text keep their values', async () => {
  expect((await readTypes('struct')).data).toMatchObject([{ account: { balance: 12.1, amount: 500 } }]);
  expect((await readTypes('exported')).data).toEqual([{ waited: 90, month: '2026-01' }]);
});

test.for(['latin-1', 'json'])('%s.parquet is refused, because its text has no sure reading', async (file) => {
  await expect(readTypes(file)).rejects.toMatchObject({ code: 'FILE_DAMAGED' });
});

test.for([
  ['range-index', 'order_id'],
  ['part-fr', 'customer'],
  ['sorted', 'customer'],
])('%s.parquet has no column %s, because only the note of pandas has that index', async ([file, name]) => {
  const table = await readTypes(file);
  expect(table.data.filter((row) => name in row)).toEqual([]);
  expect(table.notes).toEqual([]);
  expect(() => table.require(name)).toThrow(/no column.*index=True/);
  const veto = () => requireVetoColumns(table, [{ path: name }], {});
  expect(veto).toThrow(/a veto reads.*index=True/);
  await expect(readTypes(file, { wanted: [name] })).rejects.toThrow(/index=True/);
  expect((await readTypes(file, { wanted: [name], allowMissing: [name] })).data).toEqual(table.data);
  const schema = fileOf(JSON.stringify({ type: 'object', properties: { [name]: { type: 'integer' } } }), 'schema.json');
  expect((await readTypes(file, { schema })).notes).toEqual([expect.stringContaining('index=True')]);
});

test('JSON in a column of texts becomes objects only if a field of them is read', async () => {
  const objects = await readTypes('json-texts', { wanted: ['meta.channel'] });
  expect(objects.data).toEqual([{ meta: { channel: 'web' } }, { meta: { channel: 'tor', vip: true } }]);
  expect((await readTypes('json-texts', { wanted: ['meta'] })).data[0]).toEqual({ meta: '{"channel": "web"}' });
});

test('an index that was written with index=True is a column', async () => {
  const table = await readTypes('stored-index');
  expect(table.data.map(({ customer }) => customer)).toEqual([500, 501, 502, 503]);
  expect(table.unstoredIndex).toBeUndefined();
});

test.for([
  ['dropped', { amount: 10 }],
  ['replaced', { amount: 10, waited: 90 }],
  ['attrs', { amount: 10 }],
])('%s.parquet is read by its data, whatever the note of pandas says', async ([file, first]) => {
  expect((await readTypes(file)).data[0]).toEqual(first);
});

const withNote = (key, value) => column({ type: 'INT64' }, { key_value_metadata: [{ key, value }] });

test.for([
  ['pandas', '{"columns": ['],
  ['pandas', 'null'],
  ['pandas', '{"columns": [null, {"numpy_type": 5}], "index_columns": 7}'],
  ['pandas', '{"columns": [{"name": "gone", "numpy_type": "timedelta64[s]"}]}'],
  ['org.apache.spark.sql.parquet.row.metadata', '{"fields": [{"name": "gone", "type": "interval day"}]}'],
])('the note %s with %s does not make a file fail', ([key, value]) => {
  expect(withCheckedTypes(withNote(key, value), 'file').schema).toHaveLength(2);
});

test('a note of pandas with NaN still shows the durations of a file without the types of Arrow', () => {
  const note = '{"columns": [{"name": "time", "numpy_type": "timedelta64[s]"}], "attributes": [NaN, -Infinity]}';
  expect(() => withCheckedTypes(withNote('pandas', note), 'file')).toThrow(/holds durations/);
});

const names = (hex) => Buffer.concat([Buffer.from('name\n'), Buffer.from(hex, 'hex'), Buffer.from('\n')]);

test.for([
  ['big5-hkscs', 'b3affbdf', 'a4fda46aa9fa', '王大明'],
  ['windows-949', '8c63bee7bbf3bbe7', 'c7d1b1b9bbf3bbe7', '한국상사'],
  ['euc-jp', '8c41', 'c5c4c3e6', '田中'],
])(
  'in %s, a character that Node.js would misread is refused, and others are read',
  async ([encoding, rare, usual, name]) => {
    const message = expect.stringMatching(/rare characters.*Save it as UTF-8/);
    await expect(read(names(rare), { encoding })).rejects.toMatchObject({ code: 'FILE_TEXT', message });
    expect((await read(names(usual), { encoding })).data).toEqual([{ name }]);
  },
);

test('a zero byte in a text is read as it is written', async () => {
  const { data, problems } = await read('text,n\n"One click away\n\0",1\nplain\0,2\n');
  expect(problems).toEqual([]);
  expect(data.map(({ text }) => text)).toEqual(['One click away\n\0', 'plain\0']);
});

test.for([
  ['UTF-16 without a mark', Buffer.from('name\nAnn\n', 'utf16le')],
  ['Cyrillic UTF-16 without a mark', Buffer.from('имя\nанна\n', 'utf16le')],
  ['UTF-16 behind UTF-8', Buffer.concat([Buffer.from('name\nAnn\n'), Buffer.from('Bob\n', 'utf16le')])],
  ['a gap of zeros', `name\nAnn\nB${'\0'.repeat(512)}b\n`],
])('a table with %s is refused', async ([, content]) => {
  await expect(read(content)).rejects.toMatchObject({ code: 'FILE_TEXT' });
});
