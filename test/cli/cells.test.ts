import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { strToU8, zipSync } from 'fflate';
import { expect, test } from 'vitest';
import { checkCells } from '../../src/backtest/model/cells.ts';
import { readingFor } from '../../src/tables/field-reading.ts';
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

test.each([
  ['plain', {}],
  ['with --text', { text: ['city'] }],
  ['with a schema', { schema: { type: 'object', properties: { note: { type: 'string' }, city: { type: 'string' } } } }],
])(
  'a cell of CSV keeps its outer blanks if a model has categories for its column: %s',
  async (_, { schema, ...options }) => {
    const [file, schemaFile] = ['rows.csv', 'schema.json'].map((name) => join(temporaryDirectory(), name));
    const rows = [
      'a, Bern',
      ' b ,Bern',
      '"c,""d""\ne",Zürich ',
      '',
      'f,  Bern',
      'g," Bern"',
      ' "h,i",Bern',
      'j,\u00a0Bern',
    ];
    writeFileSync(file, ['note,city', ...rows].join('\r\n'));
    if (schema) writeFileSync(schemaFile, JSON.stringify(schema));
    const categories = [' Bern', 'Bern', 'Zürich ', 'Zürich', '\u00a0Bern'];
    const { expects } = readingFor([{ path: 'city', wants: 'text', isOptional: true, categories }]);
    const table = await openTable(file, { ...options, expects, schema: schema && schemaFile });
    expect((await Array.fromAsync(table.rows())).map(({ data }) => [data.note, data.city])).toEqual([
      ['a', ' Bern'],
      ['b', 'Bern'],
      ['c,"d"\ne', 'Zürich '],
      ['f', '  Bern'],
      ['g', ' Bern'],
      ['h,i', 'Bern'],
      ['j', '\u00a0Bern'],
    ]);
  },
);

test.each([
  ['note,city\na, Bern\nb,Bern \nc, \nd, "Bern"', ['Bern'], [' Bern', 'Bern ', undefined, 'Bern']],
  ['note\tcity\n\t Bern\nb\tBern', ['Bern'], [' Bern', 'Bern']],
  ['note, city\na, Bern', ['Bern'], ['Bern']],
  ['note,city\na, \nb,', ['', 'Bern'], [' ', undefined]],
  ['note, city\na, \nb, Bern', ['', 'Bern'], [undefined, 'Bern']],
  ['note, city\na, Bern', [' Bern'], [' Bern']],
])('%j has, for a model with the categories %j, the cells %j', async (csv, categories, cells) => {
  const file = join(temporaryDirectory(), 'rows.csv');
  writeFileSync(file, csv);
  const { expects } = readingFor([{ path: 'city', wants: 'text', isOptional: true, categories }]);
  const table = await openTable(file, { expects });
  expect((await Array.fromAsync(table.rows())).map(({ data }) => data.city)).toEqual(cells);
});

test('a cell of a workbook keeps its outer blanks if a model has categories for its column', async () => {
  const rows = ['city', ' Bern', 'Bern '].map(
    (text, i) =>
      `<row r="${i + 1}"><c r="A${i + 1}" t="inlineStr"><is><t xml:space="preserve">${text}</t></is></c></row>`,
  );
  const type = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet';
  const parts = Object.entries({
    'xl/workbook.xml': '<workbook><sheets><sheet name="rows" sheetId="1" r:id="a"/></sheets></workbook>',
    'xl/_rels/workbook.xml.rels': `<Relationships><Relationship Id="a" Type="${type}" Target="worksheets/sheet1.xml"/></Relationships>`,
    'xl/worksheets/sheet1.xml': `<worksheet><sheetData>${rows.join('')}</sheetData></worksheet>`,
  });
  const file = join(temporaryDirectory(), 'rows.xlsx');
  writeFileSync(file, zipSync(Object.fromEntries(parts.map(([path, xml]) => [path, strToU8(xml)]))));
  const { expects } = readingFor([{ path: 'city', wants: 'text', isOptional: true, categories: [' Bern', 'Bern'] }]);
  const table = await openTable(file, { expects });
  expect((await Array.fromAsync(table.rows())).map(({ data }) => data.city)).toEqual([' Bern', 'Bern ']);
});
