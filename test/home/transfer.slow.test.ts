import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { filesIn } from '../../src/disk/folders.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { checkBackup, requireWhole } from '../../src/home/backup-list.ts';
import { requireAllBlocks } from '../../src/home/hand-over/lone-move.ts';
import {
  knowsAsMember,
  memberIn,
  notePreviousHomes,
  previousHomesOf,
  refuseRetired,
} from '../../src/home/hand-over/previous-home.ts';
import { HOME_PARTS } from '../../src/home/manifest.ts';
import { keepPolicyNote, policyNoteOf } from '../../src/home/policy-note.ts';
import { backUp } from '../../src/home/transfer.ts';
import { Reports } from '../../src/member/learning/reports.ts';
import { FindingLog } from '../../src/member/review/finding-log.ts';
import { carriersOf } from '../../src/member/stored/part.ts';
import { removeClient } from '../../src/node/access/clients-file.ts';
import { giveNetwork, knownAddresses, noteMembers } from '../../src/node/known-network.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import {
  everywhere,
  give,
  held,
  homeIn,
  idOf,
  NOW,
  PARTS,
  rotate,
  start,
  withLabels,
  withStore,
  withWindows,
} from './own-data.ts';

const coded = (code) => expect.objectContaining({ code });

/** A home that has run, with data of number 1. */
async function oldHome(parts = PARTS) {
  const folder = temporaryDirectory();
  const a = homeIn(folder, 'a');
  await start(a);
  await give(a, 1, parts);
  return { folder, a };
}

async function backupOf(home, options = {}, out = join(temporaryDirectory(), 'backup')) {
  await backUp(home, out, { nowMs: NOW, ...options });
  return out;
}

test('these tests have data for every part that a start takes over', () => {
  const handed = HOME_PARTS.filter((part) => carriersOf(part).some(({ takeOver }) => takeOver));
  expect(handed.map(({ name }) => name).sort()).toEqual([...PARTS, 'settings'].sort());
});

test('a new home takes the folder of the policy that a later reload has chosen in the old one', async () => {
  const { folder, a } = await oldHome(['clients']);
  keepPolicyNote(a, { id: '', folder: 'home:v1', parts: [] });
  const a2 = await rotate(a, folder, 'a2');
  expect(policyNoteOf(a2).folder).toBe('home:v1');
  keepPolicyNote(a, { id: '', folder: 'home:v2', parts: [] });
  await start(a2);
  expect(policyNoteOf(a2).folder).toBe('home:v2');
});

test('every part arrives by a backup of a running home, and by new keys for that backup', async () => {
  const { folder, a } = await oldHome();
  const backup = await withStore(a, () => backupOf(a, { leftOut: ['archive'] }));
  const a2 = await rotate(backup, folder, 'a2');
  for (const home of [a2, backup]) {
    expect((await start(home)).missing).toEqual([]);
    expect(await held(home)).toEqual(everywhere(1));
  }
  expect(await withStore(a2, (store) => new FindingLog(store).hasAllOf(idOf('a')))).toBe(false);
});

test('neither a backup nor a new home gets the last-signed record or the store', async () => {
  const { folder, a } = await oldHome(['findings']);
  expect(readdirSync(await backupOf(a))).not.toContain('data');
  expect(filesIn(join(await rotate(a, folder, 'a2'), 'data'))).toEqual(['inventory-1/findings.values', 'never-signed']);
});

test("a new home in the old one's place finds it by its key, takes its later data, and retires it", async () => {
  const { folder, a } = await oldHome();
  await give(homeIn(folder, 'b'), 3, ['findings']);
  const a2 = await rotate(a, folder, 'a2');
  await give(a, 2);
  renameSync(a, `${a}.old`);
  renameSync(a2, a);
  expect((await start(a)).codes).toEqual(['HANDED_OVER']);
  expect(await held(a)).toEqual(everywhere(1, 2));
  expect(readdirSync(a).sort()).toEqual(['audit', 'clients.json', 'data', 'labels', 'masks.json', 'validator.json']);
  expect(() => refuseRetired(`${a}.old`)).toThrow(coded('HOME_RETIRED'));
});

test('after starts that came too early, nothing of either home is lost, and nothing counts twice', async () => {
  const { folder, a } = await oldHome();
  const a2 = await rotate(a, folder, 'a2');
  const beside = await withStore(a, () => start(a2));
  expect(beside.missing).toEqual(expect.arrayContaining(['windows', 'findings', 'clients']));
  expect([beside.codes[0], beside.doubtfulTokens.length]).toEqual(['HAND_OVER_OPEN', 1]);
  const alone = await start(a2, false);
  expect([alone.missing, alone.isOpen('windows')]).toEqual([[], true]);
  // The old validator runs again.
  refuseRetired(a);
  await withStore(a, () => alone.look(true));
  expect(alone.lacks('windows')).toBe(true);
  await give(a, 2);
  removeClient(a, '1');
  await give(
    a2,
    3,
    PARTS.filter((part) => part !== 'windows' && part !== 'clients'),
  );
  // A kill before the last step leaves the file as it was.
  const pointer = readFileSync(homePaths(a2).previousHome);
  await start(a2);
  writeFileSync(homePaths(a2).previousHome, pointer);
  expect((await start(a2)).codes).toEqual(['HANDED_OVER']);
  expect(await held(a2)).toEqual({ ...everywhere(1, 2, 3), clock: [1, 3], windows: [1, 2], clients: [2] });
});

