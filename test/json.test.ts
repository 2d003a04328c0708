import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { openModel } from '../src/agent/model-file.ts';
import { readRecord, recordProposal } from '../src/app/record-format.ts';
import { parseJson, parseUserJson, RefusedJson, repeatedName } from '../src/common/json.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { temporaryDirectory } from './node/temporary.ts';

/** The engine keeps the names of objects that are alive, and mistakes the start of an escaped name for them. */
const EARLIER = [JSON.parse(String.raw`{"q":1,"gr\\u0":1}`), JSON.parse(String.raw`{"q":1,"\\":1}`)];
const ESCAPED = String.raw`{"q":1,"gr\u00f6\u00dfe":180}`;

test('an earlier text renames no field that is written with escapes', () => {
  expect(EARLIER.map((each) => Object.keys(each)[1])).toEqual(['gr\\u0', '\\']);
  expect(parseJson(ESCAPED)).toEqual({ q: 1, größe: 180 });
  expect(parseJson(String.raw`[{"q":1,"\n" : {"q":"\":","\"":2}}]`)).toEqual([{ q: 1, '\n': { q: '":', '"': 2 } }]);
});

test('every value comes back, with the order of its names', async () => {
  const name = fc.oneof(fc.constantFrom('\\', '\n', '"', 'q', '__proto__', '\x7f0', '\ud800', '1'), fc.string());
  const object = (value) => fc.array(fc.tuple(name, value), { maxLength: 4 }).map(Object.fromEntries);
  await fc.assert(
    fc.property(object(fc.oneof(fc.jsonValue({ maxDepth: 1 }), object(name))), (value) => {
      const text = JSON.stringify(value);
      expect(JSON.stringify(parseJson(text))).toBe(text);
      expect(JSON.stringify(parseUserJson(text))).toBe(text);
    }),
  );
});

test('errors, repeated names and the source of a number are as in JSON.parse', () => {
  expect(() => parseJson(String.raw`{"\n":}`)).toThrow(SyntaxError);
  expect(parseJson(String.raw`{"a":1,"\u0061":2}`)).toEqual({ a: 2 });
  const digits = (value, source) => (typeof value === 'number' ? source : value);
  expect(parseJson(String.raw`{"\n":[1.50]}`, digits)).toEqual({ '\n': ['1.50'] });
});

test('a validator reads a record with such a name as it was proposed', () => {
  const [kernels, record] = [loadKernels(), { kind: 'a', data: { '\t': 1, '\n': 2 } }];
  EARLIER.push({ '\t': 1, '\\': 2 });
  expect(readRecord(kernels, recordProposal(kernels, record, new Uint8Array(16), 1))).toEqual(record);
});

test.each([
  ['a', '{"a":1,"a":1}'],
  ['a', String.raw`[{"b":{"a":{"c":1},"\u0061" :2}}]`],
  ['\n', String.raw`{"\n":1,"\u000A":2}`],
  ['😀', String.raw`{"😀":1,"\ud83d\ude00":2}`],
  ['__proto__', String.raw`{"\t":0,"__proto__":1,"__proto__":2}`],
])("a user's text that repeats the name %j is refused: %s", (name, text) => {
  expect(repeatedName(text)).toBe(name);
  expect(() => parseUserJson(text)).toThrow(RefusedJson);
});

test.each([String.raw`{"\u00f6":1,}`, String.raw`{"\x":1}`, '{"\\t\n":1}', '{"a\\', ''])(
  'the error for %j names its place in that text',
  (text) => {
    const errorOf = (parse) => {
      try {
        parse(text);
      } catch (error) {
        return String(error);
      }
    };
    expect(errorOf(parseUserJson)).toMatch(/^SyntaxError/);
    expect(errorOf(parseUserJson)).toBe(errorOf(JSON.parse));
  },
);

test('colons and brackets in texts count neither as members nor as levels', () => {
  const value = { 'a:b': `${'[{'.repeat(300)}:`, c: [':'] };
  expect(parseUserJson(JSON.stringify(value))).toEqual(value);
  expect(() => parseUserJson('{"a":":","b":{"a":1},"a":2}')).toThrow('twice');
});

test('deep nesting and long texts do not overflow the stack', () => {
  const deep = `${'{"\\n":['.repeat(100_000)}7${']}'.repeat(100_000)}`;
  let value = parseJson(deep);
  while (typeof value === 'object') value = value['\n'][0];
  expect(value).toBe(7);
  expect(repeatedName(deep)).toBeUndefined();
  expect(() => parseUserJson(deep)).toThrow(RefusedJson);
  expect(() => parseJson(deep, (each) => each)).toThrow(RefusedJson);
  expect(parseUserJson(`"${'\\n'.repeat(5_000_000)}"`)).toHaveLength(5_000_000);
});

test('a model file that repeats the name of a comment loads as in 0.2.0', async () => {
  const file = join(temporaryDirectory(), 'loan.json');
  writeFileSync(file, '{"//":"first","kind":"loan","//":"second","input":["amount"],"weights":[1],"bias":5}');
  expect((await openModel(file)).kind).toBe('loan');
});
