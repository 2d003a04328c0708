import { expect, test } from 'vitest';
import { openTable } from '../../src/tables/table.ts';
import { fileOf } from './files.ts';

async function notesOn(remarks, count = 50, delimiter = ',', end = '\n') {
  const rows = Array.from({ length: count }, (_, i) => [`P${i}`, remarks[i] ?? 'none', 10 + i].join(delimiter));
  return (await openTable(fileOf([['ref', 'remark', 'amount'].join(delimiter), ...rows, ''].join(end)))).notes;
}

test.each([
  [9, 10, 50, ',', '\n'],
  [0, 40, 50, ';', '\r\n'],
  [47, 49, 50, ',', '\n'],
  [4000, 4500, 9000, '\t', '\n'],
])('stray quotes in the rows %i and %i get a note that names the line', async (first, last, count, delimiter, end) => {
  const notes = await notesOn({ [first]: '"urgent', [last]: 'screen 27"' }, count, delimiter, end);
  expect(notes).toEqual([expect.stringContaining(`line ${first + 2}, column 2, has ${last - first + 1} lines`)]);
});

test('an address of several lines gets no note', async () => {
  expect(await notesOn({ 3: '"Main Street 1,\nHull"', 49: '"first\nsecond"' })).toEqual([]);
});
