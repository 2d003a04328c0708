import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { testFilesOf } from '../scripts/mutant-tests.ts';
import type { Breakage } from '../scripts/mutants/tree.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

test('every mutant changes exactly one place in the code, and names test files that exist', async () => {
  const files = globSync('scripts/mutants/*.ts', { cwd: ROOT }).filter((file) => !file.endsWith('tree.ts'));
  const groups = await Promise.all(
    files.map((file) => import(join(ROOT, file)) as Promise<Record<string, Breakage[]>>),
  );
  const mutants = groups.flatMap((group) => Object.values(group).flat());
  expect(mutants.length).toBeGreaterThan(200);
  const source = (file: string): string => readFileSync(join(ROOT, 'src', file), 'utf8');
  expect(mutants.filter(({ file, from }) => source(file).split(from).length !== 2)).toEqual([]);
  expect(mutants.flatMap(({ tests = [] }) => tests).filter((name) => testFilesOf(name).length === 0)).toEqual([]);
});
