import { expect, test } from 'vitest';
import { RUN_MS, RUN_ROWS_MAX, RUN_ROWS_MIN } from '../../src/agent/limits.ts';
import { Pace, workMsOf } from '../../src/agent/processes/pace.ts';

const [FAST, SLOW, HEAVY] = [1, 2, 3];

function measured(): Pace {
  const pace = new Pace();
  pace.took(FAST, 100, { wallMs: 10, cpuMs: 5 });
  pace.took(SLOW, 100, { wallMs: 1000, cpuMs: 100 });
  pace.took(HEAVY, 10, { wallMs: 1000, cpuMs: 1000 });
  return pace;
}

test('runs have as many rows as take the same processor time, within bounds, for each owner apart', () => {
  const pace = measured();
  expect([FAST, SLOW, HEAVY].map((owner) => pace.runOf(owner))).toEqual([RUN_MS / 0.05, RUN_MS, RUN_ROWS_MIN]);
  pace.took(FAST, 100, { wallMs: 0, cpuMs: 0 });
  for (let i = 0; i < 20; i += 1) pace.took(FAST, 100, { wallMs: 0, cpuMs: 0 });
  expect(pace.runOf(FAST)).toBe(RUN_ROWS_MAX);
});

test('waiting for a core counts as work in a long run, and not in a short one', () => {
  expect(workMsOf({ wallMs: 300, cpuMs: 1.5 })).toBe(0);
  expect(workMsOf({ wallMs: 25, cpuMs: 25 })).toBe(23);
  expect(workMsOf({ wallMs: 250, cpuMs: 25 })).toBe(230);
  expect(workMsOf({ wallMs: 0, cpuMs: 0 })).toBe(0);
});

test('a run of few rows does not count, since it is mostly overhead', () => {
  const pace = measured();
  pace.took(FAST, RUN_ROWS_MIN - 1, { wallMs: 1e6, cpuMs: 1e6 });
  expect(pace.runOf(FAST)).toBe(RUN_MS / 0.05);
});

test('an owner with much or slow work delays the others by no more than they take themselves', () => {
  const pace = measured();
  expect(pace.expectedMs(new Map([[FAST, 200]]), FAST)).toBeCloseTo(20, 6);
  const waiting = new Map([
    [FAST, 200],
    [SLOW, 4000],
    [HEAVY, 4000],
  ]);
  expect(pace.expectedMs(waiting, FAST)).toBeCloseTo(60, 6);
  expect(pace.expectedMs(new Map([[7, 4000]]), 7)).toBe(0);
});

test("an owner's rows are quick only while its own last run was, and the last run of all", () => {
  const pace = new Pace();
  pace.took(FAST, 100, { wallMs: 500, cpuMs: 5 });
  expect([pace.isQuick(FAST), pace.isQuick(SLOW)]).toEqual([true, false]);
  pace.took(SLOW, 100, { wallMs: 100, cpuMs: 100 });
  expect([pace.isQuick(FAST), pace.isQuick(SLOW)]).toEqual([false, false]);
});
