import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Implication } from '../../../src/backtest/diff/implication.ts';
import { isNarrower } from '../../../src/backtest/diff/narrower-schema.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { parsed } from '../../../src/records/rules/conditions.ts';
import { Rulebook } from '../../../src/records/rules/rulebook.ts';
import { schemaOf } from '../../../src/records/schema.ts';
import { loadList } from '../../../src/validator/policy/lists.ts';

const SETTINGS = {
  few: { entries: ['A'], holds: 'ids' },
  many: { entries: ['A', 'B'], holds: 'ids' },
  exact: { entries: ['A', 'B'], holds: 'ids', match: 'exact' },
};
const lists = new Map();
for (const [name, setting] of Object.entries(SETTINGS)) lists.set(name, await loadList(name, setting, [], []));
const names = { lists, spelledOut: (text) => text };
const follows = (known, to, result) => new Implication(names, names).follows(known.map(parsed), parsed(to), result);

const STRICTER = [
  ['amount > 500', 'amount > 400'],
  ['amount > 500', 'amount >= 500'],
  ['amount >= 500', '499.5 < amount'],
  ['amount < -5', 'amount < 0'],
  ['spent + amount > 2 * 500', 'spent+amount > 900'],
  ['amount > (shop in few ? 5000 : 1000)', 'amount > (shop in few ? 5000 : 800)'],
  ['shop in few', 'shop in many'],
  ['shop in exact', 'shop in exact || amount > 1'],
  ['!(shop in many)', '!(shop in few)'],
  ['shop in ["A"]', 'shop in ["B", "A"]'],
  ['amount > 5 && shop in few', 'shop in many && amount > 4'],
  ['amount > 5 && shop in few', 'amount > 5'],
  ['!(amount <= 5 && tip <= 5)', '!(amount <= 5 && tip <= 4)'],
  ['items.exists(x, x.id in few)', 'items.exists(x, x.id in many)'],
  ['!items.all(x, x < 9)', '!items.all(x, x < 8)'],
];

test.each(STRICTER)('the veto %s is kept by %s, but not the other way round', (old, next) => {
  expect(follows([next], old, false)).toBe(true);
  expect(follows([old], next, false)).toBe(false);
});

test('a veto is kept if it is split into two', () => {
  expect(follows(['amount > 5', 'shop in few'], 'shop in few || amount > 5', false)).toBe(true);
  expect(follows(['amount > 5'], 'shop in few || amount > 5', false)).toBe(false);
});

test.each([
  ['shop in few', 'shop in exact'],
  ['shop in few', 'payee in many'],
  ['amount > 3 * usual', 'amount > 2 * usual'],
  ['amount == 5', 'amount == 4'],
  ['amount > (shop in few ? 9 : 5)', 'amount > (shop in many ? 9 : 5)'],
  ['amount > (shop in few ? 9 : 5)', 'amount > (shop in few ? 10 : 1)'],
  ['items.exists(x, x > 5)', 'items.all(x, x > 4)'],
  ['items.exists_one(x, x > 5)', 'items.exists_one(x, x > 4)'],
])('the veto %s is not known to be kept by %s', (old, next) => expect(follows([next], old, false)).toBe(false));

const limit = fc.constantFrom(1, 2, 2.5, 3);
const order = fc.constantFrom('<', '<=', '>', '>=');
/** Two conditions of one form, whose limits, operators and lists may differ. */
const twice = (part) =>
  fc.oneof(
    part.map((same) => [same, same]),
    fc.tuple(part, part),
  );
const { pair } = fc.letrec((tie) => ({
  pair: fc.oneof(
    { maxDepth: 3 },
    fc
      .tuple(fc.constantFrom('amount', 'tip'), twice(order), twice(limit))
      .map(([field, sign, n]) => [0, 1].map((i) => `${field} ${sign[i]} ${n[i]}`)),
    twice(fc.constantFrom('few', 'many', 'exact', '["A"]', '["A", "B"]')).map((both) =>
      both.map((list) => `shop in ${list}`),
    ),
    fc
      .tuple(fc.constantFrom('exists', 'all'), twice(limit))
      .map(([loop, both]) => both.map((n) => `items.${loop}(x, x > ${n})`)),
    tie('pair').map((both) => both.map((each) => `!(${each})`)),
    fc
      .tuple(tie('pair'), twice(fc.constantFrom('&&', '||')), tie('pair'))
      .map(([a, sign, b]) => [0, 1].map((i) => `(${a[i]}) ${sign[i]} (${b[i]})`)),
    fc
      .tuple(tie('pair'), fc.constantFrom('&&', '||'), tie('pair'))
      .map(([a, sign, b]) => [a[0], `(${a[1]}) ${sign} (${b[1]})`]),
  ),
}));
const number = fc.constantFrom(0, 1, 2, 2.5, 3, 4, '2', 'many', null);
const RECORDS = await fc.sample(
  fc.record(
    {
      amount: number,
      tip: number,
      shop: fc.constantFrom('A', 'a', 'B', 'b', ' B', 'C', 1.5),
      items: fc.array(number, { maxLength: 2 }),
    },
    { requiredKeys: [], noNullPrototype: true },
  ),
  { numRuns: 150, seed: 1 },
);

