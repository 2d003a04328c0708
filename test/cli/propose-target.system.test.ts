import { expect, it } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { Running } from './running.ts';

it('pq propose sends nothing to another node while the test network of its folder is stopped', async () => {
  const folder = temporaryDirectory();
  expect(await new Running(['testnet', 'init', '--validators', '1'], folder).code()).toBe(0);
  const run = new Running(['propose', 'missing.csv'], folder);
  expect(await run.code()).toBe(2);
  expect(run.output).toContain('USAGE_API: The test network in this folder does not run');
});
