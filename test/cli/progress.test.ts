import { expect, test } from 'vitest';
import { Progress, progressBar } from '../../src/cli/ui/progress.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';

test('a progress bar is full only when all is done', () => {
  const full = (done: number, total: number) => progressBar(done, total).replaceAll('░', '').length;
  expect([full(0, 1000), full(500, 1000), full(999, 1000), full(1000, 1000), full(0, 0)]).toEqual([0, 10, 19, 20, 20]);
});

test('the status line counts records with and without a decision, and estimates the time left', () => {
  const lines: string[] = [];
  const progress = new Progress(new Terminal({ write: (text: string) => lines.push(text) }, {}), 4, 0);
  progress.add({ certified: true });
  progress.add({ certified: null });
  progress.show(10_000);
  expect(lines).toEqual(['  ██████████░░░░░░░░░░  1 of 4 have a certified decision, 1 without one, 10 s left\n']);
});
