import { expect, test } from 'vitest';
import { EMISSION_FORGOTTEN_MS, EMISSION_PROBE_WINDOWS, MAX_EMISSION_WINDOW } from '../../../src/consensus/limits.ts';
import { EmissionWindow } from '../../../src/consensus/photon/emission-window.ts';

const AT_FIRST = { nowMs: 0, openMs: 2000, validators: 4 };

/** A block that is the only one at the models. */
const alone = (count: number) => ({ count, unvoted: count, judged: count, isAlone: true });

/** The limits while full windows go to models that need `recordMs` for `atOnce` records. Three rounds take `roundsMs`. */
function limitsOf(window: EmissionWindow, recordMs: number, { roundsMs = 30, steps = 20, atOnce = 1, ...rest } = {}) {
  const conditions = { ...AT_FIRST, ...rest };
  return Array.from({ length: steps }, () => {
    const count = window.limit(conditions);
    const ownMs = Math.ceil(Math.ceil(count / atOnce) * recordMs);
    const totalMs = Math.max(roundsMs, ownMs);
    window.measured({ ...alone(count), totalMs, delayMs: totalMs - roundsMs, ownMs }, conditions);
    return window.limit(conditions);
  });
}

test('with fast models, the window holds a full call after four blocks, and never more than its bound', () => {
  const limits = limitsOf(new EmissionWindow(1), 0.01);
  expect(limits[3]).toBeGreaterThan(1000);
  expect(limits.at(-1)).toBe(MAX_EMISSION_WINDOW);
});

test.for([
  [4, 1, 499],
  [4, 10, 49],
  [4, 100, 4],
  [10, 10, 19],
  [10, 100, 1],
])('one of %i validators with %i ms for a record sends what its share of the models can judge', (row) => {
  const [validators, recordMs, limit] = row;
  expect(limitsOf(new EmissionWindow(1), recordMs, { validators, steps: 40 }).at(-1)).toBe(limit);
});

test('while all authors send, the window keeps the share that it has', () => {
  const window = new EmissionWindow(4);
  const time = { count: 4, unvoted: 4, judged: 40, isAlone: false, totalMs: 430, delayMs: 400, ownMs: 400 };
  window.measured(time, { ...AT_FIRST, validators: 10 });
  expect(window.limit(AT_FIRST)).toBe(5);
});

test('a slow model that judges four records at once gets four, and a fifth is tried again only after a while', () => {
  const window = new EmissionWindow(1);
  const limits = (nowMs, steps) => limitsOf(window, 400, { atOnce: 4, validators: 10, nowMs, steps });
  expect(limits(0, 10)).toEqual([2, 3, 4, 5, 1, 2, 3, 4, 4, 4]);
  expect(limits(EMISSION_PROBE_WINDOWS * AT_FIRST.openMs, 5)).toEqual([2, 3, 4, 5, 1]);
});

test('slow rounds alone do not close the window', () => {
  expect(limitsOf(new EmissionWindow(1), 0.01, { roundsMs: 3000 }).at(-1)).toBe(MAX_EMISSION_WINDOW);
});

test('a slow round that hides the time of a slow model lets the window grow only by a quarter', () => {
  const limitAfter = (ownMs) => {
    const window = new EmissionWindow(200);
    window.measured({ ...alone(200), totalMs: 300, delayMs: 0, ownMs }, AT_FIRST);
    return window.limit(AT_FIRST);
  };
  expect([limitAfter(200), limitAfter(10)]).toEqual([250, 600]);
});

test('one late block shrinks the window to the pace of the models, but never closes it', () => {
  expect(limitsOf(new EmissionWindow(1000), 10, { steps: 1 })).toEqual([49]);
  expect(limitsOf(new EmissionWindow(1000), 60_000, { steps: 1 })).toEqual([1]);
});

test('a few proposals in time keep the window; an old window shrinks to a share, and a very old one is forgotten', () => {
  const window = new EmissionWindow(1);
  limitsOf(window, 0.01);
  window.measured({ ...alone(1), totalMs: 30, delayMs: 0, ownMs: 1 }, AT_FIRST);
  const limits = [0, 2001, EMISSION_FORGOTTEN_MS + 1].map((nowMs) => window.limit({ ...AT_FIRST, nowMs }));
  expect(limits).toEqual([MAX_EMISSION_WINDOW, MAX_EMISSION_WINDOW / 2, 1]);
});

test('a model that waited for a core does not hold the window down, and one without a processor time does', () => {
  const limitAfter = (workMs) => {
    const window = new EmissionWindow(200);
    window.measured({ ...alone(200), totalMs: 300, delayMs: 0, ownMs: 200, workMs }, AT_FIRST);
    return window.limit(AT_FIRST);
  };
  expect([limitAfter(10), limitAfter(200), limitAfter(undefined)]).toEqual([600, 250, 250]);
});

test('votes in time confirm a window as far as they show it, and it shrinks when they stop', () => {
  const window = new EmissionWindow(1000);
  const at = (nowMs) => ({ ...AT_FIRST, validators: 10, nowMs });
  const vote = (count, nowMs) => window.measured({ ...alone(count), totalMs: 400, delayMs: 0, ownMs: 1 }, at(nowMs));
  vote(400, 0);
  vote(200, 1500);
  expect([1500, 3000, 4000].map((nowMs) => window.limit(at(nowMs)))).toEqual([1200, 600, 240]);
});
