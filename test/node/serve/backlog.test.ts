import { expect, test } from 'vitest';
import { Backlog, BURST_WAIT_MS } from '../../../src/node/serve/backlog.ts';
import { ManualClock } from '../manual-clock.ts';

const LIFETIME_MS = 24_000;

/** A backlog after `decided` decisions in one second. */
function setUp(decided: number) {
  const clock = new ManualClock();
  const backlog = new Backlog(clock);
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
  [0, 16],
  [10, 80],
  [500, 1024],
  [4000, 6000],
])('at %i decisions a second, %i records are taken, also after a pause', (perSecond, taken) => {
  const { clock, fill } = setUp(perSecond);
  clock.advance(60_000);
  expect(fill(1)).toBe(taken);
});

test('a client that has filled the backlog leaves the next one its share', () => {
  const { fill } = setUp(10);
  expect([fill(1), fill(2), fill(1)]).toEqual([80, 39, 0]);
});

test('a burst waits for the next decision; after a refusal nothing waits until the overload is over', async () => {
  const { clock, backlog, fill } = setUp(10);
  fill(1);
  const wait = (count: number) => backlog.waitForRoom(count, clock.now() + BURST_WAIT_MS);
  const first = wait(100);
  backlog.remove(1, 1, true);
  await expect(first).resolves.toBeUndefined();
  const second = wait(100);
  expect([wait(2000), wait(1)]).toEqual([null, null]);
  await expect(second).resolves.toBeUndefined();
  clock.advance(2000);
  expect(wait(1)).not.toBeNull();
});
