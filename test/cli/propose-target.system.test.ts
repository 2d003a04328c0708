import { expect, it } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { runPq } from './members.ts';
import { folderWith } from './plugins/files.ts';
import { Running } from './running.ts';

it('pq propose sends nothing to another node while the test network of its folder is stopped', async () => {
  const folder = temporaryDirectory();
  expect(await new Running(['testnet', 'init', '--validators', '1'], folder).code()).toBe(0);
  const run = new Running(['propose', 'missing.csv'], folder);
  expect(await run.code()).toBe(2);
  expect(run.output).toContain('USAGE_API: No test network runs in this folder');
});

it.for(['propose table.csv', 'report table.csv', 'windows import table.csv', 'decisions'])(
  'pq %s has no target in a folder without a test network',
  async (words) => {
    const { code, stderr } = await runPq(folderWith({ 'table.csv': 'key,amount,label\nA,1,0\n' }), words);
    expect(stderr).toContain('USAGE_API');
    expect(code).toBe(2);
  },
);
