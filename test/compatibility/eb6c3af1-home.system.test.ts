import { existsSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { checkBackup } from '../../src/home/backup-list.ts';
import { SOON } from '../cli/members.ts';
import { testReleasedHome } from './released-home.ts';

const { files, call, pq, start, stop, pathOf } = testReleasedHome('0.5.0', 'eb6c3af1');
const propose = (record) => call('Propose', { record, wait: '20s' });

test('a home of release 0.5.0 takes its waiting keys, and keeps its approved keys and the matches of its lists', async () => {
  await start('alice');
  onTestFinished(stop);
  const rotate = () => pq('committee', 'propose', '--home', 'alice', '--rotate', 'alice=alice/next-keys/consent.json');
  await expect.poll(rotate, SOON).toContain('APPROVED');
  await expect.poll(() => existsSync(pathOf('alice/next-keys')), SOON).toBe(false);
  await expect.poll(() => call('Status', {}), SOON).toMatchObject({ ready: true });
  const { id, plain } = files.json('shared-key.json');
  expect(await propose(plain.record)).toMatchObject({ id, act: 'YES' });
  for (const { record, decision } of files.json('listed.json'))
    expect(await propose(record), record.data.shop).toMatchObject({ decision });
});

test('a backup of release 0.5.0 is whole', () => {
  expect(checkBackup(pathOf('backup'))).toMatchObject({ list: { signs: true }, damaged: [], edited: [] });
});

test('pq verify sets apart the late votes in an answer of release 0.5.0', async () => {
  const { genesis, later } = files.json('second-votes.json');
  writeFileSync(pathOf('four.json'), JSON.stringify(genesis));
  writeFileSync(pathOf('later.json'), JSON.stringify(later));
  const output = await pq('verify', 'later.json', '--genesis', 'four.json', '--signed-votes');
  expect(output).toContain('late vote   not counted, by node-1: APPROVE');
  expect(output).not.toContain('signed by');
});
