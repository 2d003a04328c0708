import { expect, test } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { PageCache } from '../../src/agent/windows/page-cache.ts';

/** Its writes end when the test says so. */
function slowDisk() {
  const stored = new Map();
  const waiting = [];
  const nameOf = (key) => Buffer.from(key).toString('latin1');
  return {
    stored,
    get: (key) => stored.get(nameOf(key)),
    writeThrough: (writes) => new Promise((resolve, reject) => waiting.push({ writes, resolve, reject })),
    async end(fails) {
      const { writes = [], resolve, reject } = waiting.shift() ?? {};
      if (fails) reject?.(new Error('full'));
      for (const { key, value } of fails ? [] : writes)
        value ? stored.set(nameOf(key), value) : stored.delete(nameOf(key));
      resolve?.();
      await new Promise(setImmediate);
    },
  };
}

test.each([1, 2, 3, 4])('no change is lost while flushes are slow, overlap or fail (seed %i)', async (seed) => {
  const random = generator(seed);
  const below = (count) => Math.floor(random() * count);
  const disk = slowDisk();
  const cache = new PageCache(disk, { generation: 200, changedGroups: 50, changedPages: 50, changedNumbers: 1e6 });
  const truth = new Map();
  for (let step = 0; step < 4000; step++) {
    // The first group has more spans than the cache keeps of one group.
    const [group, span] =
      random() < 0.4 ? ['000000000000', below(400)] : [String(1 + below(20)).padStart(12), below(2)];
    const name = `${group}1.${span}`;
    const expected = truth.get(name)?.page ?? [];
    const action = random();
    if (action < 0.5) expect(cache.read(group, 1, span)).toEqual(expected);
    else if (action < 0.9) {
      cache.change(group, 1, span, 1).push(step);
      truth.set(name, { group, span, page: [...expected, step] });
    } else if (action < 0.94) cache.flush().catch(() => undefined);
    else await disk.end(random() < 0.3);
  }
  const last = cache.flush();
  while (cache.isChanged) await disk.end(false);
  await last;
  const reopened = new PageCache(disk);
  for (const { group, span, page } of truth.values()) expect(reopened.read(group, 1, span)).toEqual(page);
});

test('a page that changes after its deletion begins anew, and one that has changed is not deleted', async () => {
  const disk = slowDisk();
  const cache = new PageCache(disk);
  const groups = ['deleted.....', 'new.........', 'changed.....'];
  const flush = () => Promise.all([cache.flush(), disk.end(false)]);
  for (const group of groups) cache.change(group, 1, 0, 1).push(1);
  await flush();
  cache.change(groups[2], 1, 0, 1).push(2);
  for (const name of disk.stored.keys()) cache.delete(Buffer.from(name, 'latin1'));
  cache.change(groups[1], 1, 0, 1).push(2);
  await flush();
  expect(groups.map((group) => new PageCache(disk).read(group, 1, 0))).toEqual([[], [2], [1, 2]]);
  expect(disk.stored.size).toBe(2);
});

test.each([1, 2, 3])('a gap between stored keys never hides a page or a mark (seed %i)', async (seed) => {
  const random = generator(seed);
  const below = (count) => Math.floor(random() * count);
  const disk = slowDisk();
  const cache = new PageCache(disk, { generation: 100, changedGroups: 50, changedPages: 50, changedNumbers: 1e6 });
  // Prefixes are neighbours, or the same. Those of zeros are the first of all.
  const anyGroup = () => String.fromCharCode(0, 0, below(12), below(256)).padEnd(12);
  const [pages, marks] = [new Map(), new Map()];
  for (let step = 0; step < 3000; step++) {
    const [group, action] = [
      pages.size > 0 && random() < 0.5 ? [...pages.keys()][below(pages.size)] : anyGroup(),
      random(),
    ];
    expect([cache.read(group, 1, 0), cache.readMark(`${group}m`)]).toEqual([
      pages.get(group) ?? [],
      marks.get(group) ?? [],
    ]);
    if (action < 0.02) {
      cache.change(group, 1, 0, 1).push(step);
      pages.set(group, [...(pages.get(group) ?? []), step]);
    } else if (action < 0.03) {
      cache.writeMark(`${group}m`, [step], 1);
      marks.set(group, [step]);
    } else if (action < 0.06) cache.flush().catch(() => undefined);
    else if (action < 0.1) await disk.end(random() < 0.3);
    else if (action < 0.3) {
      const keys = ['w', ...[...disk.stored.keys()].sort()].map((name) => Buffer.from(name, 'latin1'));
      const at = below(keys.length);
      cache.noteGap(keys[at], keys[at + 1]);
    }
  }
});
