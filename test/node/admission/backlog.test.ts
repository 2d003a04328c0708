import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Backlog, BURST_WAIT_MS, PATIENT_WAIT_MS } from '../../../src/node/admission/backlog.ts';
import { ManualClock } from '../manual-clock.ts';

const LIFETIME_MS = 25_000;

/** A backlog after `decided` decisions in one second. */
function setUp(decided: number, state = {}) {
  const clock = new ManualClock();
  const backlog = new Backlog(clock, () => ({ validators: 4, recordMs: 500, emitted: 0, window: 1, ...state }));
  for (let i = 0; i < decided; i++) backlog.add(1);
  clock.advance(1000);
  if (decided > 0) backlog.remove(1, decided, true);
  const fill = (session: number): number => {
    const [before, perMs] = [backlog.size, backlog.pace()];
    while (backlog.room(session, LIFETIME_MS, perMs) > 0) backlog.add(session);
    return backlog.size - before;
  };
  return { clock, backlog, fill };
}

test.each([
  [0, 10],
  [10, 50],
  [500, 1024],
  [4000, 6000],
])('at %i decisions a second, %i records are taken, also after a pause', (perSecond, taken) => {
  const { clock, fill } = setUp(perSecond);
  clock.advance(60_000);
  expect(fill(1)).toBe(taken);
});

test.each([
  ['a short limit for the models allows more first records', 0, { recordMs: 50 }, 16],
  ['a long one allows few', 0, { recordMs: 5000 }, 4],
  ['one of nine validators takes what its share of the models can judge', 10, { validators: 9 }, 25],
  ['records that are in blocks already do not count towards that share', 10, { validators: 9, emitted: 15 }, 40],
  ['a window that is larger than the pace allows is filled', 10, { window: 300, emitted: 20 }, 320],
  ['a large window adds no more than one full call', 10, { window: 8000 }, 1024],
])('%s', (_, perSecond, state, taken) => {
  expect(setUp(perSecond, state).fill(1)).toBe(taken);
});

test('a client that has filled the backlog leaves the next one its share', () => {
  const { fill } = setUp(10);
  expect([fill(1), fill(2), fill(1)]).toEqual([50, 24, 0]);
});

test.each([
  ['goes on waiting while less than a full call is owed', 10, 3],
  ['ends too when the backlog is full', 4000, 2],
])('after a refusal, no new burst waits, and an earlier one %s', async (_, perSecond, tries) => {
  const { clock, backlog, fill } = setUp(perSecond);
  fill(1);
  const [first, refused, later] = [vi.fn(() => 100), vi.fn(() => 0), vi.fn(() => 0)];
  const decide = () => {
    backlog.remove(1, 1, true);
    return setImmediate();
  };
  const waiting = backlog.waitForRoom(100, first);
  await decide();
  await backlog.waitForRoom(2000, refused);
  await backlog.waitForRoom(1, refused);
  await decide();
  clock.advance(BURST_WAIT_MS);
  await waiting;
  clock.advance(2000);
  await Promise.all([backlog.waitForRoom(1, later), decide()]);
  expect([first, refused, later].map(({ mock }) => mock.calls.length)).toEqual([tries, 0, 1]);
});

/** Calls of 40 records arrive each 100 ms, for `seconds`. `perSecondAt` gives the decisions a second at each time. */
async function play({ seconds, perSecondAt, isPatient }) {
  const clock = new ManualClock();
  const backlog = new Backlog(clock, () => ({ validators: 4, recordMs: 500, emitted: 0, window: 16 }));
  const [beganMs, expiries] = [clock.now(), []];
  const counts = { refused: 0, expired: 0, decided: 0, longestWaitMs: 0 };
  const send = async () => {
    const sentMs = clock.now();
    let left = 40;
    const enter = () => {
      const perMs = backlog.pace();
      for (; left > 0 && backlog.room(1, sentMs + LIFETIME_MS - clock.now(), perMs) > 0; left--) {
        backlog.add(1);
        expiries.push(sentMs + LIFETIME_MS);
      }
      return left;
    };
    if (enter() > 0) await backlog.waitForRoom(left, enter, isPatient ? LIFETIME_MS : 0);
    counts.refused += left;
    counts.longestWaitMs = Math.max(counts.longestWaitMs, clock.now() - sentMs);
  };
  for (let step = 0, credit = 0; step < 10 * (seconds + 30); step++) {
    if (step < 10 * seconds) void send();
    clock.advance(100);
    credit += perSecondAt((clock.now() - beganMs) / 1000) / 10;
    const over = expiries.splice(0, Math.floor(credit));
    credit %= 1;
    for (const expiryMs of over) counts[expiryMs < clock.now() ? 'expired' : 'decided']++;
    if (over.length > 0) backlog.remove(1, over.length, true);
    await setImmediate();
  }
  return counts;
}

test('after a start, a patient burst waits until the code has become quick', async () => {
  const load = { seconds: 20, perSecondAt: (second) => 110 + 12 * second };
  expect((await play({ ...load, isPatient: false })).refused).toBeGreaterThan(800);
  expect(await play({ ...load, isPatient: true })).toMatchObject({ refused: 0, expired: 0, decided: 8000 });
});

test.each([0.3, 4, 99, 110, 200, 350])(
  'under lasting overload at %d decisions a second, patience lets no further record expire',
  async (perSecond) => {
    const load = { seconds: 90, perSecondAt: () => perSecond };
    const [usual, patient] = [await play({ ...load, isPatient: false }), await play({ ...load, isPatient: true })];
    expect(patient.refused).toBeGreaterThan(0);
    expect(patient.expired).toBeLessThanOrEqual(usual.expired);
    expect(patient.longestWaitMs).toBeLessThanOrEqual(perSecond < 100 ? BURST_WAIT_MS : PATIENT_WAIT_MS);
  },
);
