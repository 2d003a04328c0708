import { describe, expect, test } from 'vitest';
import { firstSchema } from '../../src/backtest/schema/first-schema.ts';
import { Timeline } from '../../src/backtest/windows/timeline.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { valueIn } from '../../src/tables/row.ts';
import { fileOf, read } from './files.ts';

describe('a column of ids', () => {
  const uses = (name: string) => (name === 'card' ? 'id' : undefined);
  const ids = (cells: string, options = {}) =>
    read(`card,n\n${cells.replaceAll(' ', ',1\n')},1\n`, { uses, ...options });

  test.each([
    ['+15550100123 1.10 1.1 12E3 12000 NA', ['+15550100123', '1.10', 1.1, '12E3', 12000, 'NA']],
    ['007 7 NA', ['007', '7', 'NA']],
    ['7 8 A9', [7, 8, 'A9']],
    ['true False', [true, false]],
    ['4711.0 4711 NULL', [4711, 4711, undefined]],
    ['4711.0 A B', ['4711', 'A', 'B']],
    ['1.0 1.10', [1, '1.10']],
    ['1.10 1.1', ['1.10', 1.1]],
    ['10.100.200.123 A B', ['10.100.200.123', 'A', 'B']],
    ['4000010000000001 4000010000000002', ['4000010000000001', '4000010000000002']],
  ])('reads %s as %j', async (cells, values) => {
    const { data, problems } = await ids(cells);
    expect([data.map(({ card }) => card), problems]).toEqual([values, []]);
  });

  test('stays a column of numbers if something computes with it', async () => {
    expect((await ids('1.10 007', { expects: () => 'number' })).data).toMatchObject([{ card: 1.1 }, { card: 7 }]);
  });

  test.each([
    '4,711',
    '104 711',
    '104,711.00',
    '104.711,00',
    '104.711',
    '1.104.711',
    '1,04,711',
    '="4711"',
    "'4711",
    '#N/A',
  ])('refuses %s among numbers and among texts', async (cell) => {
    for (const other of ['12', 'A']) {
      const { problems } = await read(`card;n\n${cell};1,5\n${other};2,5\n${other};1\n`, { uses });
      expect(problems).toMatchObject([{ code: 'RECORD_NUMBER', line: 2 }]);
    }
  });

  test.each([
    ['10.50', 10.5],
    ['10,5', 10.5],
    ['1.200,50', 1200.5],
    ['(10.50)', -10.5],
  ])('reads %s as an amount, or asks whether it is one', async (cell, value) => {
    const table = (name, options = {}) => read(`${name};n\n${cell};1\n7;1\n`, { uses: () => 'id', ...options });
    expect((await table('amount')).data[0].amount).toBe(value);
    expect((await table('x')).problems).toMatchObject([{ message: expect.stringContaining('--number x') }]);
    expect((await table('x', { number: ['x'] })).data[0].x).toBe(value);
    expect(await table('x', { text: ['x'] })).toMatchObject({ data: [{ x: cell }, { x: '7' }], problems: [] });
  });

  test.each([{}, { text: ['card'] }, { number: ['card'] }])('refuses a rounded id with %j', async (options) => {
    for (const table of [await ids('4.00001E+15', options), await read('{"card":"4.00001E+15"}', { uses, ...options })])
      expect(table.problems).toMatchObject([{ code: 'RECORD_NUMBER', field: 'card' }]);
  });
});

