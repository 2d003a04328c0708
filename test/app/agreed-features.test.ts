import { describe, expect, test } from 'vitest';
import {
  type BinFeatures,
  type FeatureSpec,
  parseFeatures,
  readSource,
  rowLength,
  sourceOf,
  writeRow,
} from '../../src/app/learning/agreed-features.ts';
import { codeOf } from '../kernels/codes.ts';

const SPEC: FeatureSpec = {
  type: 'joined',
  parts: [
    { type: 'ngrams', field: 'memo', size: 16, lengths: [2, 3] },
    { type: 'bins', fields: [{ name: 'card.amount', edges: [0, 100, 1000], decimals: 1 }] },
  ],
};

function rowOf(data: Readonly<Record<string, unknown>>): number[] {
  const row = new Float32Array(rowLength(SPEC));
  writeRow(SPEC, sourceOf(SPEC, data)!, row, 0);
  return [...row];
}

test('joined features read texts, and numbers with decimals, side by side', () => {
  expect(parseFeatures(SPEC, 'features')).toEqual(SPEC);
  expect(rowLength(SPEC)).toBe(18);
  const data = { memo: 'rent', card: { amount: 5.04 } };
  expect(sourceOf(SPEC, data)).toEqual(['rent', 50]);
  const row = rowOf(data);
  expect(row.slice(0, 16).some((value) => value > 0)).toBe(true);
  // Half of the first bin is below the value, and nothing of the second: less the mean, and a quarter of it.
  expect(row.slice(16)).toEqual([-0.125, -0.125]);
});

test('a field that a record lacks counts as average, and a record needs one field at least', () => {
  expect(sourceOf(SPEC, { memo: 'rent' })).toEqual(['rent', null]);
  expect(rowOf({ memo: 'rent' }).slice(16)).toEqual([0, 0]);
  expect(rowOf({ card: { amount: 1 } }).slice(0, 16)).toEqual(Array(16).fill(0));
  expect(sourceOf(SPEC, { memo: 7, card: null })).toBeNull();
  for (const source of [
    ['rent', 50],
    ['rent', null],
    [null, 50],
  ])
    expect(readSource(SPEC, JSON.stringify(source))).toEqual(source);
  for (const source of [[null, null], ['rent'], ['rent', 50, 1], [50, 50], ['rent', 0.5], 'rent'])
    expect(readSource(SPEC, JSON.stringify(source))).toBeNull();
});

test.each([
  [{ type: 'joined', parts: [] }, 'features.parts'],
  [{ type: 'joined', parts: [SPEC] }, 'features.parts[0]'],
  [{ type: 'joined', parts: [{ type: 'ngrams', field: 'memo', size: 8, lengths: [2, 3] }] }, 'features.parts[0].size'],
  [
    { type: 'joined', parts: Array(2).fill({ type: 'ngrams', field: 'a', size: 4096, lengths: [2, 3] }) },
    'features.parts',
  ],
  [{ type: 'bins', fields: [{ name: 'amount', edges: [0, 1], decimals: 10 }] }, 'features.fields[0].decimals'],
  [{ type: 'bins', fields: [null] }, 'features.fields[0].name'],
])('features %j are refused, and the error names %s', (features, path) => {
  expect(() => parseFeatures(features, 'features')).toThrow(
    expect.objectContaining({ code: 'APP_STATE_INVALID', data: expect.objectContaining({ path }) }),
  );
});

function bins(...edges: number[]): BinFeatures {
  return { type: 'bins', fields: [{ name: 'amount', edges }] };
}

function binsRowOf(features: BinFeatures, value: number): number[] {
  const row = new Float32Array(rowLength(features));
  writeRow(features, [value], row, 0);
  return [...row];
}

