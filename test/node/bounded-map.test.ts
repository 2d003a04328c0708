import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { BoundedMap } from '../../src/common/bounded-map.ts';

test('a full map drops its oldest entry, also after entries were deleted and added again', () => {
  const map = new BoundedMap<string, number>(3);
  for (const key of ['a', 'b', 'c', 'd']) map.set(key, 1);
  map.delete('b');
  map.set('b', 2);
  map.set('c', 2);
  map.set('e', 1);
  expect(['a', 'b', 'c', 'd', 'e'].filter((key) => map.has(key))).toEqual(['b', 'd', 'e']);
  for (let i = 0; i < 1000; i++) map.set(String(i), i);
  expect(['997', '998', '999'].every((key) => map.has(key))).toBe(true);
  expect(map.size).toBe(3);
});

test('a map that is never full keeps no memory of its deleted entries', () => {
  setFlagsFromString('--expose-gc');
  const usedMb = () => {
    runInNewContext('gc')();
    return process.memoryUsage().heapUsed / 1e6;
  };
  const map = new BoundedMap(100);
  for (let i = 0; i <= 100; i++) map.set(-i, 1);
  for (let i = 0; i <= 100; i++) map.delete(-i);
  const before = usedMb();
  for (let i = 0; i < 500_000; i++) {
    map.set(i, 1);
    map.delete(i - 10);
  }
  expect(usedMb() - before).toBeLessThan(5);
  expect(map.size).toBe(10);
});