describe('--zone', () => {
  const zoned = (cell: string, zone: string) => read(`at;n\n${cell};1\n`, { zone });

  test.each([
    ['2026-03-01 03:00', 'Europe/Berlin', '2026-03-01T03:00:00+01:00'],
    ['2026-03-29 03:00', 'Europe/Berlin', '2026-03-29T03:00:00+02:00'],
    ['01.07.2026 9:05:01,25', 'America/St_Johns', '2026-07-01T09:05:01.250-02:30'],
    ['3/13/2026 1:00 PM', '-05:00', '2026-03-13T13:00:00-05:00'],
    ['2026-03-01T03:00:00.000001', 'UTC', '2026-03-01T03:00:00.000001Z'],
    ['2026-10-25 02:30+0100', 'Europe/Berlin', '2026-10-25T02:30:00+01:00'],
    ['2026-03-01', 'Europe/Berlin', '2026-03-01'],
  ])('reads %s in %s as %s', async (cell, zone, at) => {
    expect(await zoned(cell, zone)).toMatchObject({ data: [{ at }], problems: [] });
  });

  test.each(['2026-03-29 02:30', '2026-10-25 02:30'])('does not guess the offset of %s in Berlin', async (cell) => {
    expect((await zoned(cell, 'Europe/Berlin')).problems).toMatchObject([{ code: 'RECORD_TIME', field: 'at' }]);
  });

  test('does not guess whether the day or the month comes first', async () => {
    await expect(zoned('01/02/2026 10:00', 'UTC')).rejects.toMatchObject({ code: 'RECORD_TIME' });
  });

  test.each(['BST', 'Europe/Berln', '+25:00', ''])('refuses the zone %j', async (zone) => {
    await expect(zoned('2026-03-01 03:00', zone)).rejects.toMatchObject({ code: 'USAGE_ZONE' });
  });
});

describe('a table with a schema', async () => {
  const closed = (properties: object, required: string[] = []) => ({
    type: 'object',
    properties,
    required,
    additionalProperties: false,
  });
  const [text, number] = [{ type: 'string' }, { type: 'number' }];
  const schema = await schemaOf(
    closed(
      {
        card: text,
        amount: number,
        online: { type: 'boolean' },
        time: { ...text, format: 'date-time' },
        shop: closed({ id: text }),
      },
      ['card'],
    ),
  );

  test('gets its types, and keeps other columns out of the records', async () => {
    const csv =
      'ref,card,amount,online,time,shop.id,shop.owner,home.city\nP-1,7,007,1,2026-03-01 03:00Z,1.10,Ann,Ulm\n';
    const { data, rows, notes, problems } = await read(csv, { schema });
    expect(data).toEqual([{ card: '7', amount: 7, online: true, time: '2026-03-01T03:00:00Z', shop: { id: '1.10' } }]);
    expect([valueIn(rows[0], 'ref'), problems]).toEqual(['P-1', []]);
    expect(notes).toEqual([]);
  });

  test.each([
    ['card,amount\n,1\n', 'RECORD_SCHEMA', 'card is missing'],
    ['{"card":"A","Amount":5000}', 'RECORD_SCHEMA', 'Amount is not declared'],
    ['card,amount.value\nA,5000\n', 'RECORD_SCHEMA', 'amount must be a number'],
    ['{"card":"A","amount":"5000.00"}', 'RECORD_SCHEMA', 'amount must be a number'],
    ['card,amount\nA,much\n', 'RECORD_NUMBER', 'no number'],
    ['card,time\nA,2026-03-01 03:00\n', 'RECORD_TIME', '--zone'],
  ])('loses the row of %j', async (content, code, words) => {
    const { problems } = await read(content, { schema });
    expect(problems).toMatchObject([{ code, field: null, message: expect.stringContaining(words) }]);
  });

  test('reads a header in other capitals as the declared field', async () => {
    expect(await read('card,Amount\nA,5000\n', { schema })).toMatchObject({ data: [{ amount: 5000 }], problems: [] });
  });

  test('keeps the spelling of a key that the record has as a number', async () => {
    const { rows } = await read('card,amount\nA,007\n', { schema, key: 'amount', text: ['amount'] });
    expect([rows[0].data.amount, valueIn(rows[0], 'amount')]).toEqual([7, '007']);
  });

  test('has null for an empty cell where the schema asks for that', async () => {
    const nullable = await schemaOf(closed({ 'a.b': number, tip: { anyOf: [number, { type: 'null' }] } }, ['tip']));
    expect(await read('a.b,tip\n1,\n', { schema: nullable })).toMatchObject({
      data: [{ 'a.b': 1, tip: null }],
      problems: [],
    });
  });
});

