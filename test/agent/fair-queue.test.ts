import { expect, test } from 'vitest';
import { FairQueue } from '../../src/common/fair-queue.ts';

/** The owners in the order in which they are served, each item at the cost that `costs` gives for its owner. */
function served(queue: FairQueue<number>, costs: readonly number[], turns: number): number[] {
  return Array.from({ length: turns }, () => {
    const owner = queue.shift()!;
    queue.charge(owner, costs[owner]!);
    return owner;
  });
}

function filled(counts: readonly number[]): FairQueue<number> {
  const queue = new FairQueue<number>();
  for (const [owner, count] of counts.entries()) for (let i = 0; i < count; i++) queue.push(owner, owner);
  return queue;
}

test('an owner with much work takes turns with the others', () => {
  expect(served(filled([1000, 2, 1]), [1, 1, 1], 6)).toEqual([0, 1, 2, 0, 1, 0]);
});

test('an owner whose work is slow has fewer turns', () => {
  expect(served(filled([10, 10]), [3, 1], 8)).toEqual([0, 1, 1, 1, 0, 1, 1, 1]);
});

test('an owner that comes after a pause has one turn at once and no credit for the pause', () => {
  const queue = filled([1000]);
  served(queue, [1], 500);
  for (let i = 0; i < 3; i++) queue.push(1, 1);
  expect(served(queue, [1, 1], 4).filter((owner) => owner === 1)).toHaveLength(2);
});

test('when nobody waits, what owners were served is forgotten', () => {
  const queue = filled([1, 0]);
  served(queue, [100, 1], 1);
  queue.push(0, 0);
  queue.push(1, 1);
  expect(served(queue, [1, 1], 2)).toEqual([0, 1]);
});

test('work that is not wanted any more is taken out, and the rest stays in order', () => {
  const queue = new FairQueue<string>();
  for (const item of ['a', 'b', 'c']) queue.push(0, item);
  queue.remove(0, 'b');
  queue.remove(0, 'absent');
  expect([queue.size, queue.sizeOf(0)]).toEqual([2, 2]);
  expect([queue.shift(), queue.shift(), queue.shift()]).toEqual(['a', 'c', undefined]);
});
