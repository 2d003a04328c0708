import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { awaitsUpgrade } from '../../src/cli/operator/running.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { packageVersion } from '../../src/node/version.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('a home awaits its upgrade if it has run, and last with another release', () => {
  const home = temporaryDirectory();
  const { log, release } = homePaths(home);
  expect(awaitsUpgrade(home)).toBe(false);
  mkdirSync(log, { recursive: true });
  expect(awaitsUpgrade(home)).toBe(true);
  writeFileSync(release, '0.13.0');
  expect(awaitsUpgrade(home)).toBe(true);
  writeFileSync(release, packageVersion());
  expect(awaitsUpgrade(home)).toBe(false);
});
