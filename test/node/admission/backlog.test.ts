import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Backlog, BURST_WAIT_MS } from '../../../src/node/admission/backlog.ts';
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
