import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { examineTransfer } from '../../src/cli/operator/doctor-transfer.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { checkBackup } from '../../src/home/backup-list.ts';
import { notePreviousHomes, previousHomesOf } from '../../src/home/hand-over/previous-home.ts';
import { backUp, prepareNewHome } from '../../src/home/transfer.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { give, held, homeIn, NOW, rotate, start, withStore } from './own-data.ts';

const CODE = 'SETTINGS_NOT_MOVED';
const doctor = async (home) =>
  (await examineTransfer(home, {})).flatMap(({ about, mend }) => (about === 'settings' ? mend : []));

async function rotated() {
  const folder = temporaryDirectory();
  const a = homeIn(folder, 'a');
  await start(a);
  for (const file of ['config.yaml', 'blocked.csv']) writeFileSync(join(a, file), '# before');
  const a2 = await rotate(a, folder, 'a2', { named: ['blocked.csv', 'card.json'] });
  return { folder, a, a2, note: homePaths(a2).unmovedSettings };
}

test.each(['config.yaml', 'blocked.csv', 'card.json'])(
  'a later change of %s in the old home warns until the note is deleted',
  async (file) => {
    const { a, a2, note } = await rotated();
    writeFileSync(join(a, file), '# later');
    expect(await doctor(a2)).toEqual([expect.stringContaining(file)]);
    expect((await start(a2)).codes).toEqual([CODE, 'HANDED_OVER']);
    const restarted = await start(a2);
    expect([restarted.codes, restarted.warnings]).toEqual([[CODE], [expect.stringContaining(CODE)]]);
    expect(await doctor(a2)).toEqual([expect.stringContaining('settings-not-moved.txt')]);
    expect(readFileSync(note, 'utf8')).toContain(file);
    rmSync(note);
    expect([restarted.warnings, await doctor(a2), (await start(a2)).codes]).toEqual([[], [], []]);
  },
);

test('a change that both homes have gives no warning', async () => {
  const { a, a2 } = await rotated();
  for (const home of [a, a2]) writeFileSync(join(home, 'blocked.csv'), '# later');
  expect([await doctor(a2), (await start(a2)).codes]).toEqual([[], ['HANDED_OVER']]);
});

test('while the hand-over is open, each change is noted once', async () => {
  const { a, a2, note } = await rotated();
  for (const text of ['# later', '# still later']) {
    writeFileSync(join(a, 'config.yaml'), text);
    expect((await start(a2, false)).codes).toContain(CODE);
    rmSync(note);
    expect((await start(a2, false)).codes).not.toContain(CODE);
  }
});

test('the note goes into a backup, and to the next keys', async () => {
  const { folder, a, a2 } = await rotated();
  writeFileSync(join(a, 'config.yaml'), '# later');
  await start(a2);
  await backUp(a2, join(folder, 'backup'), { nowMs: NOW });
  for (const copy of [join(folder, 'backup'), await rotate(a2, folder, 'a3')])
    expect(existsSync(homePaths(copy).unmovedSettings)).toBe(true);
  rmSync(homePaths(join(folder, 'backup')).unmovedSettings);
  expect(checkBackup(join(folder, 'backup')).damaged).toEqual([]);
});

test('a start warns although the previous validator still runs', async () => {
  const { a, a2 } = await rotated();
  writeFileSync(join(a, 'blocked.csv'), '# later');
  expect((await withStore(a, () => start(a2))).codes).toEqual(expect.arrayContaining(['HAND_OVER_OPEN', CODE]));
});

test('settings whose paths were only rewritten for a copy give no warning', async () => {
  const { folder, a } = await rotated();
  const to = homeIn(folder, 'a3');
  writeFileSync(homePaths(to).config, '# rewritten');
  await prepareNewHome(a, to, { to, nowMs: NOW });
  writeFileSync(homePaths(a).config, '# rewritten');
  writeFileSync(homePaths(to).config, '# with another port');
  expect((await start(to)).codes).toEqual(['HANDED_OVER']);
});

test('new keys from a backup compare its files with those of the last backup', async () => {
  const { folder, a } = await rotated();
  const [early, last] = ['early', 'last'].map((name) => join(folder, name));
  await backUp(a, early, { nowMs: NOW });
  const a3 = await rotate(early, folder, 'a3');
  writeFileSync(homePaths(a).config, '# later');
  await backUp(a, last, { nowMs: NOW + 1 });
  notePreviousHomes(a3, [{ ...previousHomesOf(a3)[0], home: '../last' }]);
  expect((await start(a3)).codes).toContain(CODE);
});

test.each([
  [3000, [CODE, 'HANDED_OVER']],
  [1000, ['HANDED_OVER']],
])('after a rotation by release 0.2.0 at second 2000, other settings of second %i give %j', async (second, codes) => {
  const { a, a2 } = await rotated();
  const [{ home, key, clients }] = previousHomesOf(a2);
  notePreviousHomes(a2, [{ home, key, clients }]);
  utimesSync(homePaths(a2).entry, 2000, 2000);
  utimesSync(homePaths(a).config, second, second);
  expect((await start(a2)).codes).toEqual(codes);
});

test('a note that cannot be read warns, and does not stop the start', async () => {
  const { a2, note } = await rotated();
  mkdirSync(note);
  expect((await start(a2)).codes).toEqual([CODE, 'HANDED_OVER']);
});

test.each([false, true])('a note that cannot be written costs no data (the old home is lost: %s)', async (isLost) => {
  const { a, a2, note } = await rotated();
  await give(a, 2, ['clients']);
  writeFileSync(join(a, 'blocked.csv'), '# later');
  mkdirSync(note);
  notePreviousHomes(a2, [{ ...previousHomesOf(a2)[0], isLost }]);
  const { codes, warnings } = await start(a2);
  expect([codes.toSorted(), (await held(a2)).clients]).toEqual([['HANDED_OVER', CODE], [2]]);
  expect(warnings).toContainEqual(expect.stringContaining('The log names the files'));
});

test('a change between the start and the agreement of the members is noted, also in a renamed home', async () => {
  const { a, a2, note } = await rotated();
  const handOver = await start(a2, false);
  writeFileSync(join(a, 'blocked.csv'), '# later');
  renameSync(a, `${a}.old`);
  handOver.look(true);
  expect(handOver.codes).toEqual([CODE, 'HANDED_OVER']);
  expect(readFileSync(note, 'utf8')).toContain('blocked.csv');
});

test.each([
  ['card.json', [CODE, 'HANDED_OVER']],
  ['password', ['HANDED_OVER']],
])('deleting %s in the old home gives %j', async (file, codes) => {
  const { folder, a } = await rotated();
  writeFileSync(join(a, file), 'text');
  const a3 = await rotate(a, folder, 'a3', { named: [file] });
  renameSync(join(a, file), join(a3, file));
  expect((await start(a3)).codes).toEqual(codes);
});