test('if both homes have answered or labelled a record, the later word holds', async () => {
  const parts = ['findings', 'labels', 'forests'];
  const { folder, a } = await oldHome([]);
  const a2 = await rotate(a, folder, 'a2');
  for (const [n, earlier, later] of [
    [1, a, a2],
    [2, a2, a],
  ]) {
    await give(earlier, n, parts, false, NOW);
    await give(later, n, parts, true, NOW + 1);
  }
  await start(a2, false);
  await start(a2);
  await withStore(a2, async (store) => {
    for (const n of [1, 2]) {
      expect(new FindingLog(store).on(idOf(n))).toMatchObject([{ answer: 'approve' }, { answer: 'reject' }]);
      expect([...new Reports(store, 'forest-reports').all()].findLast((row) => row.n === n).reject).toBe(true);
      expect(await withLabels(a2, store, (book) => book.tally.of(`m${n}`))).toMatchObject({ bad: 1, good: 0 });
    }
  });
});

test.each(['unused', 'started', 'backed up'])(
  'a second new home gets the data of both earlier ones, if the first was %s',
  async (how) => {
    const { folder, a } = await oldHome();
    const a2 = await rotate(a, folder, 'a2');
    const a3 = await rotate(how === 'backed up' ? await backupOf(a2) : a2, folder, 'a3');
    await give(a, 2);
    if (how === 'started') {
      await start(a2);
      await give(a2, 3);
      rmSync(a, { recursive: true });
    }
    expect((await start(a3)).codes).toContain('HANDED_OVER');
    expect(await held(a3)).toEqual(how === 'started' ? everywhere(1, 2, 3) : everywhere(1, 2));
  },
);

test('on another machine, only a last backup completes the hand-over', async () => {
  const { folder, a } = await oldHome();
  const there = temporaryDirectory();
  const a2 = join(there, 'a2');
  renameSync(await rotate(a, folder, 'a2'), a2);
  await backupOf(a, {}, join(there, 'a'));
  expect((await start(a2)).lacks('windows')).toBe(true);
  await give(a, 2);
  await expect(withStore(a, () => backupOf(a, { isLast: true }))).rejects.toEqual(coded('STORE_LOCKED'));
  await backupOf(a, { isLast: true }, join(there, 'last'));
  expect((await start(a2, false)).codes).toEqual(['HANDED_OVER']);
  expect(await held(a2)).toEqual(everywhere(1, 2));
});

test('of two copies of the old home, none is chosen, and after a loss its approvals are no votes', async () => {
  const { folder, a } = await oldHome(['findings']);
  const a2 = await rotate(a, folder, 'a2');
  await start(a2, false);
  cpSync(a, `${a}.copy`, { recursive: true });
  renameSync(a, `${a}.old`);
  expect((await start(a2)).lacks('findings')).toBe(true);
  notePreviousHomes(a2, [{ ...previousHomesOf(a2)[0], isLost: true }]);
  expect((await start(a2)).missing).toEqual([]);
  expect(await withStore(a2, (store) => new FindingLog(store).hasAllOf(idOf('a')))).toBe(false);
});

test('with a pointer of release 0.2.0, a home keeps its own imports, and notes that it lacks the others', async () => {
  const { folder } = await oldHome();
  const a2 = homeIn(folder, 'a2');
  writeFileSync(homePaths(a2).previousHome, JSON.stringify({ format: 1, home: '../a', key: idOf('a'), clients: '' }));
  await give(a2, 2, ['windows']);
  await start(a2);
  expect(await held(a2)).toEqual({ ...everywhere(1), windows: [2] });
  expect(await withWindows(a2, (book) => book.head.imports)).toMatchObject([{ nextSeries: 0 }]);
});

test('clients that have changed in both homes stop the start', async () => {
  const { folder, a } = await oldHome(['clients']);
  const a2 = await rotate(a, folder, 'a2');
  removeClient(a, '1');
  await give(a2, 2, ['clients']);
  await expect(start(a2)).rejects.toEqual(coded('CLIENTS_DIFFER'));
});

test('a failed backup leaves nothing, and each missing or changed file of a backup is noticed', async () => {
  const { folder, a } = await oldHome();
  const failing = { complete: () => Promise.reject(new Error('no space')) };
  await expect(backupOf(a, failing, join(folder, 'backup'))).rejects.toThrow('no space');
  expect(readdirSync(folder)).toEqual(['a']);
  const backup = await backupOf(a);
  for (const file of filesIn(backup)) {
    const [path, whole] = [join(backup, file), readFileSync(join(backup, file))];
    rmSync(path);
    expect(() => requireWhole(backup), file).toThrow(coded('BACKUP_DAMAGED'));
    writeFileSync(path, whole.subarray(0, -2));
    const { damaged, edited } = checkBackup(backup);
    expect([...damaged.map(([name]) => name), ...edited]).toEqual([file]);
    writeFileSync(path, whole);
  }
  requireWhole(backup);
});

