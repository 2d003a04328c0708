import { expect, test } from 'vitest';
import { generatedRecords } from '../../../bench/quality/generated.ts';
import { rowLength } from '../../../src/app/learning/agreed-features.ts';
import { longestRow } from '../../../src/app/learning/hidden-layers.ts';
import { firstWeights, parseSpecs } from '../../../src/app/learning/model-spec.ts';
import { specOf } from '../../../src/backtest/learning/columns.ts';
import { deepSpecOf } from '../../../src/backtest/learning/deep.ts';

const ITEMS = generatedRecords(2000, 1);
const columnsOf = ([{ data }]) => Object.keys(data).map((path) => ({ path, isText: typeof data[path] === 'string' }));
const withData = (dataOf) => ITEMS.map((item, i) => ({ ...item, data: dataOf(i, item.data) }));

function deep(items, options = {}) {
  const { spec, notes } = deepSpecOf(items, columnsOf(items), options);
  return { spec: parseSpecs({ models: [spec] })[0], notes };
}

test('a deep model has two layers, four steps, as many bins as fit, and the log-odds as its first bias', () => {
  const { spec, notes } = deep(ITEMS);
  expect(spec).toMatchObject({ hidden: [16, 8], steps: 4 });
  expect(notes).toEqual([]);
  expect(longestRow([16, 8]) - rowLength(spec.features)).toBeLessThan(spec.features.parts.length);
  const bad = ITEMS.filter(({ reject }) => reject).length;
  expect(Math.abs(firstWeights(spec).at(-1) - Math.log(bad / (2000 - bad)))).toBeLessThanOrEqual(0.05);
  expect(deep(ITEMS, { layers: [24] }).spec).toMatchObject({ hidden: [24], steps: 4 });
});

test('the finest bins have 33 edges, and show neither the smallest nor the largest value', () => {
  const [{ edges }] = deep(withData((i) => ({ amount: i % 10 === 0 ? 450 : Math.ceil(0.45 * i) }))).spec.features.parts;
  expect(edges).toHaveLength(33);
  expect(edges[0]).toBeGreaterThan(1);
  expect(edges.at(-1)).toBeLessThan(900);
});

test.for([
  ['a small table', ITEMS.slice(1), {}, '1999 records'],
  ['free text', withData((i, data) => ({ ...data, memo: `note ${i}` })), {}, 'memo'],
  ['privacy', ITEMS, { isPrivate: true }, '--epsilon'],
])('with %s, the model has only the layers, and a note says why', ([, items, options, cause]) => {
  const { spec, notes } = deep(items, options);
  expect(spec).toEqual(specOf(items, columnsOf(items), [16, 8]));
  expect(notes).toEqual([expect.stringContaining(cause)]);
});

test('a wide table gets narrower layers, unless the user has chosen them', () => {
  const items = withData((i) =>
    Object.fromEntries(Array.from({ length: 40 }, (_, j) => [`x${j}`, (i * (j + 7)) % 997])),
  );
  const { spec, notes } = deep(items);
  expect(spec.hidden[0]).toBeLessThan(16);
  expect(spec.steps).toBe(4);
  expect(notes).toEqual([expect.stringContaining('narrows')]);
  expect(() => deep(items, { layers: [16, 8] })).toThrow(`Give --layers ${spec.hidden}`);
});
