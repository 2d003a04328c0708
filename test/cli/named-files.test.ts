import { existsSync, mkdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { carryNamedFiles } from '../../src/cli/operator/named-files.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('a relative path that fits two files gets neither, and one that fits a single file needs no warning', async () => {
  const folder = temporaryDirectory();
  const [home, to] = [join(folder, 'home'), join(folder, 'copy')];
  for (const each of [home, to]) {
    mkdirSync(each);
    writeFileSync(join(each, 'config.yaml'), 'windows: [cards.json, home:loans.json]\n');
  }
  for (const each of [folder, home])
    for (const name of ['cards.json', 'loans.json']) writeFileSync(join(each, name), each);
  expect(await carryNamedFiles(home, to, false)).toEqual({
    copied: ['loans.json'],
    cards: [],
    leftOut: ['cards.json'],
    doubts: [expect.stringContaining('none was copied')],
  });
  expect(existsSync(join(to, 'cards.json'))).toBe(false);
  expect(readFileSync(join(to, 'config.yaml'), 'utf8')).not.toContain('home:cards.json');
  rmSync(join(folder, 'cards.json'));
  expect(await carryNamedFiles(home, to, false)).toMatchObject({ copied: ['cards.json', 'loans.json'], doubts: [] });
});

test('the places of a card are named although it does not exist yet', async () => {
  const [home, to] = [temporaryDirectory(), temporaryDirectory()];
  writeFileSync(join(home, 'config.yaml'), 'models: [home:loans.onnx]\n');
  writeFileSync(join(home, 'loans.onnx'), '');
  expect((await carryNamedFiles(home, to, false)).cards).toEqual([
    'loans.onnx.json',
    'loans.json',
    'model.json',
    'loans.onnx.sample.csv',
  ]);
});

test('settings keep their time when their paths are rewritten', async () => {
  const [home, to] = [temporaryDirectory(), temporaryDirectory()];
  for (const each of [home, to]) writeFileSync(join(each, 'config.yaml'), 'windows: [cards.json]\n');
  writeFileSync(join(home, 'cards.json'), '');
  const copy = join(to, 'config.yaml');
  utimesSync(copy, 5, 5);
  await carryNamedFiles(home, to, false);
  expect([readFileSync(copy, 'utf8'), statSync(copy).mtimeMs]).toEqual([expect.stringContaining('home:'), 5000]);
});
