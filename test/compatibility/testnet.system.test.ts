import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { expectTestnet } from './released-testnet.ts';

const FIXTURE = join(import.meta.dirname, 'fixtures/testnet-1');
const IDS = JSON.parse(readFileSync(join(FIXTURE, 'ids.json'), 'utf8'));
// This layout has a plugin, so it now runs without the shipped model, and its check names its windows. The changelog has both steps.
const CHECK = readFileSync(join(FIXTURE, 'files/check.mjs'), 'utf8');
IDS.flags.edited = { 'check.mjs': CHECK.replace("['loan']", "['loan'], { windows: [] }") };
IDS.flags.policies = ['e7797cfe7ce3ad7839b9fa590578f6f6e67ca38cf64dd3f213d7fc14dccd66ae'];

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
