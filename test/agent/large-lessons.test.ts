import { expect, test } from 'vitest';
import { ForestBuilder } from '../../src/agent/forest/builder.ts';
import { Jury } from '../../src/agent/vote/jury.ts';

test('a jury that is behind drops its oldest large lessons, and no small one', async () => {
  const scored = [];
  const score = async (items) => {
    scored.push(...items.map(({ data }) => data.i));
    return new Float64Array(items.length);
  };
  const { signal } = new AbortController();
  const jury = new Jury(() => ({ limitMs: 60_000, untilMs: performance.now() + 60_000, owner: 0, signal }));
  jury.add({ name: 'any', kind: 'block', sha256: '', score });
  for (let i = 0; i < 100; i++)
    jury.learn({ item: { kind: 'block', data: { i } }, reject: false, bytes: i < 10 ? 8192 : 1_000_000 });
  await expect.poll(() => scored.at(-1)).toBe(99);
  expect(scored).toEqual([...Array(100).keys()].filter((i) => i < 10 || i >= 84));
});

test('forests keep fewer reported records if these have much text', () => {
  const builder = new ForestBuilder('block');
  const values = { amount: 1, note: 'x'.repeat(30_000) };
  builder.add(Array.from({ length: 13_000 }, (_, i) => ({ id: String(i), values, reject: false })));
  expect(builder.build({ windows: [], ignore: ['note'], leastGood: Infinity, peers: [] }).good).toBe(12_500);
});
