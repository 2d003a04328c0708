import { expect, test } from 'vitest';
import { generator } from '../../../src/agent/training/random.ts';
import { parseSpecs } from '../../../src/app/learning/model-spec.ts';
import { specOf } from '../../../src/backtest/learning/columns.ts';
import { Evaluation } from '../../../src/backtest/learning/evaluation.ts';
import { learnOffline, offlineMember } from '../../../src/backtest/learning/offline.ts';
import { loadKernels } from '../../../src/kernels/load.ts';

const itemsOf = (count, dataOf, isBad = (i) => i % 2 === 0) =>
  Array.from({ length: count }, (_, i) => ({ kind: 'loan', data: dataOf(i), reject: isBad(i) }));

/** The model of these items, as a genesis document accepts it. */
function modelOf(items) {
  const columns = Object.entries(items.at(-1).data).map(([path, value]) => ({
    path,
    isText: typeof value === 'string',
  }));
  return parseSpecs({ models: [specOf(items, columns)] })[0];
}

const partOf = (valueAt) => modelOf(itemsOf(1000, (i) => ({ value: valueAt(i) }))).features.parts[0];

test('a column that is mostly zero gets many bins', () => {
  expect(partOf((i) => (i % 25 === 0 ? i : 0)).edges.length).toBeGreaterThan(12);
});

test('edges have two digits, and do not reach the largest value', () => {
  const { edges } = partOf((i) => (i === 7 ? 98_417_233 : 1001 + 37 * i));
  expect(edges.filter((edge) => !/^\d\d0*$/.test(String(edge)))).toEqual([]);
  expect(edges.at(-1)).toBeLessThan(40_000);
});

test.each([
  ['years', (i) => 1990 + (i % 30)],
  ['times in milliseconds', (i) => 1_700_000_000_000 + 60_000 * i],
  ['latitudes', (i) => 52.3 + i / 4000],
  ['negative numbers', (i) => -5000 - i],
])('rounding keeps the bins of %s apart', (_, valueAt) => {
  expect(partOf(valueAt).edges.length).toBeGreaterThan(12);
});

test.each([
  ['huge', (i) => 1e300 * i],
  ['tiny', (i) => 1e-12 * i],
  ['true or false', (i) => i % 3 === 0],
  ['one value or none', (i) => (i % 2 === 0 ? undefined : 5)],
])('a column whose values are %s gives valid features', (_, valueAt) => {
  expect(partOf(valueAt).type).toBe('number');
});

test('only a column with gaps gets a flag for them', () => {
  expect([partOf((i) => i), partOf((i) => (i < 50 ? undefined : i))].map((part) => part.flagsMissing)).toEqual([
    false,
    true,
  ]);
});

test('a text that few records have is not named in the model, and many different texts become n-grams', () => {
  expect(partOf((i) => (i < 9 ? 'Erika Mustermann' : ['DE', 'FR'][i % 2])).values.sort()).toEqual(['DE', 'FR']);
  expect(partOf((i) => `memo ${i}`).type).toBe('ngrams');
});

test('a wide table with many categories and texts fits into one model', () => {
  const dataOf = (i) =>
    Array.from({ length: 64 }, (_, column) => [`c${column}`, `v${i % [32, 100, 1000][column % 3]}`]);
  expect(modelOf(itemsOf(1000, (i) => Object.fromEntries(dataOf(i)))).features.parts).toHaveLength(64);
});

test('with 1 % bad records and a liar, a good model comes into force, and one that approves everything could not replace it', async () => {
  const kernels = loadKernels();
  const random = generator(1);
  const isBad = (i) => i % 100 === 0;
  const draw = () =>
    itemsOf(
      4000,
      (i) => ({ amount: Math.round(100 * random()) + (isBad(i) ? 85 : 0), age: Math.round(50 * random()) }),
      isBad,
    );
  const members = [draw(), draw(), draw()];
  const task = { spec: modelOf(members.flat()), members, liars: 1, rounds: 100 };
  const { weights, round } = (await learnOffline(kernels, task, { rule: 'robust', random })).inForce.state;
  expect(round).toBe(100);
  expect(new Evaluation(kernels, task.spec, draw()).auc(weights)).toBeGreaterThan(0.95);
  const member = offlineMember(kernels, task, members[0]);
  const blind = new Float32Array(weights.length).fill(Math.log(0.01), -1);
  expect([member.isAdoptable(blind, weights), member.right(blind)]).toEqual([false, 0.5]);
  // This state knows that bad records are rare, so its loss is below that of zero weights. But it ranks them lowest.
  const inverted = weights.map((weight) => -0.1 * weight).fill(Math.log(0.01), -1);
  const zeros = new Float32Array(weights.length);
  expect([blind, inverted].map((learned) => member.isAdoptable(learned, zeros))).toEqual([false, false]);
  expect(member.right(weights)).toBeGreaterThan(0.8);
  // An abstention would help a state into force, so every member that can send gradients has a verdict.
  const verdictsWith = (bad, privacy) => {
    const items = members[0].filter(({ reject }, i) => !reject || i < 100 * bad);
    const small = offlineMember(kernels, { ...task, privacy }, items);
    return [small.isReady, ...[weights, inverted].map((learned) => small.isAdoptable(learned, zeros))];
  };
  for (const privacy of [undefined, { epsilon: 8 }]) expect(verdictsWith(4, privacy)).toEqual([true, true, false]);
  expect(verdictsWith(0, { epsilon: 8 })).toEqual([true, false, false]);
  expect(verdictsWith(0)).toEqual([false, null, null]);
});
