import { fileURLToPath } from 'node:url';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { extractorFor, featuresOf } from '../../src/agent/features/extractor.ts';
import { FieldTally } from '../../src/agent/features/field-tally.ts';
import { listExtractor } from '../../src/agent/features/list.ts';
import { NeuralModel } from '../../src/agent/neural-model.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { readSource, sourceOf } from '../../src/app/learning/agreed-features.ts';
import { LearnedModel } from '../../src/member/learning/learned-model.ts';
import { PrivateLabels } from '../../src/member/learning/private-labels.ts';
import { SourceReader } from '../../src/member/learning/source-reader.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { FieldReader, unreadText } from '../../src/records/fields.ts';

const item = (data) => recordData({ kind: 'loan', data });

/** The value that a model gets for one feature, or the reason why it abstains. */
function cell(feature, data, slot = {}) {
  const extractor = listExtractor([feature], [{ isText: false, width: 1, ...slot }]);
  const reader = new FieldReader(extractor.fields, extractor.refusal);
  const values = reader.read(item(data));
  const arrays = values && featuresOf(extractor, values);
  const isJudged = arrays !== null;
  const reasons = reader.missing(item(data)).map(unreadText);
  expect(reasons.length === 0).toBe(isJudged);
  return isJudged ? arrays[0][0] : { abstains: reasons.join('; ') };
}
const abstains = (reason) => ({ abstains: expect.stringContaining(reason) });

describe('a value that the record has is used, or the model says why it abstains', () => {
  test.each([
    ['x', { x: '5000.00' }, abstains('x is text and must be a number')],
    ['default(x, nan)', { x: '25000' }, abstains('x is text and must be a number')],
    ['default(x, 0)', { x: [5] }, abstains('x is a list and must be a number')],
    ['default(x, 0)', { x: { value: 5 } }, abstains('x is an object')],
    ['default(x, 0)', { x: Number.POSITIVE_INFINITY }, abstains('x is infinite')],
    ['default(x, 7)', { x: false }, 0],
    ['default(x, 7)', { x: null }, 7],
    ['default(x, 7)', { x: '' }, 7],
    ['ratio(x, y)', { x: 1.5, y: 5e-324 }, abstains('ratio(x, y) is outside the range')],
    ['length(x)', { x: 7995 }, 4],
    ['length(x)', { x: { a: 1, b: 2 } }, 2],
    ['length(x)', { x: 1.5 }, abstains('length(x) is a fraction')],
    ["equal(x, '7995')", { x: 7995 }, 1],
    ["equal(x, '7995')", { x: 5411 }, 0],
    ["equal(x, '7995')", { x: ['7995'] }, abstains('compares a list')],
    ["equal(x, '01067')", { x: 1067 }, abstains('another spelling')],
    ["equal(x, '01067')", { x: '1067' }, 0],
    ["equal(x, 'True')", { x: true }, 1],
    ["equal(x, 'DE')", { x: 49 }, 0],
    ["equal(x, '')", {}, 1],
    ["equal(x, '')", { x: 0 }, 0],
    ['equal(x, 3)', { x: 3 }, 1],
    ['equal(x, 3)', { x: '3' }, 1],
    ['equal(x, 3)', { x: '3.0' }, abstains('another spelling')],
    ['equal(x, -0.5)', { x: -0.5 }, 1],
    ['equal(x, true)', { x: 1 }, 1],
    ['equal(x, false)', {}, 0],
    ['equal(x, y)', { x: [1, { a: 2 }], y: [1, { a: 2 }] }, 1],
    ['equal(x, y)', { x: 7, y: '7' }, 1],
    ['a.b.c', { a: { 'b.c': 1 } }, 1],
    ['a.b.c', { 'a.b': { c: 2 } }, 2],
    ['default(a.b, 0)', { 'a.b': null, a: { b: 3 } }, 3],
    ['a.b', { 'a.b': 1, a: { b: 2 } }, abstains('a.b is there twice')],
  ])('%s of %j', (feature, data, wanted) => expect(cell(feature, data)).toEqual(wanted));

  test.each([
    ['int64', 2 ** 53 - 1, 2 ** 53 - 1],
    ['int64', 0.4, abstains("is a fraction, which the model's int64 input cannot hold")],
    ['int64', null, abstains('is nan')],
    ['int32', 2 ** 31, abstains('outside the range')],
    ['bool', true, 1],
    ['bool', -1, abstains('outside the range')],
    ['float16', 70_000, abstains('outside the range')],
    ['float32', 1e39, abstains('outside the range')],
    ['float32', null, Number.NaN],
  ])('an input of type %s that gets %s', (type, x, wanted) => {
    expect(cell('default(x, nan)', { x }, { type })).toEqual(wanted);
  });

  test.each([
    ["default(x, '')", undefined, undefined, ''],
    ["default(x, 'a, b')", null, undefined, 'a, b'],
    ["default(x, '')", 'DE', undefined, 'DE'],
    ["default(x, '')", 7995, undefined, '7995'],
    ["default(x, '')", true, undefined, abstains('x is a boolean and must be text')],
    ['x', 'DE\0 and more', undefined, abstains('x has the character U+0000')],
    ['x', 1.5, undefined, abstains('x is a fraction and must be text')],
    ['x', ['DE'], undefined, abstains('x is a list and must be text')],
    ['x', 7995, ['5411.0', '7995.0'], '7995.0'],
    ['x', true, ['False', 'True'], 'True'],
    ['x', 1.1, ['1.1', '1.10'], abstains('several categories')],
  ])('%s of %j for a text input with the categories %j', (feature, x, categories, wanted) => {
    expect(cell(feature, { x }, { isText: true, categories: [categories] })).toEqual(wanted);
  });

  test.each([
    ['equal(x, "DE")', false],
    ["default(x, '')", false],
    ['default(x, 0)', true],
    ["default(x, '', '')", true],
  ])('the feature %s is refused (text input: %s)', (feature, isText) => {
    expect(() => cell(feature, {}, { isText })).toThrow(expect.objectContaining({ code: 'MODEL_FEATURE' }));
  });
});

