import { appendFileSync, chmodSync, mkdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { givenSettings } from '../../../src/validator/given-settings.ts';
import { PolicyFiles } from '../../../src/validator/policy/policy-files.ts';
import { parseSettings } from '../../../src/validator/settings.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

function watching() {
  const home = temporaryDirectory();
  const at = (name) => join(home, name);
  mkdirSync(at('next'));
  for (const name of ['blocked.csv', 'two.csv', 'model.txt', 'slow.txt', 'next/loans.onnx'])
    writeFileSync(at(name), 'a\n');
  const lists = '{blocked: "home:blocked.csv", two: {file: "home:two.csv", column: a}}';
  writeFileSync(
    at('config.yaml'),
    `models: ["home:model.txt"]\nshadowModels: ["home:next/loans.onnx"]\nreview: {card: {models: ["home:slow.txt"]}}\nlists: ${lists}\n`,
  );
  const read = () => parseSettings(givenSettings(home, {}, {}));
  return { at, files: new PolicyFiles([at('config.yaml')], read) };
}

test.each([
  ['blocked.csv', 'b\n'],
  ['two.csv', 'b\n'],
  ['model.txt.json', '{}'],
  ['slow.json', '{}'],
  ['next/loans.json', '{}'],
  ['next/model.json', '{}'],
  ['slow.txt', 'b'],
  ['model.txt', undefined],
  ['config.yaml', 'rules: {card: [{otherwise: veto}]}\n'],
  ['config.yaml', 'rules: {\n'],
])('a change of %s is shown until the reload: %j', (name, text) => {
  const { at, files } = watching();
  if (text === undefined) rmSync(at(name));
  else appendFileSync(at(name), text);
  files.look();
  expect(files.problems).toMatchObject([
    { code: 'POLICY_CHANGED', message: expect.stringContaining(`files: ${basename(name)}.`) },
  ]);
  files.reloaded(files.stamps());
  files.look();
  expect(files.problems).toEqual([]);
});

test('a file that is replaced with the same size and time is noticed, and a new mode is not', () => {
  const { at, files } = watching();
  utimesSync(at('blocked.csv'), 1, 1);
  files.reloaded(files.stamps());
  chmodSync(at('blocked.csv'), 0o600);
  files.look();
  expect(files.problems).toEqual([]);
  const { ctimeMs } = statSync(at('blocked.csv'));
  // The file system's clock has coarse steps.
  while (statSync(at('blocked.csv')).ctimeMs === ctimeMs) {
    writeFileSync(at('blocked.csv'), 'b\n');
    utimesSync(at('blocked.csv'), 1, 1);
  }
  files.look();
  expect(files.problems).toHaveLength(1);
});

test('a setting outside the policy asks for no reload', () => {
  const { at, files } = watching();
  appendFileSync(at('config.yaml'), 'clientAuth: auto\n');
  files.look();
  expect(files.problems).toEqual([]);
});

test('a change during a reload is still shown after it', () => {
  const { at, files } = watching();
  const stamps = files.stamps();
  appendFileSync(at('blocked.csv'), 'b\n');
  files.reloaded(stamps);
  files.look();
  expect(files.problems).toHaveLength(1);
});

test('a refused reload is shown until the files change again', () => {
  const { at, files } = watching();
  appendFileSync(at('model.txt'), 'broken');
  files.look();
  files.refused(files.stamps());
  expect(files.problems[0].message).toContain('a restart may fail too');
  appendFileSync(at('model.txt'), 'mended');
  expect(files.problems[0].message).toContain('Run pq model reload');
});

test('a file that a list takes for an entry is a warning for as long as it exists', () => {
  const home = temporaryDirectory();
  const lists = { blocked: ['home:blocked.csv', 'Eve'], pages: { entries: ['blocked.csv'] }, robots: ['robots.txt'] };
  writeFileSync(join(home, 'blocked.csv'), 'Mallory');
  const files = new PolicyFiles([join(home, 'config.yaml')], () => ({ lists }));
  files.reloaded(files.stamps());
  const message = expect.stringContaining('blocked.csv as an entry, and reads no such file');
  expect(files.problems).toMatchObject([{ code: 'RULES_DOUBTFUL', level: 'warn', message }]);
  rmSync(join(home, 'blocked.csv'));
  files.look();
  expect(files.problems).toEqual([]);
});
