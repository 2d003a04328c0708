// The fixtures were written by Pydantic 2.14.4 (`model_json_schema`) and by Zod 4.6.7 (`toJSONSchema`).
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { kindReaderOf } from '../../src/records/kind-readers.ts';
import { readSchema, schemaOf } from '../../src/records/schema.ts';
import { linearPattern } from '../../src/records/schema-patterns.ts';
import { readWindowSets } from '../../src/records/windows/window-set.ts';

const folder = mkdtempSync(join(tmpdir(), 'pq-schema-'));
afterAll(() => rmSync(folder, { recursive: true }));
const GOOD = { card: 'A', amount: 19.99, time: '2026-03-01T09:00:00+01:00' };
const withField = (x) => schemaOf({ type: 'object', properties: { x } });

describe.each(['pydantic', 'zod'])('a schema from %s', async (name) => {
  const schema = await readSchema(join(import.meta.dirname, `fixtures/${name}.json`));

  test('takes a good record, with or without its optional fields', () => {
    const more = { tip: null, email: 'a@b.example', ref: crypto.randomUUID(), shop: { id: 7, country: 'DE' } };
    expect([schema.breachOf(GOOD), schema.breachOf({ ...GOOD, ...more })]).toEqual([undefined, undefined]);
  });

  test.each([
    [{ amount: '5000.00' }, 'amount must be a number'],
    [{ amount: -5000 }, 'amount must be >= 0'],
    [{ card: undefined }, 'card is missing'],
    [{ Amount: 5000 }, 'Amount is not declared'],
    [{ 'a\n\u001b': 1 }, '"a\\n\\u001b" is not declared'],
    [{ tip: '5000' }, 'tip must be a number or null'],
    [{ channel: '5000' }, 'channel must be one of ["shop","web"]'],
    [{ shop: { id: 7 } }, 'shop.country is missing'],
    [{ shop: { id: 7, country: 'DE\n' } }, 'shop.country must match pattern "^[A-Z]{2}$"'],
    [{ time: '2026-03-01T09:00:00' }, expect.stringMatching(/^time must /)],
  ])('names the field and not the value of %j', (change, breach) => {
    expect(schema.breachOf({ ...GOOD, ...change })).toEqual(breach);
  });

  test('declares the fields behind $ref and anyOf', () => {
    expect(Object.fromEntries(schema.fields)).toMatchObject({
      '': { isClosed: true },
      time: { types: ['string'], format: 'date-time', isRequired: true },
      tip: { types: ['number', 'integer', 'null'], isRequired: false },
      'shop.id': { types: ['integer', 'string'], isRequired: true },
    });
  });
});

test.each([
  [{ type: 'number', maximun: 5 }, 'maximun'],
  [{ type: 'float' }, 'type'],
  [{ $ref: 'https://schemas.example/card.json' }, 'not followed'],
  [{ $ref: '#/$defs/gone' }, 'gone'],
  [{ pattern: '(a)\\1' }, 'RE2'],
])('a schema with %j is refused, because that would not be checked', async (part, word) => {
  await expect(withField(part)).rejects.toMatchObject({
    code: 'SCHEMA_INVALID',
    message: expect.stringContaining(word),
  });
});

test('a schema that only draft 7 reads is told to name that draft, and then works', async () => {
  const document = { type: 'object', properties: { pair: { type: 'array', items: [{ type: 'string' }] } } };
  const { message } = await schemaOf(document).catch((error) => error);
  const named = await schemaOf({ ...document, ...JSON.parse(`{${/"\$schema": ".*"/.exec(message)}}`) });
  expect(named.breachOf({ pair: ['a', 1] })).toBeUndefined();
  expect(named.breachOf({ pair: [1] })).toContain('pair');
  for (const part of [{ type: 'float' }, { prefixItems: [{}], maximun: 5 }])
    await expect(withField(part)).rejects.toThrow('correct or remove');
});

