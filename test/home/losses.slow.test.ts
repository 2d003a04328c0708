import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addHandOverCommand, restoredLines } from '../../src/cli/commands/operator/hand-over.ts';
import { examineTransfer } from '../../src/cli/operator/doctor-transfer.ts';
import { addNodeChoice } from '../../src/cli/reach.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { checkBackup } from '../../src/home/backup-list.ts';
import { lossesOf } from '../../src/home/losses.ts';
import { backUp, checkRestored } from '../../src/home/transfer.ts';
import { validatorEntry } from '../../src/index.ts';
import { checkForestFiles } from '../../src/member/forests/check.ts';
import { peerFile, writeKind } from '../../src/member/forests/stored.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import {
  everywhere,
  give,
  held,
  homeIn,
  idOf,
  NOW,
  rotate,
  SETTINGS,
  start,
  withStore,
  withWindows,
} from './own-data.ts';

const ENTRY = JSON.stringify(validatorEntry(new Uint8Array(32), { name: 'a', endpoint: 'localhost:22001' }));
const spoil = (folder, file) => writeFileSync(join(folder, file), 'noise\0\n');
const doubts = async (home) => (await examineTransfer(home, SETTINGS)).flatMap(({ mend }) => mend ?? []).join();

async function backupOf(home, nowMs = NOW - 1) {
  const out = join(temporaryDirectory(), 'backup');
  await backUp(home, out, { nowMs });
  return out;
}

async function oldHome() {
  const folder = temporaryDirectory();
  const a = homeIn(folder, 'a');
  await start(a);
  await give(a, 1);
  return { folder, a, backup: await backupOf(a) };
}

async function handOver(home, ...words) {
  writeFileSync(homePaths(home).entry, ENTRY);
  const keys = new Command();
  addHandOverCommand(keys);
  await keys.parseAsync(['hand-over', '--home', home, ...words], { from: 'user' });
}

async function fromDamaged(home, folder, files) {
  const backup = await backupOf(home, NOW);
  rmSync(home, { recursive: true });
  for (const file of files) spoil(backup, file);
  const a2 = await rotate(backup, folder, 'a2', { skipped: checkBackup(backup).damaged.map(([file]) => file) });
  await handOver(a2, '--lost');
  return a2;
}

test('a damaged file of a backup costs only its own data, and an older backup fills that in', async () => {
  const { folder, a, backup } = await oldHome();
  await give(a, 2);
  mkdirSync(homePaths(a).forests);
  writeFileSync(join(homePaths(a).forests, 'card.json'), '{}');
  const a2 = await fromDamaged(a, folder, ['windows.values', 'clients.json', 'given-forests/card.json']);
  expect(await held(a2)).toEqual({ ...everywhere(1, 2), windows: [], clients: [] });
  expect(await withWindows(a2, (book) => book.flush().then(() => book.head.imports))).toMatchObject([
    { nextSeries: 0 },
  ]);
  expect(await doubts(a2)).toContain('Repeat all imports');
  await handOver(a2, '--from', backup);
  expect(await held(a2)).toEqual({ ...everywhere(1, 2), windows: [1], clients: [1] });
});

test('windows that have lost the note of their imports too are missing until the operator accepts the loss', async () => {
  const { folder, a } = await oldHome();
  const a2 = await fromDamaged(a, folder, ['windows.values', 'window-imports.json']);
  expect((await start(a2)).missing).toEqual(['windows']);
  await handOver(a2, '--accept-loss', 'windows');
  expect((await start(a2)).missing).toEqual([]);
});

/** Release 0.2.0 wrote no list, and copied neither windows nor reported rows. */
async function unlistedBackup() {
  const { folder, backup } = await oldHome();
  for (const name of readdirSync(backup))
    if (/^(?:backup|window-imports)\.json$|\.values$/.test(name)) rmSync(join(backup, name));
  return { folder, backup };
}