describe('a first schema', () => {
  const written = (content: string, options = {}) => firstSchema(fileOf(content), options, () => {});

  test('has loose types, and neither the label nor the windows', async () => {
    const windows = fileOf('{"kind":"card","time":"at","windows":{"n":{"by":"who","over":"1d","value":"count"}}}');
    const csv = 'who,at,amount,tip,shop.name,n,fraud\n1,2026-03-01T03:00Z,5,,A,1,0\n2,2026-03-01T04:00Z,6,1,B,1,1\n';
    const { properties, required, additionalProperties } = await written(csv, { windows });
    expect([required, additionalProperties]).toEqual([['who', 'at', 'amount', 'shop'], false]);
    expect(properties).toEqual({
      who: { type: ['string', 'integer'], minLength: 1 },
      at: { type: 'string', format: 'date-time' },
      amount: { type: 'number' },
      tip: { type: ['number', 'null'] },
      shop: {
        type: 'object',
        properties: { name: { type: 'string', minLength: 1 } },
        required: ['name'],
        additionalProperties: false,
      },
    });
  });

  test.each([
    'card,zip,land,empty,paid\n+1555,01067,NA,,true\n7,10115,DE,,1\n',
    'amount,amount.net,Amount,a.b.c\n1,2,3,\n1,NA,3,x\n',
    'at,day,unclear\n2026-03-01 03:00,2026-03-01,01/02/2026 10:00\nNaT,2026-03-02,01/03/2026 10:00\n',
    '{"a":1,"b":null,"c":[1],"d":{},"e":"","f.g":1}\n{"a":"x","b":{"c":true},"d":null,"e":"2026-03-01T03:00Z"}\n',
    '{"kind":"card","key":"1","data":{"user_id":5,"label":1}}\n',
  ])('accepts its own table %j', async (content) => {
    const schema = await schemaOf(await written(content));
    expect(await read(content, { schema, zone: 'UTC', label: 'label' })).toMatchObject({
      problems: [],
      asideNames: [],
    });
  });
});

test('a table is refused if its rows are too far out of order to wait in memory', () => {
  const timeline = new Timeline(20_000, new Map([['card', { time: 'at', fields: [] }]]));
  for (let place = 0; place < 20_000; place++)
    timeline.add({ kind: 'card', data: { at: new Date(1e12 - place).toISOString() } }, place);
  expect(timeline.order(100)![0]).toBe(19_999);
  expect(() => timeline.order(8192)).toThrow(expect.objectContaining({ code: 'RECORD_ORDER' }));
});

test('a time is written in UTC only where the schema refuses its offset', async () => {
  const any = { type: 'string', format: 'date-time' };
  const utc = { ...any, pattern: 'Z$' };
  const schema = await schemaOf({
    type: 'object',
    properties: { a: utc, b: { anyOf: [utc, { type: 'null' }] }, c: any },
  });
  const table = await read('b,a,c\n2026-03-01 00:30,2026-07-01 03:00:00.250,2026-03-01 03:00\n', {
    schema,
    zone: 'Europe/Berlin',
  });
  expect(table).toMatchObject({
    problems: [],
    data: [{ a: '2026-07-01T01:00:00.250Z', b: '2026-02-28T23:30:00Z', c: '2026-03-01T03:00:00+01:00' }],
  });
});

test('a first schema declares a grouped amount as a number, and has a comment on an optional field of a window', async () => {
  const windows = fileOf(
    JSON.stringify({ kind: 'a', windows: { same: { by: ['card', 'amount'], over: '1d', value: 'count' } } }),
  );
  const notes = [];
  const { properties, $comment } = await firstSchema(fileOf('card,amount\nA,10.50\n,1200.00\n'), { windows }, (note) =>
    notes.push(note),
  );
  expect(properties.amount).toEqual({ type: 'number' });
  expect(notes.join()).not.toContain('card');
  expect($comment).toContain('without card');
});

test.each([
  [1, 20, true],
  [3, 400, true],
  [2, 20, false],
  [150, 400, false],
])('a column with %i other texts among %i holds times: %s', async (strays, count, isTime) => {
  const cells = Array.from({ length: count }, (_, i) => (i < strays ? 'yesterday' : '2026-03-27T00:05:31Z'));
  const notes = [];
  const file = fileOf(`at,amount\n${cells.join(',5\n')},5\n`);
  const { properties } = await firstSchema(file, { label: false }, (note) => notes.push(note));
  expect(properties.at.format).toBe(isTime ? 'date-time' : undefined);
  expect(notes).toEqual(isTime ? [expect.stringContaining('but also "yesterday"')] : []);
});
