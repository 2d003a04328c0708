import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { examineTransfer } from '../../../src/cli/own/doctor-transfer.ts';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { backUp } from '../../../src/node/home/transfer.ts';
import { temporaryDirectory } from '../temporary.ts';
import { homeIn, NOW, rotate, start } from './own-data.ts';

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
});
