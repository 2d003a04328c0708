import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { clientSteps } from '../../src/cli/operator/client-steps.ts';
import { awaitsUpgrade } from '../../src/cli/operator/running.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { addClient, changeClient } from '../../src/node/access/clients-file.ts';
import { packageVersion } from '../../src/node/version.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('a home awaits its upgrade if it has run, and last with another release', () => {
  const home = temporaryDirectory();
  const { log, release } = homePaths(home);
  expect(awaitsUpgrade(home)).toBe(false);
  mkdirSync(log, { recursive: true });
  expect(awaitsUpgrade(home)).toBe(true);
  writeFileSync(release, '0.12.0');
  expect(awaitsUpgrade(home)).toBe(true);
  writeFileSync(release, packageVersion());
  expect(awaitsUpgrade(home)).toBe(false);
});

test('the doctor names stored clients that propose and see all records, until their scope changes', () => {
  const home = temporaryDirectory();
  addClient(home, 'shop', ['propose', 'read'], { scope: 'all' });
  addClient(home, 'auditor', ['read'], { scope: 'all' });
  expect(clientSteps({ home })).toEqual([expect.stringContaining('keep seeing all: shop.')]);
  changeClient(home, 'shop', { scope: 'own' });
  expect(clientSteps({ home })).toEqual([]);
});
