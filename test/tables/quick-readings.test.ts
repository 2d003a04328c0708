import { expect, test } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { recordsOf } from '../../src/backtest/model/records.ts';
import { ColumnProfile, numberIn } from '../../src/tables/column-type.ts';
import { plainSortOf } from '../../src/tables/numbers.ts';
import { converterOf } from '../../src/tables/parquet-values.ts';
import { valueIn } from '../../src/tables/row.ts';
import { openTable } from '../../src/tables/table.ts';
import { fileOf, read, readFile } from './files.ts';

const NOTATIONS = ['point', 'comma', null].flatMap((mark) => [true, false].map((isCertain) => ({ mark, isCertain })));

/** Texts near the usual forms of numbers, of which `plainSortOf` takes a part. */
function plainTexts() {
  const random = generator(1);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const digits = () =>
    Array.from({ length: pick([0, 1, 1, 2, 3, 3, 4, 15, 16, 20]) }, () => pick('00123456789')).join('');
  const part = () => pick(['', '.', '.', '.', ',', '-']) + digits();
  const texts = Array.from(
    { length: 8000 },
    () => pick(['', '', '-']) + digits() + part() + pick(['', '', '', part()]),
  );
  return texts.filter((text) => plainSortOf(text) !== undefined);
}

/** The same number with a sign that only the patterns take. */
const unusual = (text) => (text.startsWith('-') ? text.replace('-', '−') : `+${text}`);

test('the texts that are read without a pattern include all three sorts', () => {
  expect(new Set(plainTexts().map(plainSortOf))).toEqual(new Set(['whole', 'fraction', 'ambiguous']));
});

test('a number that is read without a pattern has the value that the patterns give', () => {
  const valuesOf = (text) => NOTATIONS.map((notation) => numberIn(text, notation));
  const texts = plainTexts();
  expect(texts.map(valuesOf)).toEqual(texts.map((text) => valuesOf(`${text} `)));
});

test('a number that is read without a pattern says the same about its column as with the patterns', () => {
  const factsOf = (text) => {
    const profile = new ColumnProfile();
    profile.addCell(text, 2);
    return { type: profile.type, marks: profile.marks, ambiguousLine: profile.firstAmbiguous?.line };
  };
  const texts = plainTexts();
  expect(texts.map(factsOf)).toEqual(texts.map(unusual).map(factsOf));
});

test('a 32-bit float of Parquet becomes the decimal that rounding as text gives', () => {
  const convert = converterOf({ element: { type: 'FLOAT' }, children: [], path: ['a'] });
  const random = generator(2);
  const near = (i) => (i % 2 ? random() - 0.5 : Math.round(2 ** 12 * random()) / 2 ** 12) * 10 ** ((i % 19) - 10);
  const powers = Array.from({ length: 9 }, (_, i) => [1 - 6e-8, 1, 1 + 12e-8].map((share) => share * 10 ** (i - 6)));
  const floats = [...Array.from({ length: 30_000 }, (_, i) => near(i)), ...powers.flat()].map(Math.fround);
  const byText = (value) =>
    Number.isInteger(value)
      ? value
      : [6, 7, 8, 9].map((digits) => Number(value.toPrecision(digits))).find((short) => Math.fround(short) === value);
  expect(floats.filter((value) => convert(value) !== byText(value))).toEqual([]);
});

test('JSON keeps the digits of a long whole number beside a long fraction', async () => {
  const { data } = await read('{"a":0.12345678901234568,"b":-12345678901234567}\n{"a":0.12345678901234568}\n');
  expect(data).toEqual([{ a: 0.12345678901234568, b: '-12345678901234567' }, { a: 0.12345678901234568 }]);
});

test('a column that is kept apart is still found, and a column named __proto__ stays data', async () => {
  const table = await openTable(fileOf('__proto__,a.label,a.b\n1,0,2\n'));
  const [{ item, row }] = await Array.fromAsync(recordsOf(table, { label: 'a.label' }));
  expect(JSON.stringify(item.data)).toBe('{"__proto__":1,"a":{"b":2}}');
  expect(valueIn(row, 'a.label')).toBe(0);
});

test.each(['loans', 'types', 'small-groups'])(
  'each column of %s.parquet has the same values when it is read alone',
  async (name) => {
    const table = await openTable(`${import.meta.dirname}/fixtures/${name}.parquet`);
    const whole = await Array.fromAsync(table.rows());
    for (const column of table.columns) {
      const alone = await Array.fromAsync(table.rows([column.name]), (row) => valueIn(row, column.name));
      expect(alone).toEqual(whole.map((row) => valueIn(row, column.name)));
    }
  },
);

test('the statistics of Parquet give the types that its cells would, and a row of sums is still found', async () => {
  const { columns, data, problems } = await readFile(`${import.meta.dirname}/fixtures/total.parquet`);
  expect(columns.map(({ type }) => type)).toEqual(['text', 'number', 'other', 'text', 'number']);
  expect(data[0]).toEqual({ name: 'a', amount: 1.5, card: '4000012345678901234', count: 1 });
  expect(problems).toMatchObject([{ code: 'RECORD_TOTAL', line: 4 }]);
});

test.each([
  ['{"a":1,"a" \t:2}', ['RECORD_JSON']],
  ['{"a":[{"b":1,"\\u0062":2}]}', ['RECORD_JSON']],
  ['{"a":"\\":","a":2}', ['RECORD_JSON']],
  ['{"a":"\\":","b":{"a":":"}}', []],
])('the line %s has the problems %j', async (line, codes) => {
  const { problems } = await read(`{"a":0}\n${line}\n`);
  expect(problems.map(({ code }) => code)).toEqual(codes);
});

test('a column with as many texts as numbers is read as text, with a note', async () => {
  const { columns, notes } = await openTable(fileOf('amount,shop\nabout 12.5,a\n7,b\n'));
  expect(columns[0].type).toBe('text');
  expect(notes).toEqual(['The column amount is read as text, because line 2 has "about 12.5".']);
});
