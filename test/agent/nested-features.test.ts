import { expect, test } from 'vitest';
import { featuresOf } from '../../src/agent/features/extractor.ts';
import { listExtractor } from '../../src/agent/features/list.ts';
import { isPlainField } from '../../src/agent/forest/format.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { FieldReader } from '../../src/records/fields.ts';

const TABLES = {
  jobs: { keys: ['clerk', 'cook'], values: [4, null] },
  open: { keys: [7], values: [1], otherwise: -1 },
  'dummies of job': { keys: ["chef's aide", 'cook'], otherwise: 0 },
  bins: { keys: [0, 10], ends: [8, 20], values: [1, 2] },
  short: { keys: ['clerk'], values: [] },
};
const extractorOf = (feature) => listExtractor([feature], [{ isText: false, width: 1 }], TABLES);

test.each([
  ['default(scale(log_plus(x, 1), 2, 4), 9)', { x: 0 }, -0.5],
  ['default(scale(log_plus(x, 1), 2, 4), 9)', {}, 9],
  ['default(scale(log_plus(x, 1), 2, 4), 9)', { x: -1 }, 'nothing'],
  ['default(scale(x, 2, 4), 9)', { x: 'many' }, 'nothing'],
  ['scale(log1p(x), 2, 4)', {}, 'nothing'],
  ["dummy(job, 'chef''s aide')", { job: "chef's aide" }, 1],
  ["dummy(job, 'cook')", { job: 'pilot' }, 0],
  ["lookup(x, 'bins')", { x: 12.5 }, 2],
  ["lookup(x, 'bins')", { x: 9 }, 'nothing'],
  ['default(null_if(x, -1), 5)', { x: -1 }, 5],
  ["default(equal(job, 'a, (b'), 1)", {}, 1],
  ["linear(equal(job, 'a, (b'), 3, 1)", { job: 'a, (b' }, 4],
  ["scale(lookup(job, 'jobs'), 0, 2)", { job: 'clerk' }, 2],
  ["lookup(job, 'jobs')", { job: 'cook' }, Number.NaN],
  ["default(lookup(job, 'jobs'), 0)", { job: 'pilot' }, 'nothing'],
  ["lookup(code, 'open')", { code: 8 }, -1],
  ["scale(`owner's sum, net`, 0, 2)", { "owner's sum, net": 6 }, 3],
  ['ratio(length(cm), ratio(%))', { 'length(cm)': 6, 'ratio(%)': 2 }, 3],
  ['default(Amount (USD), 0)', { 'Amount (USD)': 6 }, 6],
])('the feature %s of %j gives %s', (feature, data, wanted) => {
  const extractor = extractorOf(feature);
  const row = new FieldReader(extractor.fields).read(recordData({ kind: 'loan', data }));
  const arrays = row && featuresOf(extractor, row);
  expect(arrays ? arrays[0][0] : 'nothing').toBe(wanted);
});

test.each([
  "lookup(job, 'none')",
  "dummy(job, 'pilot')",
  "lookup(job, 'short')",
  'scale(x, y, 1)',
  `${'log1p('.repeat(17)}x${')'.repeat(17)}`,
])('the feature %s is refused', (feature) =>
  expect(() => extractorOf(feature)).toThrow(expect.objectContaining({ code: 'MODEL_FEATURE' })),
);

test("a forest may have a field that looks like one of a card's further functions", () => {
  expect(isPlainField('float32(x)')).toBe(true);
});
