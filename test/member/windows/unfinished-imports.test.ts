import { expect, test } from 'vitest';
import { ImportRuns } from '../../../src/member/windows/unfinished-imports.ts';

const TABLE = { fromMs: 1, toMs: 2, rows: 3 };
const NOTED = { ...TABLE, row: 7 };
const named = () => [7];

test('an import counts as stopped after a long pause, and until one run has brought the whole table', () => {
  const [runs, notes] = [new ImportRuns(), {}];
  const bring = (run, rows, nowMs, table = TABLE) => {
    for (let i = 0; i < rows; i++) runs.note(notes, run, table, true, nowMs, named);
    return runs.stoppedIn(notes, nowMs);
  };
  expect([bring(1, 2, 0), bring(1, 0, 9_999), bring(1, 0, 10_000)]).toEqual([[], [], [NOTED]]);
  expect(bring(2, 2, 20_000)).toEqual([NOTED]);
  expect(bring(3, 4, 20_000, { ...TABLE, rows: 4 })).toEqual([NOTED]);
  expect([bring(2, 1, 20_000), notes]).toEqual([[], {}]);
});

test('a repeated import that changes nothing may stop half way', () => {
  const [runs, notes] = [new ImportRuns(), {}];
  runs.note(notes, 1, TABLE, false, 0, named);
  expect(runs.stoppedIn(notes, 60_000)).toEqual([]);
});

test('the list of unfinished tables is bounded, and still covers the times of all', () => {
  const [runs, notes] = [new ImportRuns(), {}];
  for (let i = 1; i <= 40; i++) runs.note(notes, i, { fromMs: i, toMs: i, rows: 2 }, true, 0, named);
  const stopped = runs.stoppedIn(notes, 60_000);
  expect([stopped.length, stopped[0], stopped[1].fromMs]).toEqual([16, { fromMs: 1, toMs: 25, rows: 0 }, 26]);
});

test('a table of the same times and size finishes an import only if it has its first row, in any place', () => {
  const [runs, notes] = [new ImportRuns(), {}];
  const bring = (run, ...rows) => {
    for (const row of rows) runs.note(notes, run, TABLE, true, 0, () => [row].flat());
    return runs.stoppedIn(notes, 60_000).map(({ row }) => row);
  };
  expect([bring(1, 1, 2), bring(2, 4, 5, 6), bring(3, 3, 2), bring(4, 2, 3, [9, 1])]).toEqual([[1], [1], [1, 3], []]);
});
