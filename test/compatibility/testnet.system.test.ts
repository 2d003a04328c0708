import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { expectTestnet } from './released-testnet.ts';

const FIXTURE = join(import.meta.dirname, 'fixtures/testnet-1');
const IDS = JSON.parse(readFileSync(join(FIXTURE, 'ids.json'), 'utf8'));
// This layout has a plugin, so it now runs without the shipped model. The changelog has the step.
IDS.flags.policies = ['ffb67c5cbf454b881064eee1dfce19926acc2e87939f946580da970edbe6eb97'];

test.each([
  ['flags', []],
  ['members', []],
  ['masks', []],
  ['masks', ['masks.yaml']],
  ['folder', []],
])('the layout %s of version 1 starts with its chain id and policy ids, without the files %j', (name, gone) => {
  const files = join(FIXTURE, 'files');
  return expectTestnet({ files, gone, network: join(FIXTURE, name), folder: '/tmp/testnet-1/files', ...IDS[name] });
});
