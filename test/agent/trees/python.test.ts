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
  const plain = await openModel(file).catch((error) => {
    expect([error.code, name, error.message]).toEqual([
      'MODEL_NO_CARD',
      expect.stringMatching(MAY_NEED_CARD),
      error.message,
    ]);
    console.log(`needs a card: ${name}`);
    return openModel(file, { card: { facts: { categories } } });
  });
  const items = rows.map(({ data }) => recordData({ kind: 'loan', data }));
  const defaults = plain.library === 'XGBoost' ? { missingValue: null, useTrees: 'best' } : {};
  const model = await plain.withFacts(defaults);
  const scores = await model.score(items, 60_000);
  // A few small trees cannot show how they were trained, so some rows may need the card.
  const unstated = await plain.score(items, 60_000);
  const open = items.filter((_, i) => unstated[i] !== scores[i]);
  for (const item of open) expect(plain.reader.missing(item)[0]?.problem).toMatch(/"missingValue"|"useTrees"/);
  expect(unstated.filter(Number.isNaN)).toHaveLength(open.length);
  expect(open.length).toBeLessThan(items.length / 2);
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
