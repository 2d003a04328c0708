// The fixtures were written by Pydantic 2.14.4 (`model_json_schema`) and by Zod 4.6.7 (`toJSONSchema`).
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { readSchema, schemaOf } from '../../src/agent/records/schema.ts';
import { linearPattern } from '../../src/agent/records/schema-patterns.ts';
import { readWindowSets } from '../../src/agent/windows/window-set.ts';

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
  [{ type: 'string', format: 'iban' }, 'iban'],
  [{ type: 'string', format: 'password' }, '"password" of x'],
  [{ items: { contentMediaType: 'application/json' } }, 'contentMediaType'],
  [{ $ref: 'https://schemas.example/card.json' }, 'not followed'],
  [{ $ref: '#/$defs/gone' }, 'gone'],
  [{ pattern: '(a)\\1' }, 'RE2'],
])('a schema with %j is refused, because that would not be checked', async (part, word) => {
  await expect(withField(part)).rejects.toMatchObject({
    code: 'SCHEMA_INVALID',
    message: expect.stringContaining(word),
  });
});

test.each([[[]], [{}], [{ type: 'array' }], [{ $ref: '#' }]])('%j is no schema of records', async (document) => {
  await expect(schemaOf(document)).rejects.toMatchObject({ code: 'SCHEMA_INVALID' });
});

test('a field may have the name of a keyword, and a schema may refer to itself', async () => {
  const properties = { example: { type: 'number' }, format: { type: 'number' }, next: { $ref: '#' } };
  const { breachOf } = await schemaOf({ $schema: 'http://json-schema.org/draft-07/schema#', properties });
  expect(breachOf({ next: { example: 'a' } })).toBe('next.example must be a number');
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
