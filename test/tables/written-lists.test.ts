import { expect, test } from 'vitest';
import { fieldsWithoutColumn } from '../../src/backtest/model/columns.ts';
import { firstSchema } from '../../src/backtest/schema/first-schema.ts';
import { listIn } from '../../src/tables/written-list.ts';
import { fileOf, read } from './files.ts';

const csv = (...cells) => `n,legs\n${cells.map((cell, i) => `${i},"${cell.replaceAll('"', '""')}"`).join('\n')}`;
const legsIn = ({ data }) => data.map(({ legs }) => legs);

test.each([
  ['[]', []],
  [' [1]\n', [1]],
  ['[20, -1.5e3]', [20, -1500]],
  [
    '[[20, 1], [35, 4]]',
    [
      [20, 1],
      [35, 4],
    ],
  ],
  [`["it's True", null]`, ["it's True", null]],
  [`['a', "it's", 'say "None"', 'both \\' and "', 'a\\\\']`, ['a', "it's", 'say "None"', `both ' and "`, 'a\\']],
  [`[{'price': nan, 'paid': True, 'late': False, 'by': None}]`, [{ price: null, paid: true, late: false, by: null }]],
])('the cell %s is a list', (cell, list) => {
  expect(listIn(cell)).toEqual(list);
});

test.each(['[deleted]', '[1] and [2]', '[0, 10)', '[2001:db8::1]', '[2024-01-01]', "['a]", '[{"a":1,"a":2}]', '[007]'])(
  'the cell %s is no list',
  (cell) => {
    expect(listIn(cell)).toBeUndefined();
  },
);

test('a column of lists in CSV gives the records that JSON gives', async () => {
  const table = await read(csv('[20, 35]', '', "['a']", 'NA', '[]'));
  expect(legsIn(table)).toEqual([[20, 35], undefined, ['a'], undefined, []]);
  expect(table.problems).toEqual([]);
  expect(table.notes).toEqual([]);
});

test('a broken cell among lists costs its row', async () => {
  const { problems } = await read(csv('[1]', '[2, 3', '[4]'));
  expect(problems).toMatchObject([{ code: 'RECORD_NUMBER', line: 3, field: 'legs' }]);
});

test.each([
  ['--text', { text: ['legs'] }],
  ['a model that reads text', { expects: () => 'text' }],
  ['a window that reads ids', { uses: (name) => (name === 'legs' ? 'id' : undefined) }],
])('lists stay texts for %s', async (_, options) => {
  expect(legsIn(await read(csv('[1]', '[2]'), options))).toEqual(['[1]', '[2]']);
});

test('a few lists among texts stay texts', async () => {
  expect(legsIn(await read(csv('[1]', 'see above', 'none given')))).toEqual(['[1]', 'see above', 'none given']);
});

const OTHER_SPELLINGS = ['[tv, book]', '[1 900]', "['a' 'b']", '[np.float64(1.0)]', '(1, 2)', '{a,b}'];

test.each(OTHER_SPELLINGS)(
  '%s is a bad cell although no model or rule reads it, unless it is named as text',
  async (cell) => {
    const csv = `ref,legs\nA,"${cell}"\n`;
    expect((await read(csv)).problems).toMatchObject([{ message: expect.stringContaining('give --text') }]);
    expect((await read(csv, { text: ['legs'] })).data).toEqual([{ ref: 'A', legs: cell }]);
  },
);

test.each(OTHER_SPELLINGS)('%s costs its row if a model or a rule reads it, until --text is given', async (cell) => {
  for (const path of ['legs', 'legs.1']) {
    const { problems } = await read(csv('[]', cell), { wanted: [path] });
    expect(problems).toMatchObject([{ code: 'RECORD_NUMBER', line: 3, field: 'legs' }]);
  }
  expect((await read(csv('[]', cell), { wanted: ['legs'], text: ['legs'] })).problems).toEqual([]);
});

test('a column of lists is found under other capitals', async () => {
  expect(legsIn(await read('n,LEGS\n1,"[1, NULL]"', { wanted: ['legs.1'] }))).toEqual([[1, null]]);
});

test('a first schema declares a column of lists as an array, and its table fits that schema', async () => {
  const content = csv('[20, 35]', '[7]');
  const schema = await firstSchema(fileOf(content), { label: false }, () => undefined);
  expect(schema.properties.legs).toEqual({ type: 'array' });
  const table = await read(content, { schema: fileOf(JSON.stringify(schema), 'schema.json') });
  expect(legsIn(table)).toEqual([[20, 35], [7]]);
  expect(table.problems).toEqual([]);
});

const OBJECTS = csv(' {"channel": "web"} ', "{'channel': 'shop', 'by': {'id': 7, 'ok': True}}", '{}', '');

test('a column of objects in CSV gives the records that JSON gives', async () => {
  const table = await read(OBJECTS);
  expect(legsIn(table)).toEqual([{ channel: 'web' }, { channel: 'shop', by: { id: 7, ok: true } }, {}, undefined]);
  expect(table.problems).toEqual([]);
  expect(legsIn(await read(OBJECTS, { text: ['legs'] }))[0]).toBe(' {"channel": "web"} ');
});

test('a field in the objects of a column counts as a column, and a misspelt one does not', async () => {
  const table = await read(OBJECTS.replace('legs', 'Legs'), { wanted: ['legs.by.id'] });
  const fields = ['legs.channel', 'legs.by', 'legs.by.id', 'legs.chanel'].map((path) => ({ path }));
  expect(fieldsWithoutColumn(table, fields)).toEqual([{ path: 'legs.chanel' }]);
  expect(table.has('legs.by.id')).toBe(true);
  const rows = (await Array.fromAsync(table.batches(['legs.by.id']))).flat();
  expect(rows[1].data.legs.by.id).toBe(7);
});

test.each(['{"a": 1', '{"a": 1, "a": 2}', 'web'])('the cell %s among objects costs its row', async (cell) => {
  const { problems } = await read(csv('{"a": 1}', cell, '{"a": 2}'));
  expect(problems).toMatchObject([{ code: 'RECORD_NUMBER', line: 3, field: 'legs' }]);
});

test('a first schema declares the fields of objects, and its table fits that schema', async () => {
  const schema = await firstSchema(fileOf(OBJECTS), { label: false }, () => undefined);
  expect(schema.properties.legs.properties.channel.type).toContain('string');
  const table = await read(OBJECTS, { schema: fileOf(JSON.stringify(schema), 'schema.json') });
  expect(legsIn(table)).toEqual(legsIn(await read(OBJECTS)));
  expect(table.problems).toEqual([]);
});

test.each(['(not set)', '()', '{0A1B2C3D-0000-4000-8000-00AA00BB00CC}', '{{name}}', '{"12:30"}'])(
  'a column of cells such as %s is text',
  async (cell) => {
    const table = await read(csv(cell, cell, 'spring'));
    expect(legsIn(table)).toEqual([cell, cell, 'spring']);
    expect(table.problems).toEqual([]);
  },
);

test('a number beyond 2^53 is refused with advice that works', async () => {
  const content = 'n,wei\n1,1.5e20\n2,2.5';
  expect((await read(content)).problems[0].message).toContain('--text');
  expect((await read(content, { text: ['wei'] })).data[0]).toEqual({ n: 1, wei: '1.5e20' });
});
