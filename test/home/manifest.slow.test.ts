import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { homeTable, PAGE } from '../../scripts/home-table.ts';
import { carryNamedFiles } from '../../src/cli/operator/named-files.ts';
import { settingsOfHome } from '../../src/cli/operator/password.ts';
import { copyFile, filesIn, makeFolder } from '../../src/disk/folders.ts';
import { HOME_LAYOUT } from '../../src/disk/home-layout.ts';
import { draftOf } from '../../src/disk/replace-file.ts';
import { partOfFile } from '../../src/home/manifest.ts';
import { backUp } from '../../src/home/transfer.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { give, homeIn, withStore } from './own-data.ts';
import { unlistedIn } from './unlisted.ts';

test('the manual has the table of the manifest, and the manifest has every path of a home', () => {
  expect(readFileSync(PAGE, 'utf8')).toContain(homeTable());
  expect(Object.values(HOME_LAYOUT).filter((path) => partOfFile(path) === undefined)).toEqual(['data']);
});

test('the manifest loads the list of features, but no reader of models, rules or schemas', () => {
  const manifest = new URL('../../src/home/manifest.ts', import.meta.url);
  const script = `require('node:module').registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) }); import('${manifest}')`;
  const loaded = execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' });
  expect(loaded).toContain('member/features.ts');
  expect(loaded.match(/node_modules\/(?:onnx|@bufbuild|@huggingface|ajv|zeromq)/g)).toBeNull();
});

test('a file or a stored name outside the manifest is found', async () => {
  const home = homeIn(temporaryDirectory(), 'a');
  await give(home, 1);
  expect(await unlistedIn(home)).toEqual([]);
  writeFileSync(join(home, 'data/windows-2'), '');
  await withStore(home, (store) => store.setMeta('reviews/1', Buffer.of(1)));
  expect(await unlistedIn(home)).toEqual(['data/windows-2', 'reviews/1']);
});

test('files of the settings travel from inside a home, and are found after a rename; a backup gets no password', async () => {
  const folder = temporaryDirectory();
  const [home, copy, moved] = ['a', 'copy', 'moved'].map((name) => join(folder, name));
  mkdirSync(join(home, 'lists'), { recursive: true });
  const files = ['lists/blocked.csv', 'own.secret', 'slow.json', 'trees.json', 'trees.txt'];
  for (const file of [...files, 'password', 'unnamed', '../outside.csv']) writeFileSync(join(home, file), 'text');
  const lines = [
    `models: [${home}/trees.txt]`,
    'lists: {blocked: {file: lists/blocked.csv}, words: [unnamed]}',
    'review: {loan: {models: [a/slow.json]}}',
    'masks: {masked.card: {secret: a/own.secret}}',
    'learn: outside.csv',
    'passwordFile: a/password',
    'advertise: home:5001',
  ];
  writeFileSync(join(home, 'config.yaml'), lines.join('\n'));
  copyFile(join(home, 'config.yaml'), join(copy, 'config.yaml'));
  expect((await carryNamedFiles(home, copy, false)).leftOut).toEqual(['outside.csv', 'a/password']);
  renameSync(copy, moved);
  expect(filesIn(moved).sort()).toEqual(['config.yaml', ...files]);
  expect(settingsOfHome(moved)).toMatchObject({
    models: [join(moved, 'trees.txt')],
    lists: { blocked: { file: join(moved, 'lists/blocked.csv') }, words: ['unnamed'] },
    review: { loan: { models: [join(moved, 'slow.json')] } },
    masks: { 'masked.card': { secret: join(moved, 'own.secret') } },
    advertise: 'home:5001',
  });
  // A new home may be a folder that exists, such as a volume.
  const volume = temporaryDirectory();
  await makeFolder(volume, (draft) => carryNamedFiles(home, draft, true));
  expect(filesIn(volume).sort()).toEqual([...files, 'password'].sort());
});

test('a backup removes the leftover of an interrupted one, but not the draft of one that may still run', async () => {
  const home = homeIn(temporaryDirectory(), 'a');
  const backups = temporaryDirectory();
  const draft = draftOf(join(backups, 'mon'));
  mkdirSync(draft);
  writeFileSync(join(draft, 'keystore.json'), '');
  await backUp(home, join(backups, 'at-once'), { nowMs: Date.now() });
  expect(filesIn(draft)).toEqual(['keystore.json']);
  await backUp(home, join(backups, 'tue'), { nowMs: Date.now() + 24 * 60 * 60_000 });
  expect(readdirSync(backups)).toEqual(['at-once', 'tue']);
});
