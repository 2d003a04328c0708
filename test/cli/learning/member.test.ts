import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { teach, tryTeaching } from '../../../src/cli/learning/member.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { ORIGINS } from '../../../src/validator/devnet.ts';
import { parseSettings } from '../../../src/validator/settings.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

test('a member whose records all have the same label says why it does not begin to learn', async () => {
  const file = join(temporaryDirectory(), 'labels.csv');
  const node = { learning: { models: [new SharedModel(loadKernels(), ORIGINS)], teach: () => 1 } };
  writeFileSync(file, 'origin,label\na.example,1\nb.example,1\n');
  expect((await teach(node, file)).lines).toEqual([
    expect.stringContaining('2 labelled records'),
    expect.stringContaining('same label'),
  ]);
});

test('a member gets all records of a long file before a learning round can begin', async () => {
  const file = join(temporaryDirectory(), 'labels.csv');
  writeFileSync(file, `origin,label\n${'a.example,1\n'.repeat(20_000)}b.example,0\n`);
  let taught = 0;
  let nextTurn = null;
  const count = () => {
    nextTurn ??= new Promise((resolve) => setImmediate(() => resolve(taught)));
    return ++taught;
  };
  await teach({ learning: { models: [new SharedModel(loadKernels(), ORIGINS)], teach: count } }, file);
  expect(await nextTurn).toBe(20_001);
});

describe('a member reads its table as pq learn does', () => {
  const features = { type: 'bins', fields: [{ name: 'amount', edges: [0, 1000, 2000], decimals: 0 }] };
  async function taught(text, options) {
    const file = join(temporaryDirectory(), 'labels.csv');
    writeFileSync(file, text);
    const items = [];
    const models = [{ spec: { kind: 'loan', features } }];
    const { warnings } = await teach({ learning: { models, teach: (item) => items.push(item) } }, file, options);
    return { warnings, items: items.map(({ data, reject }) => [data.amount, reject]) };
  }

  test('with the labels and the decimal mark of its settings', async () => {
    const given = { learnLabel: 'state', learnReject: 'late', learnDecimal: 'comma' };
    const settings = parseSettings(Object.entries(given).map(([name, value]) => ({ name, values: [value] })));
    const { items } = await taught('amount;state\n1.200;late\n300;paid', settings);
    expect(items.flat()).toEqual([1200, true, 300, false]);
  });

  test('finds a column with a usual name, and names its own options for unknown labels', async () => {
    await expect(taught('amount,Class\n1,late')).rejects.toThrow('--learn-reject and --learn-approve');
  });

  test('warns of rows that are left out, and counts those to reject', async () => {
    const { warnings } = await taught(`amount,label\n${'5,0\n'.repeat(30)}6,1\n$900,1`);
    expect(warnings[0]).toMatch(/1 of 32 rows.*At least 1 of them should be rejected/);
  });
});

test('a table to learn from is refused with the reason if there is no shared model', async () => {
  await expect(tryTeaching([], 'labels.csv', {})).rejects.toMatchObject({
    code: 'RECORD_LEARN',
    message: expect.stringContaining('no shared model'),
  });
});