test('a damaged copy of the windows stays, and they count as missing', async () => {
  const { folder, a } = await oldHome(['windows']);
  const a2 = await rotate(await backupOf(a), folder, 'a2');
  writeFileSync(join(a2, 'windows.values'), 'noise');
  const { missing, codes } = await start(a2);
  expect([missing, codes[0], existsSync(join(a2, 'windows.values'))]).toEqual([['windows'], 'WINDOWS_NOT_MOVED', true]);
});

test('a backup of format 1 is whole, and all its parts arrive', async () => {
  const folder = temporaryDirectory();
  const input = readFileSync(new URL('../compatibility/fixtures/backup-1/backup.tar.gz', import.meta.url));
  execFileSync('tar', ['-xzf', '-', '-C', folder], { input });
  requireWhole(join(folder, 'backup'));
  const a3 = await rotate(join(folder, 'backup'), folder, 'a3');
  expect((await start(a3)).lacks('windows')).toBe(true);
  expect(await held(a3)).toEqual({ ...everywhere(1), clock: [] });
});

test("if the old home's windows are damaged and given up, the new ones know that they lack imports", async () => {
  const { folder, a } = await oldHome(['windows']);
  writeFileSync(join(homePaths(a).windows, 'lmdb/data.mdb'), Buffer.alloc(16_384, 7));
  const a2 = await rotate(a, folder, 'a2');
  expect((await start(a2)).missing).toEqual(['windows']);
  notePreviousHomes(a2, [{ ...previousHomesOf(a2)[0], isLost: true }]);
  expect((await start(a2)).missing).toEqual([]);
  expect(await withWindows(a2, (book) => book.head.imports)).toMatchObject([{ nextSeries: 0 }]);
});

test('a member that is alone gets no new keys once it has deleted its oldest blocks', async () => {
  const a = homeIn(temporaryDirectory(), 'a');
  await give(a, 1, ['owners']);
  await requireAllBlocks(a);
  const entry = { index: 7, leaderRound: 9, commit: Buffer.of(1), refs: Buffer.of(), leaves: Buffer.of() };
  await withStore(a, (store) => store.installCommit(entry, Buffer.of(1), { epoch: 0, round: 8 }));
  await expect(requireAllBlocks(a)).rejects.toMatchObject({ code: 'CONFIG_RETENTION', data: { first: 7 } });
});

test('the old home of a member that is alone still starts until the new one has its history', async () => {
  const { folder, a } = await oldHome(['findings']);
  const a2 = await rotate(a, folder, 'a2');
  const key = idOf('a2');
  writeFileSync(homePaths(a).members, JSON.stringify([{ name: 'a', publicKey: key, ed25519Key: key, gateKey: key }]));
  expect(knowsAsMember(a, memberIn(a2).key)).toBe(true);
  await start(a2, false);
  cpSync(homePaths(a).members, homePaths(a2).members);
  await start(a2, false);
  expect(() => refuseRetired(a)).not.toThrow();
  expect((await start(a2)).codes).toEqual(['HANDED_OVER']);
  expect(() => refuseRetired(a)).toThrow(/If the new home lacks the history, which only this one has/);
});

test.each(['home', 'last backup'])("a new home keeps the later addresses of the old one's %s", async (source) => {
  const { folder, a } = await oldHome([]);
  const note = (endpoint) => noteMembers(a, [{ name: 'b', publicKey: '', ed25519Key: '', gateKey: '', endpoint }]);
  const a2 = await rotate(a, folder, 'a2');
  giveNetwork(a2, { addresses: [{ name: 'b', endpoint: 'old.example:1' }] });
  note('new.example:1');
  if (source !== 'home') {
    await backupOf(a, { isLast: true }, join(folder, 'last'));
    rmSync(a, { recursive: true });
  }
  expect((await start(a2)).codes).toEqual(['HANDED_OVER']);
  expect(knownAddresses(a2)).toEqual([{ name: 'b', endpoint: 'old.example:1' }, { endpoint: 'new.example:1' }]);
});

test('a hand-over waits for the history if only the old home knows that its member is a quorum', async () => {
  const { folder, a } = await oldHome([]);
  const a2 = await rotate(a, folder, 'a2');
  const member = (name, key) => ({ name, publicKey: idOf(key), ed25519Key: '', gateKey: '' });
  noteMembers(a, [{ ...member('a', 'a2'), isQuorum: true }, member('b', 'b')]);
  const waiting = await start(a2);
  expect([waiting.codes, waiting.needsHistory]).toEqual([[], true]);
  refuseRetired(a);
  waiting.noteHistory();
  expect((await start(a2)).codes).toEqual(['HANDED_OVER']);
  expect(() => refuseRetired(a)).toThrow(coded('HOME_RETIRED'));
});