describe('the bins of a numeric field', () => {
  test('say how much of each lies below the value, less what is usual, times two', () => {
    const features = bins(0, 10, 20, 40, 80);
    // Usual are 7/8, 5/8, 3/8 and 1/8.
    expect(binsRowOf(features, 0)).toEqual([-1.75, -1.25, -0.75, -0.25]);
    expect(binsRowOf(features, 30)).toEqual([0.25, 0.75, 0.25, -0.25]);
    expect(binsRowOf(features, Number.MAX_SAFE_INTEGER)).toEqual([0.25, 0.75, 1.25, 1.75]);
    expect(binsRowOf(features, -5)).toEqual(binsRowOf(features, 0));
  });

  test('have no number where two edges are equal, but the others keep their place among the quantiles', () => {
    const features = bins(0, 0, 0, 40, 80);
    expect(binsRowOf(features, 60)).toEqual(binsRowOf(bins(0, 10, 20, 40, 80), 60).slice(2));
  });

  test('are cut at exact integers, however wide they are', () => {
    for (const width of [2 ** 45 - 1, 2 ** 45, 2 ** 53 - 2]) {
      for (const step of [1, 127, 128, 255]) {
        const first = Number((BigInt(width) * BigInt(step) + 255n) / 256n);
        const stepOf = (value: number): number => binsRowOf(bins(0, width), value)[0]! * 128 + 128;
        expect([stepOf(first - 1), stepOf(first)], `${width} ${step}`).toEqual([step - 1, step]);
      }
    }
  });

  test('are refused when their edges descend, are all equal, or are no integers', () => {
    expect(parseFeatures(bins(0, 0, 1), '')).toEqual(bins(0, 0, 1));
    for (const edges of [[1], [1, 0], [3, 3, 3], [0, 0.5], [0, 2 ** 53], Array.from({ length: 34 }, (_, i) => i)]) {
      expect(
        codeOf(() => parseFeatures(bins(...edges), '')),
        String(edges),
      ).toBe('APP_STATE_INVALID');
    }
  });
});

describe('features of table columns', () => {
  const amount = {
    type: 'number',
    field: 'amount',
    decimals: 1,
    edges: [0, 100, 300],
    centres: [128, 64],
    flagsMissing: true,
  };
  const country = {
    type: 'categories',
    field: 'country',
    values: ['DE', 'FR'],
    centres: [192, 32],
    flagsMissing: false,
  };
  const joined = parseFeatures({ type: 'joined', parts: [amount, country] }, '');

  test.each([
    [{ amount: 20, country: 'FR' }, [0.5, 0.25, 0, -0.75, 0.875]],
    [{ amount: -1e9, country: 'XX' }, [-0.5, -0.25, 0, -0.75, -0.125]],
    [{ country: 'DE' }, [0, 0, 1, 0.25, -0.125]],
    [{ amount: 1e9 }, [0.5, 0.75, 0, 0, 0]],
  ])('give %j its agreed row, and accept its values as a published label', (data, expected) => {
    const source = sourceOf(joined, data);
    const row = new Float32Array(rowLength(joined));
    writeRow(joined, source, row, 0);
    expect([...row]).toEqual(expected);
    expect(readSource(joined, JSON.stringify(source))).toEqual(source);
  });

  test.each(['["DE","DE"]', '[1.5,"DE"]', '[1,2]', '[null,null]', '[1]'])('refuse the published values %s', (json) => {
    expect(readSource(joined, json)).toBeNull();
  });

  test.each([
    { ...amount, edges: [0, 0, 300] },
    { ...amount, centres: [128] },
    { ...amount, centres: [128, 0.5] },
    { ...amount, flagsMissing: 1 },
    { ...amount, decimals: undefined },
    { ...amount, scale: 2 },
    { ...country, values: ['DE', 'DE'] },
    { ...country, values: [], centres: [] },
  ])('are refused in a genesis document: %j', (features) => {
    expect(() => parseFeatures(features, '')).toThrow(expect.objectContaining({ code: 'APP_STATE_INVALID' }));
  });
});
