import { globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { runPq } from '../cli/members.ts';

const FOLDER = join(import.meta.dirname, '../../examples/rules');
const RECIPES = globSync('*/config.yaml', { cwd: FOLDER }).map((file) => dirname(file));

test.each(RECIPES)('the tests of the recipe %s pass without a warning', async (name) => {
  expect(await runPq(FOLDER, ['policy', 'test', '--home', name])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^(\d+) of \1 tests have passed\.\n$/),
    stderr: '',
  });
});