test.each([
  ['new keys', ({ folder, backup }) => rotate(backup, folder, 'a2')],
  ['a backup of it and new keys', async ({ folder, backup }) => rotate(await backupOf(backup), folder, 'a2')],
  [
    'a start of its copy and new keys',
    async ({ folder, backup }) => {
      checkRestored(backup);
      expect((await start(backup)).missing).toEqual(['windows']);
      return rotate(backup, folder, 'a2');
    },
  ],
  [
    'new keys from that release, and a lost home',
    async ({ folder }) => {
      const a2 = homeIn(folder, 'a2');
      writeFileSync(homePaths(a2).previousHome, JSON.stringify({ format: 1, home: '../gone', key: 'ab', clients: '' }));
      await handOver(a2, '--lost');
      return a2;
    },
  ],
])('after a backup of release 0.2.0 and %s, windows are unknown until the loss is accepted', async (_, restore) => {
  const a2 = await restore(await unlistedBackup());
  await start(a2);
  const { missing, warnings } = await start(a2);
  expect([missing, warnings.join()]).toEqual([
    ['windows'],
    expect.stringMatching(/Repeat all imports.*any age.*frauds/),
  ]);
  expect(restoredLines(a2)[0]).toContain('the earlier ones too');
  await handOver(a2, '--accept-loss', 'windows', 'forests');
  expect(await start(a2)).toMatchObject({ missing: [], warnings: [] });
});

test('a damaged label of the previous home arrives once, also in a home with labels of its own', async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2');
  await give(a2, 2, ['labels']);
  appendFileSync(join(a, 'labels/labels.jsonl'), 'noise\n');
  await start(a2, false);
  await start(a2);
  expect(readFileSync(join(a2, 'labels/labels.jsonl'), 'utf8').match(/noise/g)).toHaveLength(1);
});

test("a deleted file of a kind's forests is named", async () => {
  const home = homeIn(temporaryDirectory(), 'a');
  const disk = new ArchiveDirectory(homePaths(home).forests);
  writeKind(disk, 'card', { own: { seat: { published: '{}' } }, peers: [{ member: 'b' }] });
  disk.close();
  expect(await checkForestFiles(home)).toEqual([]);
  for (const name of [peerFile('card', 'b'), 'card.own']) {
    rmSync(join(homePaths(home).forests, name));
    expect(await checkForestFiles(home)).toEqual([expect.stringContaining(`${name} is missing`)]);
  }
});

test('a changed value in the store does not travel, and a backup fills in only the unread parts', async () => {
  const { folder, a, backup } = await oldHome();
  await give(a, 2);
  const file = join(homePaths(a).index, 'data.mdb');
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll(`${idOf(2)}","n":2`, `${idOf(2)}","n":3`), 'latin1');
  const a2 = await rotate(a, folder, 'a2');
  expect((await start(a2)).missing).toContain('forests');
  await handOver(a2, '--lost', '--from', backup);
  expect(await held(a2)).toMatchObject({
    forests: [1],
    findings: [1],
    windows: [1, 2],
    labels: [1, 2],
    clients: [1, 2],
  });
  expect(lossesOf(a2)).toEqual([{ part: 'forests' }]);
});

test('the warning about lost reports of frauds outlasts starts and new keys, until it is accepted', async () => {
  const { folder, backup } = await oldHome();
  const a2 = await rotate(backup, folder, 'a2');
  await start(a2);
  const a3 = await rotate(a2, folder, 'a3');
  expect((await start(a3)).warnings).toEqual([expect.stringContaining('frauds')]);
  expect(await doubts(a3)).toContain('frauds');
  await handOver(a3, '--accept-loss', 'forests');
  expect([(await start(a3)).warnings, await doubts(a3)]).toEqual([[], '']);
});

test('doctor names damage that a backup has got from its home, and noise in a file that may be edited', async () => {
  const { a, backup } = await oldHome();
  expect(await doubts(backup)).toBe('');
  spoil(backup, 'clients.json');
  expect(await doubts(backup)).toMatch(/damaged.*clients.json/);
  await backUp(a, `${backup}2`, { nowMs: NOW, archiveDamage: ['A segment is damaged.'] });
  expect(await doubts(`${backup}2`)).toContain('A segment is damaged.');
  spoil(a, 'labels/labels.jsonl');
  const findings = await examineTransfer(await backupOf(a), {});
  expect(findings.filter(({ about }) => about === 'backup of labels')).toEqual([
    { about: 'backup of labels', mend: expect.stringContaining('labels.jsonl') },
  ]);
});

