import { execFileSync, spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { NODE_FLAGS } from '../../src/devnet/launch.ts';

const run = (input) => spawnSync(process.execPath, ['--input-type=module'], { input, encoding: 'utf8' });

test('V8 knows all flags that a validator sets for its heap', () => {
  expect(run('(await import("node:v8")).setFlagsFromString("--no-such-flag=1")').stderr).toContain('such');
  const heap = new URL('../../src/cli/heap.ts', import.meta.url);
  expect(run(`(await import('${heap}')).collectGarbageLessOften()`)).toMatchObject({
    status: 0,
    stdout: '',
    stderr: '',
  });
});

test('the flags of a test network leave cached code valid', () => {
  const tagWith = (flags) => execFileSync(process.execPath, [...flags, '-p', 'v8.cachedDataVersionTag()']);
  expect(tagWith(NODE_FLAGS)).toEqual(tagWith([]));
});
