/** `fixtures/pages.py` has written these files. Each has several row groups, many pages, and dictionaries that become too large. */
import { readFileSync } from 'node:fs';
import { parquetMetadata } from 'hyparquet';
import { expect, test } from 'vitest';
import { recordsOf } from '../../src/backtest/model/records.ts';
import { valueIn } from '../../src/tables/row.ts';
import { openTable } from '../../src/tables/table.ts';
import { fileOf } from './files.ts';

const bytesOf = (version) => readFileSync(new URL(`fixtures/pages-${version}.parquet`, import.meta.url));
const dataOf = (i) => ({
  whole: (i - 150) * 2 ** 33 + i,
  ...(i % 7 !== 0 && { amount: i / 4 }),
  ...(i % 5 !== 0 && { shop: `shop ${i % 3}` }),
  note: i === 200 ? 'x'.repeat(9000) : `note ${i}`,
  ...(i % 11 !== 0 && i % 4 !== 0 && { holder: { age: i % 50 } }),
});

test.each([1, 2])(
  'pages of version %i give each row its values, across dictionaries, gaps and row groups',
  async (version) => {
    const table = await openTable(fileOf(bytesOf(version)));
    const rows = await Array.fromAsync(table.rows(), ({ data }) => data);
    expect(rows).toEqual(Array.from({ length: 300 }, (_, i) => dataOf(i)));
  },
);

test('a long text in a column that nothing reads costs only its own row', async () => {
  const table = await openTable(fileOf(bytesOf(1)), { text: ['note'] });
  const records = await Array.fromAsync(recordsOf(table, { label: 'label' }));
  expect(records.filter(({ problems }) => problems.length > 0).map(({ line }) => line)).toEqual([201]);
});

test('a column is decoded only when it is read, and a damaged one is refused then', async () => {
  const bytes = bytesOf(1);
  const { row_groups: groups } = parquetMetadata(new Uint8Array(bytes).buffer);
  const chunk = groups[0].columns.find(({ meta_data }) => meta_data.path_in_schema[0] === 'amount').meta_data;
  const end = Number(chunk.data_page_offset);
  bytes.fill(0xff, end - 20, end);
  const table = await openTable(fileOf(bytes), { text: ['amount'] });
  const rows = (await Array.fromAsync(table.batches())).flat();
  expect(rows.map((row) => valueIn(row, 'whole'))).toEqual(rows.map((_, i) => dataOf(i).whole));
  expect(() => valueIn(rows[1], 'amount')).toThrow(expect.objectContaining({ code: 'FILE_DAMAGED' }));
  const forModel = await openTable(fileOf(bytes), { text: ['amount'], wanted: ['amount'] });
  await expect(Array.fromAsync(forModel.batches())).rejects.toMatchObject({ code: 'FILE_DAMAGED' });
});

test('a page or a dictionary with more texts than a block has rows gives each row its own', async () => {
  const table = await openTable(`${import.meta.dirname}/fixtures/many-texts.parquet`);
  expect(table.columns.map(({ type }) => type)).toEqual(['text', 'text', 'text', 'text']);
  const expected = Array.from({ length: 9000 }, (_, i) => ({
    ...(i % 7 !== 0 && { coded: `t${i % 6000}`, plain: `t${i % 6000}` }),
    full: `f${i}`,
    ...(i % 9 !== 0 && { time: new Date(1000 * i).toISOString() }),
  }));
  expect(await Array.fromAsync(table.rows(), ({ data }) => data)).toEqual(expected);
});