/** The records that pass a veto, or that a rule approves. */
async function passing(when, verdict) {
  const rulebook = await Rulebook.of([{ kind: 'card', name: 'rule', when, verdict }], lists);
  return RECORDS.filter((data) => {
    const item = recordData({ kind: 'card', data });
    return verdict === 'veto' ? rulebook.vetoOn(item) === undefined : rulebook.judge(item)?.verdict === 'approve';
  });
}

test('a condition that is proven stricter lets no further record pass, also with missing and unreadable values', async () => {
  let narrowed = 0;
  const law = fc.property(pair, fc.boolean(), fc.boolean(), async (both, isTurned, approves) => {
    const [old, next] = isTurned ? both.toReversed() : both;
    if (old === next || !follows([next], old, approves)) return;
    const before = await passing(old, approves ? 'approve' : 'veto');
    const after = await passing(next, approves ? 'approve' : 'veto');
    expect(after.filter((data) => !before.includes(data))).toEqual([]);
    if (after.length < before.length) narrowed += 1;
  });
  await fc.assert(law, { numRuns: 600, seed: 1 });
  expect(narrowed).toBeGreaterThan(0);
});

const object = (amount, more = {}) => ({ type: 'object', properties: { amount }, ...more });
const closed = { additionalProperties: false };
const upTo = (maximum) => ({ type: 'number', maximum });
const referring = (part) => object({ $ref: '#/$defs/Amount' }, { $defs: { Amount: part } });

test.each([
  [object(upTo(9)), object(upTo(8)), { amount: 9 }],
  [object({ minLength: 1 }), object({ minLength: 2, description: 'In euros.' }), { amount: '1' }],
  [object({}), object({ pattern: '^1' }), { amount: '2' }],
  [object({}), object({}, { required: ['amount'] }), {}],
  [object({}, { required: ['tip'] }), object({}, { required: ['amount', 'tip'] }), { tip: 1 }],
  [object({ enum: [1, 2] }), object({ enum: [2] }), { amount: 1 }],
  [object({ type: ['number', 'null'] }), object({ type: 'number' }), { amount: null }],
  [object({}), object({}, closed), { tip: 1 }],
  [object({}), { type: 'object', properties: { amount: {}, tip: upTo(1) } }, { tip: 2 }],
  [object({ items: upTo(9) }), object({ items: upTo(8) }), { amount: [9] }],
  [object({ anyOf: [upTo(9), { type: 'null' }] }), object({ anyOf: [upTo(8), { type: 'null' }] }), { amount: 9 }],
  [referring(upTo(9)), referring(upTo(8)), { amount: 9 }],
])('the schema %j is narrowed by %j, but not the other way round', async (old, next, data) => {
  expect(isNarrower(next, old)).toBe(true);
  expect(isNarrower(old, next)).toBe(false);
  expect((await schemaOf(old)).breachOf(data)).toBeUndefined();
  expect((await schemaOf(next)).breachOf(data)).toBeDefined();
});

const excluding = (part) => object({ not: { $ref: '#/$defs/Small' } }, { $defs: { Small: part } });

test.each([
  [object({}, closed), { ...closed, type: 'object', properties: { amount: {}, tip: upTo(1) } }, { tip: 1 }],
  [object({}, closed), object({}, { ...closed, patternProperties: { '^t': upTo(1) } }), { tip: 1 }],
  [object({ type: 'number' }), object({ type: 'number', nullable: true }), { amount: null }],
  [object({ items: upTo(1) }), object({ items: upTo(1), prefixItems: [upTo(9)] }), { amount: [9] }],
  [object({ anyOf: [upTo(9), { type: 'string' }] }), object({ anyOf: [{ type: 'string' }] }), { amount: '10' }],
  [excluding(upTo(9)), excluding(upTo(8)), { amount: 9 }],
])('the schema %j is not narrowed by %j, which lets %j pass', async (old, next, data) => {
  expect(isNarrower(next, old)).toBe(false);
  expect((await schemaOf(old)).breachOf(data)).toBeDefined();
  expect((await schemaOf(next)).breachOf(data)).toBeUndefined();
});