test('with --epochs, a command ignores the address that a crashed validator has left', async () => {
  const home = homeIn(temporaryDirectory(), 'a');
  writeFileSync(homePaths(home).address, 'localhost:22001');
  const endpoint = async () => {
    const command = addNodeChoice(new Command(), { worksOffline: true }).action(() => {});
    return (await command.parseAsync(['--home', home, '--epochs', 'e', '--genesis', 'g'], { from: 'user' })).opts()
      .endpoint;
  };
  expect([await endpoint(), await withStore(home, endpoint)]).toEqual([undefined, 'localhost:22001']);
});

test('a list of losses of format 1 is read', () => {
  expect(lossesOf(join(import.meta.dirname, '../compatibility/fixtures/losses-1'))).toEqual([
    { part: 'windows', unreadKey: 'ab', isBlind: true },
    { part: 'forests' },
  ]);
});

test('a hand-over with --lost that fails stays open, and can be repeated', async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2');
  await give(a, 2);
  await give(a2, 3, ['clients']);
  const backup = await backupOf(a, NOW + 1);
  rmSync(a, { recursive: true });
  await expect(handOver(a2, '--lost', '--from', backup)).rejects.toMatchObject({ code: 'CLIENTS_DIFFER' });
  expect((await start(a2)).missing).toContain('clients');
  writeFileSync(homePaths(a2).clients, readFileSync(homePaths(backup).clients));
  await handOver(a2, '--lost', '--from', backup);
  expect(await held(a2)).toEqual(everywhere(1, 2));
});

test("a damaged note of the old home's own hand-over costs none of its data", async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2');
  await give(a, 2);
  spoil(a, 'previous-home.json');
  await handOver(a2, '--lost');
  expect(await held(a2)).toEqual(everywhere(1, 2));
});

test('a start says so if a lost home is found and cannot be read', async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2', { isOutdated: true });
  expect((await withStore(a, () => start(a2))).codes).toContain('PART_NOT_MOVED');
});

test('a backup is refused while the old home is there, which has newer data', async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2');
  const backup = await backupOf(a, NOW + 1);
  await give(a, 2);
  await expect(handOver(a2, '--lost', '--from', backup)).rejects.toThrow('is still there');
  await handOver(a2, '--lost', '--from', a);
  expect(await held(a2)).toEqual(everywhere(1, 2));
});

test.each([
  ['data', 1],
  ['data/last-signed', 1],
  ['validator.json', 1],
  ['nothing', 0],
])('--lost names an old home that it cannot read for lack of %s: %i times', async (file, count) => {
  const { folder, a } = await oldHome();
  mkdirSync(homePaths(a).log, { recursive: true });
  const a2 = await rotate(a, folder, 'a2');
  rmSync(join(a, file), { recursive: true, force: true });
  const write = vi.spyOn(process.stdout, 'write');
  onTestFinished(() => write.mockRestore());
  await handOver(a2, '--lost');
  expect(write.mock.calls.filter(([text]) => String(text).includes('but was not read'))).toHaveLength(count);
});

test('a backup with an unreadable list beside the home does not make --lost fail', async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2');
  const list = homePaths(join(folder, 'b')).backupList;
  await backUp(a, join(folder, 'b'), { nowMs: NOW });
  rmSync(list);
  mkdirSync(list);
  await give(a, 2);
  await handOver(a2, '--lost');
  expect(await held(a2)).toEqual(everywhere(1, 2));
});

test.each([true, false])('--lost warns of the history only if the old validator was a quorum: %s', async (isQuorum) => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2', { isQuorum });
  const write = vi.spyOn(process.stdout, 'write');
  onTestFinished(() => write.mockRestore());
  await handOver(a2, '--lost');
  expect(write.mock.calls.some(([text]) => String(text).includes('a quorum by itself'))).toBe(isQuorum);
});
