import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freeRange } from '../cli/free-range.ts';
import { runPq } from '../cli/members.ts';
import { freshClone, openShell, stepsOf, wholePatternOf } from '../docs/transcript.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { installed } from './programs.ts';

const PAGE = readFileSync(new URL('../../docs/policy.md', import.meta.url), 'utf8');
const FIRST_PORT = /\b8301\b/g;

test('every command of docs/policy.md prints what the page shows', async (context) => {
  const python = installed(context, 'python-lightgbm', 'lightgbm');
  const steps = stepsOf(PAGE.replace(FIRST_PORT, String(await freeRange(8))));
  expect(steps).toHaveLength(PAGE.match(/^\$ /gm).length);

  const clone = freshClone();
  onTestFinished(async () => void (await runPq(join(clone, '.pq/policy'), 'testnet stop')));
  const enter = openShell(clone);
  // This stands for the page's virtual environment.
  await enter(`python() { '${python}' "$@"; }`);
  for (const { command, shown } of steps) {
    expect(await enter(command), command).toEqual({
      code: shown.includes('RECORD_VETOED:') ? 1 : 0,
      output: expect.stringMatching(wholePatternOf(shown)),
    });
  }
});

test("a second run of generate.py keeps the history, and writes today's payments again", (context) => {
  const [python, cwd] = [installed(context, 'python-lightgbm', 'lightgbm'), temporaryDirectory()];
  writeFileSync(join(cwd, 'history.csv'), 'imported yesterday');
  execFileSync(python, [join(import.meta.dirname, '../../examples/policy/generate.py')], { cwd });
  expect(readFileSync(join(cwd, 'history.csv'), 'utf8')).toBe('imported yesterday');
  expect(readFileSync(join(cwd, 'today.csv'), 'utf8')).toContain('P-1');
});
