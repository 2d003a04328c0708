import { copyFileSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sendDoubtsTo } from '../../src/agent/model-doubt.ts';
import { NeuralModel } from '../../src/agent/neural-model.ts';
import { parseCard } from '../../src/agent/onnx/card.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { TreeModel } from '../../src/agent/tree-model.ts';
import { unreadEntryWarnings } from '../../src/agent/unread-entries.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const ROOT = join(import.meta.dirname, '../..');

test.each([
  { treshold: 0.1 },
  { threshold: 0.1 },
  { thresholds: [0.1, 0.2] },
  { rejectAbove: 0.2 },
  { useTrees: 'best' },
])('the entry %j of a card gets a warning', (card) => {
  expect(unreadEntryWarnings(parseCard(card))).toEqual([expect.stringContaining(`"${Object.keys(card)[0]}"`)]);
});

test('entries that are read, remarks and the shipped cards get no warning', () => {
  const shipped = globSync(join(ROOT, 'models/*.json')).map((file) => JSON.parse(readFileSync(file, 'utf8')));
  const own = { kind: 'loan', thresholds: { approveBelow: 0.1, rejectAbove: 0.2 }, notes: 'x', _comment: 'y' };
  expect([own, ...shipped].flatMap((card) => unreadEntryWarnings(parseCard(card)))).toEqual([]);
});

test('trees and small models with an unknown entry still open, and print the warning', async () => {
  const folder = temporaryDirectory();
  const write = (name, content) => {
    writeFileSync(join(folder, name), JSON.stringify({ ...content, treshold: 0.1 }));
    return join(folder, name);
  };
  const records = Array.from({ length: 60 }, (_, i) => ({
    input: { kind: 'loan', data: { amount: i } },
    label: i < 30 ? 'approve' : 'reject',
  }));
  const printed = [];
  sendDoubtsTo((message) => printed.push(message));
  for (const type of [SimpleModel, NeuralModel]) {
    const trained = await type.train(records, { kind: 'loan', input: ['amount'] });
    expect(trained.warnings).toEqual([]);
    await type.open(write('small.json', JSON.parse(new TextDecoder().decode(trained.source.file()))));
  }
  copyFileSync(join(ROOT, 'examples/tutorial/alice.txt'), join(folder, 'trees.txt'));
  write('trees.txt.json', {});
  await TreeModel.open(join(folder, 'trees.txt'));
  expect(printed).toEqual(Array(3).fill(expect.stringContaining('without any effect: "treshold"')));
});
