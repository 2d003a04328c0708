import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { checkBackup } from '../../src/home/backup-list.ts';
import { SOON } from '../cli/members.ts';
import { testReleasedHome } from './released-home.ts';

const { files, call, pq, start, stop, pathOf } = testReleasedHome('0.6.0', '4aeb16b5');
const propose = (record) => call('Propose', { record, wait: '20s' });

test('a home of release 0.6.0 takes its waiting keys, and keeps its approved keys, its matches and its table of decisions', async () => {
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
  expect(await pq('decisions', '--home', 'alice', '--records')).toMatch(
    /^time,kind,key,decision,accepted,reason,confidence,execution,proposer,client,id,winner,cursor,verified,data,act,review,ruling,copyOf,unchecked/m,
  );
});

test('a backup of release 0.6.0 is whole', () => {
  expect(checkBackup(pathOf('backup'))).toMatchObject({ list: { signs: true }, damaged: [], edited: [] });
});

test('a program of release 0.6.0 gets its blocks and the weights of its hidden layers again, and goes on from them', async () => {
  const args = [files.path('member.mjs'), new URL('../../src/index.ts', import.meta.url).href, 'third'];
  const env = { ...process.env, PQ_PLAIN_GRADIENTS: 'true' };
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: pathOf(''), env, timeout: 200_000 });
  const { state, blocks, head } = JSON.parse(stdout);
  const released = files.json('member.json');
  expect(blocks.slice(0, released.blocks.length)).toMatchObject(released.blocks);
  expect(head).toMatchObject(released.head);
  expect(state.hash).toBe('stock 10');
});
