import { expect, test } from 'vitest';
import { openTimekeeper, rankOfKept } from '../../src/node/time/kept-time.ts';
import { Timekeeper } from '../../src/node/time/timekeeper.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const START = 1_800_000_000_000;

/** A machine whose node has just committed. `trueMs` is the true time, and `wrongMs` the error of its system clock. */
function machine() {
  const it = { trueMs: START, wrongMs: 0, sleptMs: 0 };
  it.clock = { now: () => it.trueMs - it.sleptMs, systemMs: () => it.trueMs + it.wrongMs, sleptMs: () => it.sleptMs };
  it.time = new Timekeeper(it.clock, START, {});
  it.errorMs = () => it.time.systemMs() - it.trueMs;
  it.commit = () => it.time.committed(it.time.systemMs());
  it.set = (wrongMs) => {
    it.wrongMs = wrongMs;
    return it.errorMs();
  };
  it.wait = (ms) => {
    it.trueMs += ms;
    return it.errorMs();
  };
  it.restart = (wrongMs, downMs = 1000) => {
    const kept = JSON.parse(JSON.stringify(it.time.kept));
    Object.assign(it, { wrongMs, trueMs: it.trueMs + downMs });
    it.time = new Timekeeper(it.clock, it.time.commitMs, kept);
    return it.errorMs();
  };
  return it;
}

test.each([8000, -8000])('a step of %i ms counts at once', (ms) => {
  expect(machine().set(ms)).toBe(ms);
});

test.each([2 * DAY, -2 * DAY, MINUTE])('a leap of %i ms stays out of blocks, also across restarts', (ms) => {
  const it = machine();
  expect([it.set(ms), it.wait(8000), it.restart(ms), it.restart(ms), it.time.leapMs]).toEqual([0, 0, 0, 0, ms]);
  expect([it.set(0), it.time.leapMs]).toEqual([0, 0]);
});

test.each([2 * DAY, -2 * DAY, 400 * DAY, -400 * DAY])(
  'a leap of %i ms may be corrected while the node is down',
  (ms) => {
    const it = machine();
    it.set(ms);
    expect([it.restart(0), it.time.leapMs]).toEqual([0, 0]);
  },
);

test.each([
  [5 * MINUTE, 5 * MINUTE],
  [7 * DAY, HOUR],
])('a leap of %i ms counts after %i ms, and its correction counts at once', (ms, holdMs) => {
  const it = machine();
  expect([it.set(ms), it.wait(holdMs - 1), it.wait(1), it.wait(DAY), it.set(0)]).toEqual([0, 0, ms, ms, 0]);
});

test('a leap of a year counts only when it is confirmed', () => {
  const it = machine();
  expect([it.set(365 * DAY), it.wait(20 * DAY)]).toEqual([0, 0]);
  it.time.confirm();
  expect(it.errorMs()).toBe(365 * DAY);
});

test('the time that a machine has slept counts at once', () => {
  const it = machine();
  it.sleptMs = DAY;
  expect(it.wait(DAY)).toBe(0);
});

test('time has passed only if commit time and the clock both say so', () => {
  const it = machine();
  it.wait(DAY);
  expect(it.time.passedMs()).toBe(START);
  it.time.committed(START + 9 * DAY);
  expect(it.time.passedMs()).toBe(START + DAY);
});

test('a week without power enters blocks at once, and deletions after ten minutes', () => {
  const it = machine();
  expect(it.restart(0, 7 * DAY)).toBe(0);
  it.commit();
  expect(it.time.passedMs()).toBe(START);
  it.wait(10 * MINUTE);
  expect(it.time.passedMs()).toBe(START + 7 * DAY);
});

test('starts with a clock that is ahead delete nothing, and neither does the same error after a correction', () => {
  const it = machine();
  for (let starts = 0; starts < 3; starts++) {
    it.restart(3 * DAY);
    it.commit();
    expect(it.time.passedMs()).toBeLessThanOrEqual(it.trueMs);
  }
  expect([it.set(0), it.time.passedMs(), it.time.commitAheadMs]).toEqual([0, it.trueMs, 3 * DAY]);
  it.set(3 * DAY);
  expect(it.time.passedMs()).toBeLessThanOrEqual(it.trueMs);
});