test.each([[[]], [{}], [{ type: 'array' }], [{ $ref: '#' }]])('%j is no schema of records', async (document) => {
  await expect(schemaOf(document)).rejects.toMatchObject({ code: 'SCHEMA_INVALID' });
});

test('a field may have the name of a keyword, and a schema may refer to itself', async () => {
  const properties = { example: { type: 'number' }, format: { type: 'number' }, next: { $ref: '#' } };
  const { breachOf } = await schemaOf({ $schema: 'http://json-schema.org/draft-07/schema#', properties });
  expect(breachOf({ next: { example: 'a' } })).toBe('next.example must be a number');
});

test('a pattern of printable characters refuses the invisible ones that honest texts have', async () => {
  const { breachOf } = await withField({ pattern: '^[ -~\\t\\r\\n]*$' });
  expect(breachOf({ x: 'Dear Ada,\r\n\tthank you.' })).toBeUndefined();
  for (const mark of '\xad\u200c\u200e\ufe0f\u2009\ufeff')
    for (const x of [`${mark}word`, `wo${mark}rd`, `word${mark}`]) expect(breachOf({ x })).toMatch(/^x must match/);
});

test('a pattern that would hang a backtracking engine gives its answer', async () => {
  expect((await withField({ pattern: '^(a+)+$' })).breachOf({ x: `${'a'.repeat(5000)}!` })).toMatch(/^x must match/);
});

test('a record on which the library fails breaks the schema', async () => {
  expect((await withField({ const: { a: 1 } })).breachOf({ x: { valueOf: 1 } })).toBeDefined();
});

test.each(['^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$', '^(?!\\.)(?!.*\\.\\.)[a-z.)]+$', '^(?=.{2}$)\\u0061'])(
  'the pattern %s matches what it matches in JavaScript',
  (pattern) => {
    const texts = ['', '.', '-', '1.5', 'a', 'ab', '.a', 'a..b', 'a.b'];
    expect(texts.filter(linearPattern(pattern).test)).toEqual(texts.filter((text) => new RegExp(pattern).test(text)));
  },
);

test.each([
  ['is too large', `{"kind": "card"${' '.repeat(2_000_000)}}`],
  ['is nested very deeply', `{"k\\u00f6": ${'['.repeat(100_000)}${']'.repeat(100_000)}}`],
  ['has a name twice', '{"properties": {"a": {"maximum": 1, "m\\u0061ximum": 9}}}'],
])('a file of windows or a schema that %s gets its own code', async (_, text) => {
  const file = join(folder, 'file.json');
  writeFileSync(file, text);
  await expect(readWindowSets([file])).rejects.toMatchObject({ code: 'WINDOWS_INVALID' });
  await expect(readSchema(file)).rejects.toMatchObject({ code: 'SCHEMA_INVALID' });
});

test.each([
  [{ format: 'iban', pattern: '^[A-Z]{2}(?!00)\\d\\d$' }, 'XX11', 'XX00'],
  [{ multipleOf: 50_000 }, 100_000, 100_004],
  [{ multipleOf: 0.01 }, 8121936351.73, 19.9900001],
  [{ multipleOf: 1e-8 }, 9383.56887435, 9383.568874351],
  [{ pattern: '^\\S+$' }, 'a😀', 'a\u00a0b'],
  [{ pattern: '^[\\p{L}\\s-]+$' }, 'a\u00a0b-', 'a1'],
  [{ pattern: '^[^\\S\\n]$' }, '\u3000', '\n'],
  [{ format: 'email' }, 'a@münchen.de', 'a.de'],
  [{ format: 'uri' }, 'https://example.com/?a[]=1', 'example'],
  [{ format: 'time' }, '10:30:00', '25:00:00'],
  [{ format: 'duration' }, 'PT1.5S', '1s'],
  [{ type: 'string', format: 'decimal', maximum: 5 }, '5.00', '5.01'],
  [{ anyOf: [{ type: 'number', exclusiveMinimum: 0 }, { type: 'string' }] }, '19.99', '-5.00'],
  [{ type: ['integer', 'string'], minimum: 1 }, '000', 0],
  [{ minimum: 5, exclusiveMinimum: true, nullable: true }, 6, 5],
])('the part %j takes %j and refuses %j', async (part, good, bad) => {
  const { breachOf } = await withField(part);
  expect(breachOf({ x: good })).toBeUndefined();
  expect(breachOf({ x: bad })).toMatch(/^x must /);
});

