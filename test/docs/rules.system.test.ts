import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { freshClone, openShell, stepsOf, wholePatternOf } from './transcript.ts';

const read = (name) => readFileSync(new URL(`../../docs/${name}`, import.meta.url), 'utf8');
const [DEFINE_PQ] = stepsOf(read('tutorial.md'));
const isOfTutorial = (step) =>
  step.command.includes('--home') && stepsOf(read('tutorial.md')).some((each) => isDeepStrictEqual(each, step));
const GUIDES = ['records.md', 'rules.md', 'windows.md', 'voting.md'];

test.for(GUIDES)('the example of %s prints what the page shows', async (name) => {
  const page = read(name);
  const clone = freshClone();
  writeFileSync(join(clone, 'rules.yaml'), /```yaml\n([\s\S]*?)```/.exec(read('rules.md'))[1]);
  const steps = stepsOf(page).filter((step) => !isOfTutorial(step));
  expect(steps.length).toBeGreaterThan(0);
  const enter = openShell(clone);
  await enter(DEFINE_PQ.command);
  for (const { command, shown } of steps) {
    const expected = { code: 0, output: expect.stringMatching(wholePatternOf(shown)) };
    expect(await enter(command), command).toEqual(expected);
  }
});

test.for(['records.md', 'reviews.md', 'learning.md'])('%s shows a step that the test of the tutorial runs', (name) => {
  const steps = stepsOf(read(name)).filter(({ command }) => !/^pq (schema|genesis) /.test(command));
  expect(steps.length).toBeGreaterThan(0);
  expect(stepsOf(read('tutorial.md'))).toEqual(expect.arrayContaining(steps));
});
