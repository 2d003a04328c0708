import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { homePaths } from '../../src/disk/home-layout.ts';
import { notedRetention } from '../../src/home/noted-retention.ts';
import { Agent, startNode } from '../../src/index.ts';
import { runPq } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('a start that leaves out a limit of the block log takes the noted one', async () => {
  const home = join(temporaryDirectory(), 'home');
  const run = async (options) => (await startNode({ agent: new Agent(), home, log() {}, ...options })).stop();
  const shownAfter = async (options) => {
    await run(options);
    const given = JSON.parse((await runPq(home, 'config --home . --json')).stdout);
    return Object.fromEntries(given.map(({ name, values }) => [name, values[0]]));
  };
  expect(await shownAfter({})).toEqual({});
  expect(await shownAfter({ retain: 'all' })).toEqual({ retain: 'all' });
  expect(await shownAfter({})).toEqual({ retain: 'all' });
  expect(await shownAfter({ retainBytes: 1e9 })).toEqual({ retain: 'all', retainBytes: 1e9 });
  expect(await shownAfter({ retain: 5000 })).toEqual({ retain: 5000, retainBytes: 1e9 });
  // Only a limit that is in force conflicts with this setting.
  await expect(run({ snapshotEvery: 0 })).rejects.toMatchObject({ code: 'CONFIG_RETENTION' });
  expect(await shownAfter({ retain: 'all' })).toEqual({ retain: 'all' });
});

test('a note of format 1 is read, and a damaged one does not bring back the default limits', () => {
  const home = temporaryDirectory();
  const { data, retention } = homePaths(home);
  const note = '{"format":1,"crc32":3788309379,"content":{"retain":"all","retainBytes":5000}}';
  mkdirSync(data);
  writeFileSync(retention, note);
  expect(notedRetention(home, {})).toEqual({ retain: 'all', retainBytes: 5000 });
  writeFileSync(retention, note.replace('5000', '1000'));
  expect(() => notedRetention(home, {})).toThrow(expect.objectContaining({ code: 'CONFIG_RETENTION' }));
});
