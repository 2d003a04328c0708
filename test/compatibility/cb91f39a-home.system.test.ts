import { appendFileSync, cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkBackup } from '../../src/home/backup-list.ts';
import { runPq } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { testReleasedHome } from './released-home.ts';

const { files, call, pq, unpack, start, stop, expectReleasedWindows, pathOf } = testReleasedHome('0.3.0', 'cb91f39a');

function pay(changes) {
  const data = { card: 'A', shop: 'S-1', amount: 1, time: '2024-06-03T09:00:00Z', ...changes };
  return call('Propose', { record: { kind: 'card', data }, wait: '20s' });
}

test('a home of release 0.3.0 keeps its consensus rules, its schema, its veto and its limit for late records', async () => {
  await start('alice');
  onTestFinished(stop);
  expect(await pay({})).toMatchObject({ act: 'YES' });
  expect(await pq('status', '--home', 'alice')).toContain('consensus rules 3');
  expect(await call('Status', {})).not.toHaveProperty('missingParts');
  await expect(pay({ amount: -1 })).rejects.toMatchObject({ code: 'RECORD_SCHEMA' });
  // The amount is over the limit of 5 000 only together with both the imported and the decided payments.
  await expect(pay({ amount: 4785 })).rejects.toMatchObject({ code: 'RECORD_VETOED' });
  await expect(pay({ time: '2024-06-03T07:00:00Z' })).rejects.toMatchObject({ code: 'VETO_UNKNOWN' });
});

test('the checksums in a backup of release 0.3.0 fit its files, and show a changed one', () => {
  expect(checkBackup(pathOf('backup'))).toMatchObject({ list: { signs: true }, damaged: [], edited: [] });
  cpSync(pathOf('backup'), pathOf('changed'), { recursive: true });
  appendFileSync(pathOf('changed/clock.values'), '0');
  expect(checkBackup(pathOf('changed')).damaged).toEqual([['clock.values', 'clock']]);
});

test('a backup of release 0.3.0 has all decisions', async () => {
  const exported = await pq('store', 'export', '--archive', '--home', 'backup');
  const { proposals } = files.json('calls.json').find(({ method }) => method === 'List').answer;
  for (const { id } of proposals) expect(exported).toContain(id);
});

test('a validator that is restored from a backup of release 0.3.0 has its clients and its windows', async () => {
  const folder = temporaryDirectory();
  unpack(folder);
  // Windows are unknown without the network's history, and this network has no peer that could supply it.
  for (const part of ['log', 'lmdb', 'snapshots', 'archive', 'epochs.bin', 'last-signed'])
    cpSync(join(folder, 'alice/data', part), join(folder, 'backup/data', part), { recursive: true });
  await start(join(folder, 'backup'));
  onTestFinished(stop);
  expect(await call('Status', {})).not.toHaveProperty('missingParts');
  await expectReleasedWindows();
});

test('the inventory of release 0.3.0 shows that its note of imports was deleted', async () => {
  const folder = temporaryDirectory();
  unpack(folder);
  rmSync(join(folder, 'alice/data/window-imports.json'));
  const { stdout } = await runPq(folder, 'doctor --home alice');
  expect(stdout).toMatch(/FILES_DELETED.*window-imports\.json/s);
});
