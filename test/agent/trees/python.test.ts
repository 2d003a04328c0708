/** Compares scores and contributions with the libraries' own. TREE_MODELS names another folder that fixtures/trees/train.py has written. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openModel } from '../../../src/agent/model-file.ts';
import { recordData } from '../../../src/node/drive/described.ts';

const FOLDER = process.env.TREE_MODELS ?? join(import.meta.dirname, '../fixtures/trees');
const NAMES = readdirSync(FOLDER).filter((name) => /^\d/.test(name));
/** These files do not say enough about their categories, so they may be refused until a card does. */
const MAY_NEED_CARD = /umlauts|ordered|integers/;

test.each(NAMES)('the model %s scores and explains as in Python', async (name) => {
  const file = join(
    FOLDER,
    name,
    readdirSync(join(FOLDER, name)).find((each) => each.startsWith('model')),
  );
  const { rows, categories } = JSON.parse(readFileSync(join(FOLDER, name, 'python.json'), 'utf8'));
  const model = await openModel(file).catch((error) => {
    expect([error.code, name, error.message]).toEqual([
      'MODEL_NO_CARD',
      expect.stringMatching(MAY_NEED_CARD),
      error.message,
    ]);
    console.log(`needs a card: ${name}`);
    return openModel(file, { card: { facts: { categories } } });
  });
  const items = rows.map(({ data }) => recordData({ kind: 'loan', data }));
  const scores = await model.score(items, 60_000);
  const largest = (values, expected) => Math.max(...expected.map((each, i) => Math.abs(each - values[i])));
  expect(
    largest(
      scores,
      rows.map(({ p }) => p),
    ),
  ).toBeLessThan(1e-6);
  for (const [i, { contributions }] of rows.entries())
    expect(largest(model.contributions(items[i]), contributions)).toBeLessThan(1e-3);
});
