import { readdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { homePaths } from '../../src/disk/home-layout.ts';
import { Inventory } from '../../src/disk/inventory.ts';
import { checkHome } from '../../src/home/check-home.ts';
import { acceptLoss, fillIn } from '../../src/home/hand-over/loss-remedies.ts';
import { allLossesOf, noteLosses } from '../../src/home/losses.ts';
import { HANDED_PARTS } from '../../src/home/manifest.ts';
import { backUp, checkRestored } from '../../src/home/transfer.ts';
import { writeKind } from '../../src/member/forests/stored.ts';
import { VoteLog } from '../../src/member/policies/vote-log.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { everywhere, give, held, homeIn, idOf, NOW, rotate, SETTINGS, start, withStore } from './own-data.ts';

const named = async (home) =>
  (await checkHome(home, 'start', async () => undefined)).flatMap(({ code, part }) =>
    code === 'FILES_DELETED' ? part : [],
  );
const remove = (home, ...paths) => paths.map((path) => rmSync(join(home, path), { recursive: true }));

function storeForests(home, ...members) {
  const disk = new ArchiveDirectory(homePaths(home).forests, new Inventory(home));
  writeKind(disk, 'card', { own: { seat: { published: '{}' } }, peers: members.map((member) => ({ member })) });
  disk.close();
}

/** Its files are older than its inventory, as in a home of release 0.2.0. */
async function usedHome() {
  const folder = temporaryDirectory();
  const a = homeIn(folder, 'a');
  await give(a, 1);
  storeForests(a, 'b');
  expect(await named(a)).toEqual([]);
  await start(a);
  await backUp(a, join(folder, 'backup'), { nowMs: NOW });
  return { folder, a, backup: join(folder, 'backup') };
}

test.each([
  ['reasons', ['data/policies']],
  ['forests', ['data/forests']],
  ['labels', ['labels']],
  ['clients', ['clients.json']],
  ['windows', ['data/windows', 'data/window-imports.json']],
])('deleted files of %s are named, also in copies, until the operator accepts the loss', async (name, paths) => {
  const { folder, a, backup } = await usedHome();
  remove(a, ...paths);
  expect(await named(a)).toEqual([name]);
  await backUp(a, join(folder, 'later'), { nowMs: NOW });
  expect(await named(join(folder, 'later'))).toEqual([name]);

  await start(a);
  const handOver = await start(a);
  expect(handOver.warnings).toEqual([expect.stringContaining(paths.at(-1)!)]);
  expect(handOver.missing).toEqual(name === 'windows' ? [name] : []);
  await withStore(a, (store) =>
    fillIn({ home: a, store, settings: SETTINGS, nowMs: NOW, log() {} }, handOver.losses, backup),
  );
  expect([await held(a), await named(a)]).toEqual([everywhere(1), [name]]);
  expect(handOver.warnings).toEqual([expect.not.stringContaining('--from BACKUP')]);
  await acceptLoss(a, handOver, HANDED_PARTS.find((part) => part.name === name)!);
  expect([(await start(a)).warnings, await named(a)]).toEqual([[], []]);
});

test('a rotated audit log is no damage, and a backup has its compressed files unchanged', async () => {
  const { folder, a } = await usedHome();
  const file = 'audit/labels-000001.jsonl';
  const problems = async () =>
    (await checkHome(a, 'start', async () => undefined)).filter(({ part }) => part === 'audit');
  const compressed = gzipSync(readFileSync(join(a, file)));
  writeFileSync(join(a, `${file}.1.gz`), compressed);
  writeFileSync(join(a, file), '');
  expect(await problems()).toEqual([]);
  remove(a, file);
  // This is the note of release 0.3.0.
  noteLosses(a, [{ part: 'audit', deleted: file }]);
  expect(await problems()).toEqual([]);
  await backUp(a, join(folder, 'later'), { nowMs: NOW });
  expect(readFileSync(join(folder, 'later', `${file}.1.gz`))).toEqual(compressed);
});

test('a start without the volume of data/ leaves no loss once the volume is back', async () => {
  const { folder, a } = await usedHome();
  renameSync(homePaths(a).data, join(folder, 'volume'));
  checkRestored(a);
  await start(a);
  expect((await start(a)).missing).toEqual(['windows']);
  remove(a, 'data');
  renameSync(join(folder, 'volume'), homePaths(a).data);
  checkRestored(a);
  expect(await start(a)).toMatchObject({ missing: [], warnings: [] });
  expect(await held(a)).toEqual(everywhere(1));
});

test('a new file with the name of a deleted one does not hide the loss', async () => {
  const { a } = await usedHome();
  remove(a, 'data/forests', 'clients.json');
  await give(a, 2, ['clients']);
  storeForests(a, 'b');
  expect(await named(a)).toEqual(['clients', 'forests']);
});

test('expired files are no loss, and a file is watched from its creation', async () => {
  const { a } = await usedHome();
  storeForests(a, 'c');
  const disk = new ArchiveDirectory(homePaths(a).policies, new Inventory(a));
  const votes = new VoteLog(disk, () => 2);
  votes.deleteBefore(2 * NOW);
  votes.add(idOf(0), { records: [], p: [], details: [], windows: [] }, 2 * NOW);
  disk.close();
  expect(await named(a)).toEqual([]);
  remove(a, `data/policies/${readdirSync(homePaths(a).policies)[0]}`);
  expect(await named(a)).toEqual(['reasons']);
});

test('restored and new homes lack nothing, unless a copy is deleted before their first start', async () => {
  const { folder, a, backup } = await usedHome();
  const [fromHome, fromBackup, robbed] = [
    await rotate(a, folder, 'a2'),
    await rotate(backup, folder, 'a3'),
    await rotate(backup, folder, 'a4'),
  ];
  remove(robbed, 'findings.values');
  for (const home of [fromHome, fromBackup, robbed, backup]) {
    await start(home);
    expect(await named(home)).toEqual(home === robbed ? ['findings'] : []);
  }
});

test('a removed link to clients is no loss, and neither is a file that the validator makes again', async () => {
  const folder = temporaryDirectory();
  const a = homeIn(folder, 'a');
  await give(a, 1, ['clients', 'findings']);
  await start(a);
  renameSync(homePaths(a).clients, join(folder, 'secret.json'));
  symlinkSync(join(folder, 'secret.json'), homePaths(a).clients);
  await start(a);
  storeForests(a, 'b');
  remove(a, 'clients.json', 'data/forests/card.json');
  expect([await named(a), (await start(a)).warnings]).toEqual([[], []]);
});

test('an inventory of format 1 is read', () => {
  expect(allLossesOf(join(import.meta.dirname, '../compatibility/fixtures/inventory-1'))).toMatchObject([
    { part: 'labels', unreadKey: 'ab', deleted: 'labels/labels.jsonl' },
    { part: 'clients', deleted: 'clients.json' },
  ]);
});
