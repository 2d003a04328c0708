import { mkdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { examine } from '../../src/cli/commands/operator/doctor.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('without a keystore, the doctor advises pq init only for a folder that pq init accepts', async () => {
  const home = temporaryDirectory();
  const advice = async () => (await examine(home, () => ({})))[0].mend;
  expect(await advice()).toContain('pq init');
  mkdirSync(homePaths(home).data);
  expect(await advice()).not.toContain('pq init');
  expect(await advice()).toContain('pq status');
});
