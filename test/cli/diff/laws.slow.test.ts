import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeEach, expect, test, vi } from 'vitest';
import { diff } from '../../../src/cli/diff/diff.ts';
import { folderWith } from '../plugins/files.ts';

const RUNS = { numRuns: 60, seed: 20 };
const WINDOWS = {
  kind: 'card',
  time: 'time',
  late: 'any',
  fields: { twice: 'amount * 2' },
  windows: {
    spent: { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' },
    spentExact: { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' },
    rejected: { by: 'card', over: '1d', value: 'count', only: 'rejected' },
    tried: { by: 'card', over: '1h', value: 'count' },
    own: { by: 'card', over: '1h', value: 'count', from: 'own' },
  },
};
const CONDITIONS = [
  (n) => `amount > ${10 * n}`,
  (n) => `twice < ${10 * n}`,
  (n) => `spent + amount > ${40 * n}`,
  (n) => `spentExact < ${10 * n}`,
  (n) => `rejected > ${n % 3}`,
  (n) => `tried > ${n}`,
  (n) => `own == ${n}`,
  (n) => `tip > ${n}`,
];

const stop = fc
  .tuple(fc.constantFrom(...CONDITIONS), fc.integer({ min: 1, max: 9 }), fc.constantFrom('veto', 'reject', 'review'))
  .map(([condition, n, verdict]) => ({ when: condition(n), verdict }));
const policy = fc.record({
  rules: fc.array(stop, { maxLength: 3 }),
  hasModel: fc.boolean(),
  maximum: fc.option(fc.integer({ min: 50, max: 100 })),
});
const row = fc.record({
  minute: fc.nat(200),
  card: fc.constantFrom('A', 'B'),
  amount: fc.integer({ min: 1, max: 100 }),
  tip: fc.option(fc.nat(9)),
});
// The rows are in no order, and all stand in one line.
const table = fc
  .array(row, { minLength: 1, maxLength: 30, size: 'max' })
  .map((rows) => [{ ...rows[0], tip: 0 }, ...rows]);

function filesOf(name, { rules, hasModel, maximum }) {
  const properties = { time: { type: 'string' }, card: { type: 'string' }, tip: { type: 'number' } };
  const config = {
    windows: ['home:windows.json'],
    rules: { card: [...rules, { otherwise: 'approve' }] },
    ...(hasModel && { models: ['home:model.json'] }),
    ...(maximum && { schemas: { card: 'home:schema.json' } }),
  };
  const schema = { type: 'object', properties: { ...properties, amount: { type: 'number', maximum } } };
  const model = { kind: 'card', input: ['amount'], weights: [0.1], bias: -7 };
  const files = { 'config.yaml': config, 'windows.json': WINDOWS, 'schema.json': schema, 'model.json': model };
  return Object.fromEntries(Object.entries(files).map(([file, value]) => [`${name}/${file}`, JSON.stringify(value)]));
}

async function figuresOf(old, next, rows, isExport = false) {
  const records = rows.map(({ minute, tip, ...rest }) => ({
    time: new Date(Date.UTC(2026, 2, 2, 8, minute)).toISOString(),
    ...rest,
    ...(tip !== null && { tip }),
  }));
  const decisions = records.map((data, i) => ({
    id: `${i}`,
    decision: 'APPROVED',
    cursor: `${i}`,
    decideTime: data.time,
    record: { kind: 'card', data },
  }));
  const text = JSON.stringify(isExport ? decisions : records);
  const folder = folderWith({ ...filesOf('old', old), ...filesOf('new', next), 'rows.json': text });
  const [before, after, path, json] = ['old', 'new', 'rows.json', 'diff.json'].map((name) => join(folder, name));
  const code = await diff(before, after, path, { json });
  return { code, ...JSON.parse(readFileSync(json, 'utf8')) };
}

beforeEach(() => {
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
  return () => {
    for (const spy of spies) spy.mockRestore();
  };
});

test('a policy against itself changes nothing', async () => {
  const law = fc.property(policy, table, fc.boolean(), async (own, rows, isExport) => {
    expect(await figuresOf(own, own, rows, isExport)).toMatchObject({
      code: 0,
      rows: rows.length,
      changed: 0,
      unknown: 0,
    });
  });
  await fc.assert(law, RUNS);
});

test('a further rule that stops records newly approves none', async () => {
  let changed = 0;
  const law = fc.property(policy, stop, table, fc.boolean(), async (old, rule, rows, isExport) => {
    const figures = await figuresOf(old, { ...old, rules: [...old.rules, rule] }, rows, isExport);
    expect(figures).toMatchObject({ code: 0, newlyApproved: 0, unknown: 0 });
    changed += figures.changed;
  });
  await fc.assert(law, RUNS);
  expect(changed).toBeGreaterThan(0);
});

test('a stricter schema newly approves no record', async () => {
  let changed = 0;
  const law = fc.property(policy, table, async (old, rows) => {
    const figures = await figuresOf(old, { ...old, maximum: 40 }, rows);
    expect(figures).toMatchObject({ newlyApproved: 0, unknown: 0 });
    // A refused row leaves the window of rejected ones.
    if (!old.rules.some(({ when }) => when.startsWith('rejected'))) expect(figures.code).toBe(0);
    changed += figures.changed;
  });
  await fc.assert(law, RUNS);
  expect(changed).toBeGreaterThan(0);
});
