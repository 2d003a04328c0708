import { expect, it } from 'vitest';
import { Window } from '../../src/bulk/propose/window.ts';

/** The sizes of calls that follow each other. */
async function sizes(window, calls, wasOverloaded) {
  const counts = [];
  for (let i = 0; i < calls; i++) {
    const { count, release } = await window.take(1000, 0);
    counts.push(count);
    release(wasOverloaded ? 0 : count, wasOverloaded);
  }
  return counts;
}

it('calls grow to 100 records while all goes well, shrink to one under overload, and grow again', async () => {
  const window = new Window();
  const growing = await sizes(window, 20, false);
  expect([growing[0], growing.at(-1)]).toEqual([2, 100]);
  expect((await sizes(window, 12, true)).at(-1)).toBe(1);
  expect((await sizes(window, 300, false)).at(-1)).toBe(100);
});

it('at most 400 records wait, and calls that fail together halve this only once', async () => {
  const window = new Window();
  await sizes(window, 20, false);
  const given = [];
  for (let i = 0; i < 10; i++) void window.take(100, i).then((places) => given.push(places));
  await Promise.resolve();
  expect(given).toHaveLength(4);
  for (const { release } of given.splice(0)) release(0, true);
  await Promise.resolve();
  expect(given.map(({ count }) => count)).toEqual([100, 100]);
});