test('a clock that was behind commit time at the start may be corrected at once', () => {
  const it = machine();
  expect([it.restart(-DAY, HOUR), it.time.latestMs(), it.set(0)]).toEqual([-DAY, START, 0]);
});

test('a node that follows commit time returns to the true time, also while it commits all the time', () => {
  const it = machine();
  it.time.committed(START + HOUR);
  it.time.confirm();
  it.restart(0);
  for (let second = 0; second < 7200; second++) {
    it.wait(1000);
    expect(it.time.systemMs()).toBeGreaterThanOrEqual(it.time.commitMs);
    it.commit();
  }
  expect([it.wait(5000), it.time.followsCommits]).toEqual([0, false]);
});

test('the stored state of format 1 opens', () => {
  const it = machine();
  it.wrongMs = DAY;
  const stored =
    '{"format":1,"ranMs":1800000000000,"leap":{"byMs":86400000,"sinceMs":1800086400000},"followsCommits":false}';
  const store = { getMeta: () => Buffer.from(stored), commit: () => undefined };
  expect(openTimekeeper(it.clock, store).systemMs()).toBe(START);
});

test('a second start with the same wrong clock deletes nothing while commit time is ahead', () => {
  const it = machine();
  it.restart(3 * DAY);
  it.commit();
  it.set(0);
  it.restart(3 * DAY);
  expect(it.time.passedMs()).toBeLessThanOrEqual(it.trueMs);
});

test('a leap that the peers share deletes nothing at first, and its correction counts at once', () => {
  const it = machine();
  it.wait(DAY);
  it.set(3 * DAY);
  it.time.confirmLeap();
  it.commit();
  expect([it.errorMs(), it.time.passedMs(), it.set(0)]).toEqual([3 * DAY, it.trueMs, 0]);
});

test('a new home follows a leap back only as far as commit time', () => {
  const it = machine();
  it.wrongMs = DAY;
  it.time = new Timekeeper(it.clock, 0, {}, START - 9 * DAY);
  it.time.committed(START);
  expect([it.set(0), it.set(-2 * DAY)]).toEqual([0, 0]);
});

test.each([
  [-3 * DAY, 'set'],
  [-3 * DAY, 'restart'],
  [3 * DAY, 'set'],
  [3 * DAY, 'restart'],
])('a start with a clock that is wrong by %i ms, and its correction by "%s", show no stop', (ms, correct) => {
  const it = machine();
  it.restart(ms);
  it.restart(ms);
  it.wait(5 * MINUTE);
  expect([it[correct](0), it.time.doubtedStop, it.time.earliestMs()]).toEqual([0, undefined, it.trueMs]);
});

test('the correction of a leap back that had counted shows no stop', () => {
  const it = machine();
  it.set(-3 * DAY);
  expect([it.wait(2 * HOUR), it.set(0), it.time.doubtedStop]).toEqual([-3 * DAY, 0, undefined]);
});

test.each(['set', 'restart'])('a clock that is still ahead after its correction by "%s" deletes nothing', (correct) => {
  const it = machine();
  it.restart(3 * DAY);
  it.commit();
  expect(it[correct](2 * DAY)).toBe(2 * DAY);
  expect(it.time.passedMs()).toBeLessThanOrEqual(it.trueMs);
});

test.each(['commit', 'confirm'])('a wrong time that had counted is doubted again after a %s', (event) => {
  const it = machine();
  it.restart(3 * DAY);
  it.wait(20 * MINUTE);
  it.restart(0);
  if (event === 'commit') it.commit();
  else it.time.confirm();
  it.restart(3 * DAY);
  expect(it.time.earliestMs()).toBeLessThanOrEqual(it.trueMs);
});

test('a new home without commits keeps the confirmation of the old one, until that time has passed', () => {
  const it = machine();
  it.restart(DAY);
  it.commit();
  it.wait(20 * MINUTE);
  const before = it.time.kept;
  it.set(0);
  it.time.confirm();
  const { kept } = it.time;
  expect(rankOfKept(kept)).toBeGreaterThan(rankOfKept(before));
  it.time = new Timekeeper(it.clock, 0, kept);
  it.wait(1000);
  it.restart(0);
  it.time.committed(START + DAY);
  expect([it.time.followsCommits, it.time.systemMs() >= START + DAY]).toEqual([true, true]);
  it.wait(2 * DAY);
  expect(new Timekeeper(it.clock, 0, kept).followsCommits).toBe(false);
});