test('an unknown format is named once, unless a pattern checks it', async () => {
  const properties = { a: { format: 'byte' }, b: { format: 'byte' }, c: { format: 'iban', pattern: '^X' } };
  const schema = await schemaOf({ $ref: '#/components/schemas/pay', components: { schemas: { pay: { properties } } } });
  expect(schema.uncheckedFormats).toEqual(['byte']);
});

test.each([
  ['const', undefined],
  ['pattern', 'the record cannot be checked'],
])('the work on a union that refers to itself is bounded, if a %s tells its choices apart', async (keyword, breach) => {
  const oneOf = ['a', 'b', 'c'].map((tag) => ({ properties: { owner: { $ref: '#' }, type: { [keyword]: tag } } }));
  const { breachOf } = await schemaOf({ oneOf });
  const deep = Array.from({ length: 25 }).reduce((owner) => ({ owner, type: 'c' }), { type: 'c' });
  expect(breachOf(deep)).toBe(breach);
  expect(breachOf({ type: 'a', owner: { type: 'b' } })).toBeUndefined();
});

test("another member's record may have undeclared fields, unless one could pass for a declared field", async () => {
  const fee = { type: 'object', properties: { net: { minimum: 0 } }, unevaluatedProperties: false };
  const schema = await schemaOf({ properties: { fee, fees: { items: fee } }, additionalProperties: false });
  const reader = kindReaderOf([], schema);
  for (const data of [{ channel: 1 }, { fee: { tax: 1 } }, { fees: [{ tax: 1 }] }]) {
    expect(reader.of({ data }).breach).toBeUndefined();
    expect(reader.of({ data }).ownBreach).toMatch(/is not declared/);
    expect(kindReaderOf([], schema, true).of({ data }).breach).toMatch(/is not declared/);
  }
  for (const data of [{ 'fee.net': -1 }, { fee_net: -1 }, { Fee: 1 }, { channel: 1, fee: { net: -1 } }])
    expect(reader.of({ data }).breach).toBeDefined();
});

test.each([
  ['^(own-[A-Za-z0-9_-]{3})?$', ['', 'own-a_-'], ['own-ab', 'own-abc\n', 'xown-abc', 'own-abcown-abc', 'own-abé']],
  ['^[0-9]{2}-[A-Z]$', ['12-A'], ['', '12-a', '１2-A', '12-A\n']],
])('the pattern %s of one length takes only its texts', (pattern, taken, refused) => {
  const fits = (text) => linearPattern(pattern).test(text);
  expect([...taken, ...refused].filter(fits)).toEqual(taken);
});

test('OpenAPI requires no readOnly field, and ignores a component that nothing uses', async () => {
  const refer = (name) => ({ $ref: `#/components/schemas/${name}` });
  const schemas = {
    Id: { type: 'integer', readOnly: true },
    Base: { required: ['id'], properties: { id: refer('Id'), made: { readOnly: true }, amount: { type: 'number' } } },
    Order: { allOf: [refer('Base'), { required: ['made', 'amount'] }] },
    Unused: { $ref: 'common.yaml#/B' },
  };
  const { breachOf, fields } = await schemaOf({ ...refer('Order'), components: { schemas } });
  expect([breachOf({ amount: 5 }), breachOf({ id: 1 })]).toEqual([undefined, 'amount is missing']);
  expect(fields.get('id').isRequired).toBe(false);
  await expect(schemaOf({ ...refer('Unused'), components: { schemas } })).rejects.toThrow('is not followed');
  expect((await schemaOf({ required: ['id'], properties: { id: schemas.Id } })).breachOf({})).toBe('id is missing');
});
