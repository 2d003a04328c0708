import { expect, test } from 'vitest';
import { EMISSION_FORGOTTEN_MS, MAX_EMISSION_WINDOW } from '../../../src/consensus/limits.ts';
import { EmissionWindow } from '../../../src/consensus/photon/emission-window.ts';

const AT_FIRST = { nowMs: 0, openMs: 2000, validators: 4 };

/** The limits while full windows go to models that need `recordMs` for a record. Three rounds take `roundsMs`. */
function limitsOf(window: EmissionWindow, recordMs: number, roundsMs = 30, steps = 20): number[] {
  return Array.from({ length: steps }, () => {
    const unvoted = window.limit(AT_FIRST);
    const totalMs = Math.max(roundsMs, Math.ceil(unvoted * recordMs));
    const ownMs = Math.ceil(unvoted * recordMs);
    window.measured({ count: unvoted, unvoted, totalMs, delayMs: totalMs - roundsMs, ownMs }, AT_FIRST);
    return window.limit(AT_FIRST);
  });
}

test('with fast models, the window holds a full call after four blocks, and never more than its bound', () => {
  const limits = limitsOf(new EmissionWindow(1), 0.01);
  expect(limits[3]).toBeGreaterThan(1000);
  expect(limits.at(-1)).toBe(MAX_EMISSION_WINDOW);
});

test.each([1, 10, 100])(
  'with %i ms for a record, the window fills about a quarter of the voting window',
  (recordMs) => {
    const limits = limitsOf(new EmissionWindow(1), recordMs);
    expect(Math.max(...limits) * recordMs).toBeLessThanOrEqual(600);
    expect(limits.at(-1)! * recordMs).toBeGreaterThanOrEqual(500);
  },
);

test('slow rounds alone do not close the window', () => {
  expect(limitsOf(new EmissionWindow(1), 0.01, 3000).at(-1)).toBe(MAX_EMISSION_WINDOW);
});

test('a slow round that hides the time of a slow model lets the window grow only by a quarter', () => {
  const limitAfter = (ownMs) => {
    const window = new EmissionWindow(200);
    window.measured({ count: 200, unvoted: 200, totalMs: 300, delayMs: 0, ownMs }, AT_FIRST);
    return window.limit(AT_FIRST);
  };
  expect([limitAfter(200), limitAfter(10)]).toEqual([250, 600]);
});

test('one late block shrinks the window to the pace of the models, but never closes it', () => {
  expect(limitsOf(new EmissionWindow(1000), 10, 30, 1)).toEqual([53]);
  expect(limitsOf(new EmissionWindow(1000), 60_000, 30, 1)).toEqual([1]);
});

test('a few proposals in time keep the window; an old window shrinks to a share, and a very old one is forgotten', () => {
  const window = new EmissionWindow(1);
  limitsOf(window, 0.01);
  window.measured({ count: 1, unvoted: 1, totalMs: 30, delayMs: 0, ownMs: 1 }, AT_FIRST);
  const limits = [0, 2001, EMISSION_FORGOTTEN_MS + 1].map((nowMs) => window.limit({ ...AT_FIRST, nowMs }));
  expect(limits).toEqual([MAX_EMISSION_WINDOW, MAX_EMISSION_WINDOW / 2, 1]);
});
