import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkCells } from '../../src/cli/model/cells.ts';
import { openTable } from '../../src/tables/table.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const FIELDS = [
  { path: 'zip', wants: 'text', isOptional: true, categories: ['01067', 'EC1'] },
  { path: 'amount', wants: 'number', isOptional: true },
];

async function check(rows, options = {}) {
  const file = join(temporaryDirectory(), 'rows.csv');
  writeFileSync(file, ['ref,zip,amount', ...rows.map((row, i) => `${i},${row}`)].join('\n'));
  return checkCells(await openTable(file, { text: ['zip'] }), [FIELDS], options, true);
}

test('categories that a model does not know are counted', async () => {
  expect(await check(['01067,1', 'EC1,', ',2'])).toEqual([]);
  expect(await check(['01067,1', 'ec1,', ',2'])).toEqual([expect.stringMatching(/zip, 1 of 2 .*"ec1" in line 3/)]);
});

test.each([
  ['1067,5', 'zip'],
  ['EC1,', 'amount'],
])('ten rows like %s are refused, unless %s may be missing', async (row, field) => {
  await expect(check(Array(10).fill(row))).rejects.toMatchObject({ code: 'RECORD_FIELD', data: { fields: [field] } });
  expect(await check(Array(10).fill(row), { allowMissing: [field] })).toEqual([]);
  expect(await check([row])).toHaveLength(1);
});
