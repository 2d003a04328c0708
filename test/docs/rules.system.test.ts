import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PATIENCE } from '../cli/running.ts';
import { freshClone, openShell, stepsOf, wholePatternOf } from './transcript.ts';

const read = (name) => readFileSync(new URL(`../../docs/${name}`, import.meta.url), 'utf8');
const [DEFINE_PQ] = stepsOf(read('tutorial.md'));

test('the example of docs/rules.md prints what the page shows', PATIENCE, async () => {
  const page = read('rules.md');
  const clone = freshClone();
  writeFileSync(join(clone, 'rules.yaml'), /```yaml\n([\s\S]*?)```/.exec(page)[1]);
  const steps = stepsOf(page);
  expect(steps.length).toBeGreaterThan(0);
  const enter = openShell(clone);
  await enter(DEFINE_PQ.command);
  for (const { command, shown } of steps) {
    const expected = { code: 0, output: expect.stringMatching(wholePatternOf(shown)) };
    expect(await enter(command), command).toEqual(expected);
  }
});
