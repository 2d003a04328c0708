/** The readers' paths for long values give the results of the plain ones. `npm run bench -- readers` measures their time. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { featuresOf } from '../../src/agent/features/extractor.ts';
import { tokensExtractor } from '../../src/agent/onnx/tokens.ts';
import { FieldNames } from '../../src/records/names.ts';
import { normalized } from '../../src/records/normalized.ts';
import { indexOf, lastIndexOf, splitAt } from '../../src/records/rules/text-search.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { plainText } from '../../src/records/values.ts';

const textOf = (pieces, minLength, maxLength) =>
  fc.array(fc.constantFrom(...pieces), { minLength, maxLength, size: 'max' }).map((all) => all.join(''));

test('long runs of marks are normalized as the runtime does it', async () => {
  const marks = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code)).filter((each) =>
    /\p{M}/u.test(each),
  );
  const run = fc.oneof(textOf(marks, 60, 200), textOf('\u0301\u0300\u0316\u0323\u0344\u0345\u0f73\uff9e', 60, 200));
  await fc.assert(
    fc.property(textOf('aệᾷｶ한𝐚\u0316', 0, 70), run, fc.constantFrom('NFD', 'NFKC'), (start, rest, form) => {
      const text = (start + rest).repeat(2);
      expect(normalized(text, form)).toBe(text.normalize(form));
    }),
  );
});

test('a letter with 900 KB of accents has a plain form', () => {
  const above = '\u0301'.repeat(225_000);
  const below = '\u0316'.repeat(225_000);
  expect(plainText(`a${above}${below}`) === `á${below}${above.slice(1)}`).toBe(true);
});

test('a long part is found where the runtime finds it', async () => {
  const pieces = ['a'.repeat(40), `${'a'.repeat(39)}b`];
  await fc.assert(
    fc.property(
      textOf(pieces, 0, 20),
      textOf(pieces, 0, 4),
      fc.option(fc.nat(800), { nil: undefined }),
      (text, part, from) => {
        expect(indexOf(text, part, from)).toBe(text.indexOf(part, from));
        expect(lastIndexOf(text, part, from)).toBe(text.lastIndexOf(part, from));
        expect(splitAt(text, part)).toEqual(text.split(part));
      },
    ),
  );
});

const payments = Array.from({ length: 20_000 }, (_, id) => ({ id, sum: 1 }));

test.each([
  [{ uniqueItems: true }, undefined, [1, '1', [1], { 0: 1 }, null, 'null', ...payments]],
  [
    { uniqueItems: true },
    'a must not have duplicate items (items ## 7 and 20000 are identical)',
    [...payments, { sum: 1, id: 7 }],
  ],
  [{ contains: { const: 'vErrors.concat(a)' } }, undefined, ['vErrors.concat(a)']],
  [{ uniqueItems: false }, undefined, [1, 1]],
  [{ contains: { $ref: '#/$defs/tree' } }, undefined, [...payments, [[]]]],
  [{ contains: { $ref: '#/$defs/tree' } }, 'a must contain at least 1 valid item(s)', payments],
])('a long list under %j has the breach %s', async (part, breach, a) => {
  const $defs = { tree: { type: 'array', items: { $ref: '#/$defs/tree' } } };
  expect(
    (await schemaOf({ $id: 'https://a.example/*/b', type: 'object', properties: { a: part }, $defs })).breachOf({ a }),
  ).toBe(breach);
});

test.each([
  ['a.x', { [`a${' '.repeat(300)}`]: { x: 1 } }],
  ['a', { a: { x: 1 }, ['a.'.repeat(100_000)]: 1 }],
])('a very long name that reaches %s makes that field unusable', (path, data) => {
  expect([...new FieldNames([{ path, wants: 'value' }]).problemsIn(data).keys()]).toEqual([path]);
});

test('a misspelling is found in the wanted item of a long list', () => {
  const names = new FieldNames([{ path: 'a.19999.Sum', wants: 'number' }]);
  expect([...names.problemsIn({ a: payments }).keys()]).toEqual(['a.19999.Sum']);
});

test.each(['Left', 'Right'])(
  'a tokenizer that cuts on the side %s gets only the end that the model reads',
  (direction) => {
    const tokenizer = readFileSync(new URL('../agent/fixtures/exports/tokenizer.json', import.meta.url), 'utf8');
    const files = { tokenizer, config: '{}', maxTokens: 32, overrides: { truncation: { direction } } };
    const extractor = tokensExtractor(files, {}, [{ name: 'input_ids', dims: [null, null] }]);
    const idsOf = (text) => featuresOf(extractor, [text]);
    const text = `${'a '.repeat(5000)}${'§ '.repeat(5000)}`;
    expect(extractor.legible(text)).toHaveLength(8192);
    expect(idsOf(extractor.legible(text))).toEqual(idsOf(text));
    expect(extractor.isPartial(['a'])).toBe(false);
    expect(extractor.isPartial([`a${' '.repeat(9000)}a`])).toBe(true);
    expect(extractor.isPartial([`a${'\u0301\u200b\u0316'.repeat(100)}`])).toBe(true);
  },
);
