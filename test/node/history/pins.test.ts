import { expect, test } from 'vitest';
import { regularSnapshots } from '../../../src/node/history/snapshots.ts';
import { Pins } from '../../../src/node/history/transfer/pins.ts';
import { ManualClock } from '../manual-clock.ts';

test('a node keeps its two newest snapshots, and the newest multiple of 5 000', () => {
  expect(regularSnapshots([10_600, 10_300, 10_200, 10_000, 5_000])).toEqual([10_600, 10_300, 10_000]);
  expect(regularSnapshots([15_000, 10_000, 5_000])).toEqual([15_000, 10_000]);
});

test('a pin ends 30 seconds after the last request of its peer, and after an hour in any case', () => {
  const clock = new ManualClock();
  let releases = 0;
  const pins = new Pins(clock, () => releases++);
  pins.set(1, [10]);
  pins.set(1, [20]);
  pins.set(2, [30]);
  const pinned = () => [10, 20, 30].filter((index) => pins.has(index));
  expect(pinned()).toEqual([20, 30]);
  for (let seconds = 20; seconds < 3600; seconds += 20) {
    clock.advance(20_000);
    pins.renew(1);
  }
  expect([pinned(), releases]).toEqual([[20], 1]);
  clock.advance(20_000);
  expect([pinned(), releases, clock.pending]).toEqual([[], 2, 0]);
});