test.each([
  ['origin-ngrams/1', { seed: 1, buckets: 64, maxIds: 8 }, 'https:///path', 'origin has no host, or is too long'],
  ['text-ngrams/1', { field: 'origin', lengths: [5, 6] }, 'ab', 'origin is too short for the model'],
])('%s says why a text gives no features', (name, parameters, origin, reason) => {
  const extractor = extractorFor(name, parameters, []);
  const reader = new FieldReader(extractor.fields, extractor.refusal);
  expect(featuresOf(extractor, [origin])).toBeNull();
  expect(reader.missing(item({ origin })).map(unreadText)).toEqual([reason]);
  expect(reader.missing(item({ origin: 'a.b' }))).toEqual([]);
});

test('the author of a record with a mistyped kind is told the kinds, although a model judges every kind', () => {
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: '*', input: ['risk'], weights: [1], bias: 0 }));
  const record = item({ amount: 5 });
  expect(agent.unjudged(record)).toMatch(/^The model of this validator needs risk/);
  agent.addModel(SimpleModel.of({ kind: 'loans', input: ['amount'], weights: [1], bias: 0 }));
  expect(agent.unjudged(record)).toMatch(/^Check the kind loan: this validator knows loans\. .* needs risk/);
});

test('the author of a record is told that an amount is text', () => {
  const model = SimpleModel.of({ kind: 'loan', input: ['log1p(amount)', 'risk'], weights: [1, 1], bias: 0 });
  const agent = new Agent();
  agent.addModel(model);
  expect(agent.unjudged(item({ amount: '5000.00', risk: 0 }))).toBe(
    'The model of this validator cannot read the record: amount is text and must be a number.',
  );
  expect(agent.unjudged(item({ risk: 0 }))).toContain('needs amount (a number), which the record does not have');
});

