import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runPq, SOON } from '../cli/members.ts';
import { PATIENCE } from '../cli/running.ts';
import { freshClone, openShell, stepsOf, wholePatternOf } from './transcript.ts';

const read = (name) => readFileSync(new URL(`../../docs/${name}`, import.meta.url), 'utf8');
const [DEFINE_PQ] = stepsOf(read('tutorial.md'));

test.for([
  { name: 'files.md' },
  { name: 'trees.md' },
  { name: 'rules.md', saved: 'rules.yaml' },
  { name: 'windows.md', saved: 'card-windows.json' },
  { name: 'reviews.md' },
])('the example of docs/$name prints what the page shows', PATIENCE, async ({ name, saved }) => {
  const page = read(name);
  const clone = freshClone();
  if (saved) writeFileSync(join(clone, saved), /```(?:yaml|json)\n([\s\S]*?)```/.exec(page)[1]);
  const steps = stepsOf(page);
  expect(steps.length).toBeGreaterThan(0);
  if (steps[0].command.startsWith('pq testnet start')) {
    onTestFinished(async () => void (await runPq(clone, 'testnet stop')));
  }
  const enter = openShell(clone);
  await enter(DEFINE_PQ.command);
  for (const { command, shown } of steps) {
    const expected = { code: 0, output: expect.stringMatching(wholePatternOf(shown)) };
    // A ruling takes a moment, and the table may be sent again.
    if (shown.includes('1 YES')) await expect.poll(() => enter(command), SOON).toEqual(expected);
    else expect(await enter(command), command).toEqual(expected);
  }
});
