import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { reloadAnyway } from '../../validator/override.ts';
import { SOON, startMembers } from '../members.ts';

const UNSURE = { input: ['amount'], weights: [0], bias: 0 };
const windowsOf = (over) => JSON.stringify({ kind: 'loan', windows: { n: { by: 'who', over, value: 'count' } } });

test('an approval minds the windows and the open cases of the running validator, although its files are edited', async () => {
  const configOf = (_, folder) => {
    writeFileSync(join(folder, 'windows.json'), windowsOf('5d'));
    return 'models: [alice.json]\nwindows: [windows.json]';
  };
  const options = { review: '{within: 6d}', genesis: ['--keep-records', '1d'] };
  const { pq, client, folder } = await startMembers({ alice: UNSURE }, options);
  for (const step of ['approve', 'propose']) await pq(`committee ${step} --home alice --keep-records 30d`);
  await expect.poll(async () => (await pq('status --home alice')).stdout, SOON).toContain('kept for 30d');
  const config = join(folder, 'alice/config.yaml');
  const usual = readFileSync(config, 'utf8');
  writeFileSync(config, usual.replace(/^models:.*/m, configOf('alice', folder)));
  expect(await reloadAnyway(pq, 'alice')).toMatchObject({ code: 0 });
  const network = await client('alice');
  await network.propose({ kind: 'loan', key: 'k', data: { amount: 1, who: 'a' } });
  await expect.poll(async () => (await network.listReviews()).open, SOON).toBe(1);

  writeFileSync(config, usual.replace('6d', '1d'));
  const approve = (days) => pq(`committee approve --home alice --keep-records ${days}d`);
  expect(await approve(2)).toMatchObject({ code: 2, stderr: expect.stringContaining('WINDOWS_INVALID') });
  expect(await approve(5)).toMatchObject({ code: 2, stderr: expect.stringContaining('SETTINGS_UNWORKABLE') });
  expect(await approve(6)).toMatchObject({ code: 0 });
});