describe('training', () => {
  const records = (amountOf) =>
    Array.from({ length: 100 }, (_, i) => ({
      input: { kind: 'loan', data: { amount: amountOf(i) } },
      label: i < 50 ? 'approve' : 'reject',
    }));

  test('says why it leaves records out', async () => {
    const training = SimpleModel.train(records(String), { input: ['default(amount, 0)'] });
    await expect(training).rejects.toThrow('amount is text and must be a number');
  });

  test('leaves out a number beyond single precision, and the network abstains on a huge one with a reason', async () => {
    const model = await NeuralModel.train(
      records((i) => (i === 7 ? 1e300 : i)),
      { input: ['amount'], layers: [4] },
    );
    const [high, huge] = await model.score([item({ amount: 99 }), item({ amount: 1e15 })], 60_000);
    expect([high > 0.7, huge]).toEqual([true, Number.NaN]);
    expect(model.reader.missing(item({ amount: 1e15 })).map(unreadText)).toEqual(['amount is too large for the model']);
  });
});

describe('a learned model', () => {
  const open = () => LearnedModel.open(fileURLToPath(new URL('fixtures/values/learned.json', import.meta.url)));
  const bins = (...names) => ({ type: 'bins', fields: names.map((name) => ({ name, edges: [0, 9], decimals: 2 })) });
  const memo = { type: 'ngrams', field: 'memo', size: 16, lengths: [1, 2] };
  const features = { type: 'joined', parts: [memo, bins('loan.amount'), bins('a', 'b')] };

  test('rejects an amount with cents and a huge amount, and abstains on an amount as text', async () => {
    const model = await open();
    const amounts = [25_000, 25_000.5, 1e300, '25000', [25_000]];
    const [whole, cents, huge, ...others] = await model.score(amounts.map((amount) => item({ amount, risk: 0.5 })));
    expect(whole).toBeCloseTo(0.974094, 5);
    expect(cents).toBeCloseTo(whole, 3);
    expect(huge).toBeGreaterThanOrEqual(whole);
    expect(others).toEqual([Number.NaN, Number.NaN]);
  });

  test('is reported to read a field that no record of a file has', async () => {
    const model = await open();
    const items = [{ sum: 5, risk: 0.5 }, { risk: 'low' }, { risk: 'high' }].map(item);
    const p = await model.score(items);
    const tally = new FieldTally(model.reader);
    for (const [i, each] of items.entries()) tally.add(each, i + 2, !Number.isNaN(p[i]));
    expect(tally.lines()).toEqual([
      '2 records in which risk is text and must be a number, first in line 3',
      'no record has amount, which the model reads',
    ]);
  });

  test.each([
    [{ memo: 7995, 'loan.amount': 1.239 }, ['7995', 124, null, null]],
    [{ memo: 'rent', loan: { amount: 2 ** 53 - 1 } }, ['rent', 2 ** 53 - 1, null, null]],
    [{ memo: 'rent', loan: { amount: '5' } }, null],
    [{ memo: 'rent', a: 1 }, null],
    [{ other: 1 }, null],
  ])('learns from the private label of %j as %j', (data, source) => {
    expect(new PrivateLabels({ kind: 'loan', features }).read({ kind: 'loan', data })).toEqual(source);
    expect(new SourceReader(features).reader.missing(item(data)).length > 0).toBe(source === null);
  });

  test('reads every value that the agreed rule reads in the same way, and drops no other value', async () => {
    const value = fc.option(fc.oneof(fc.jsonValue({ maxDepth: 1 }), fc.integer(), fc.double()), { nil: undefined });
    const reader = new SourceReader(features);
    await fc.assert(
      fc.property(value, value, value, value, (text, amount, a, b) => {
        const data = { memo: text, loan: { amount }, a, b };
        const local = reader.read(item(data));
        if (local === null) return;
        expect(readSource(features, JSON.stringify(local))).not.toBeNull();
        const given = [text, amount, a, b];
        // The agreed rule does not multiply a boolean for the decimals, so it reads true as 0.01 here.
        for (const [i, agreed] of (sourceOf(features, data) ?? []).entries())
          if (agreed !== null) expect(local[i]).toBe(given[i] === true ? 100 : agreed);
        const isAbsent = (each) => each === undefined || each === null || each === '' || Number.isNaN(each);
        expect(local.map((each) => each === null)).toEqual(given.map(isAbsent));
      }),
      { numRuns: 1000 },
    );
  });
});
