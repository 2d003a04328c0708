import { expect, test } from 'vitest';
import { newestLackOf, Tallier } from '../../src/node/features/windows/import-tally.ts';

const NOW = Date.parse('2025-01-01T12:00Z');
const numbers = (from, to) => Array.from({ length: to - from }, (_, i) => from + i);

/** A new series. `bring` imports the rows with these numbers in one run, and returns true if the series lacks none. */
function rebuilt(tally) {
  const [receiver, got] = [{ series: { overMs: 86_400_000 } }, new Set()];
  const tallier = new Tallier([receiver], [['n', 'id']]);
  return (rows, run = Math.random()) => {
    for (const n of rows) {
      const [firstAt, knownAt] = got.has(n) ? [[], [0]] : [[0], []];
      got.add(n);
      tallier.add(tally, { timeMs: NOW, record: { kind: 'card', data: { n } }, firstAt, knownAt }, run, NOW);
    }
    tallier.settle(tally, NOW);
    return newestLackOf(tally, receiver) < 0;
  };
}

test.each([
  ['an interrupted run', [numbers(0, 3), numbers(0, 9)]],
  ['files that overlap', [numbers(0, 6), numbers(3, 9)]],
  ['hundreds of calls', numbers(0, 300).map((n) => [n])],
])('the rows of %s are whole again in the same files, in one file, and one by one', (_, files) => {
  const tally = { changes: 0, days: {} };
  const all = [...new Set(files.flat())];
  const first = rebuilt(tally);
  for (const file of files) expect(first(file)).toBe(true);
  for (const again of [files, [all.toReversed()], all.map((n) => [n]).reverse(), files]) {
    const bring = rebuilt(tally);
    expect(again.map((file) => bring(file))).toEqual(again.map((_, i) => i === again.length - 1));
  }
  expect(Object.values(tally.days)[0].lots.length).toBeLessThanOrEqual(64);
});

test('rows that came while others were lacking are needed after a second loss', () => {
  const tally = { changes: 0, days: {} };
  rebuilt(tally)([1, 2]);
  expect(rebuilt(tally)([3, 4])).toBe(false);
  const bring = rebuilt(tally);
  expect([bring([1], 7), bring([2], 7), bring([3, 4])]).toEqual([false, false, true]);
});
