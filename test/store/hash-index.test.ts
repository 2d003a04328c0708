import { expect, test } from 'vitest';
import { SimArchiveDisk } from '../../src/sim/edges/archive-disk.ts';
import { HashIndex, prefixOf } from '../../src/store/hash-index.ts';
import { seeded } from '../support/random.ts';

function recordOf(prefix: number, value: number): Uint8Array {
  const record = Buffer.alloc(8);
  record.writeUInt32BE(prefix, 0);
  record.writeUInt32BE(value, 4);
  return new Uint8Array(record);
}

const valuesOf = (records: Uint8Array[]) => records.map((record) => prefixOf(record, 4)).sort((a, b) => a - b);

/** An index whose record `i` has `prefixes[i]`, written in runs of `perRun` records. */
function indexOf(prefixes: readonly number[], perRun: number, disk = new SimArchiveDisk(), hasFilters = false) {
  const index = new HashIndex(disk, 'test', 8, [], hasFilters);
  for (const [i, prefix] of prefixes.entries()) {
    index.add(recordOf(prefix, i));
    if (index.waiting < perRun) continue;
    index.flush();
    while (index.mergeStep(() => true));
  }
  return index;
}

const random = seeded(1);
const even = () => prefixOf(random.bytes(4));

test.each([
  ['evenly spread', even],
  ['crowded at the start', () => random.below(1000)],
  ['crowded at the end', () => 2 ** 32 - 1 - random.below(1000)],
  ['mostly equal', () => (random.below(10) === 0 ? even() : 2 ** 31)],
])('an index finds every record whose hashes are %s', (_, draw) => {
  const prefixes = Array.from({ length: 5000 }, draw);
  const index = indexOf(prefixes, 300, undefined, true);
  expect(prefixes.filter((prefix) => !index.mayHave(prefix))).toEqual([]);
  for (const wanted of [0, 2 ** 32 - 1, ...prefixes.slice(0, 40), ...Array.from({ length: 40 }, draw)]) {
    for (const to of [wanted, Math.min(2 ** 32 - 1, wanted + 2 ** 24)]) {
      const expected = [...prefixes.keys()].filter((i) => prefixes[i]! >= wanted && prefixes[i]! <= to);
      expect(valuesOf(index.find(wanted, to))).toEqual(expected);
    }
  }
});

test('a search without a result reads few blocks, however many records there are', () => {
  const disk = new SimArchiveDisk();
  const index = indexOf(Array.from({ length: 100_000 }, even), 500, disk);
  const read = disk.read.bind(disk);
  let reads = 0;
  disk.read = (...args) => ++reads > 0 && read(...args);
  for (let i = 0; i < 100; i++) index.find(even());
  expect(index.runs.length).toBeLessThanOrEqual(Math.log2(100_000 / 500) + 1);
  expect(reads / 100).toBeLessThan(3 * index.runs.length);
});

test('with filters, most searches without a result read nothing, and a run from before a restart is still searched', () => {
  const disk = new SimArchiveDisk();
  const prefixes = [0, 2 ** 32 - 1, ...Array.from({ length: 9998 }, even)];
  const index = indexOf(prefixes, 500, disk, true);
  const read = disk.read.bind(disk);
  let reads = 0;
  disk.read = (...args) => ++reads > 0 && read(...args);
  for (let i = 0; i < 1000; i++) index.find(even());
  expect(reads / 1000).toBeLessThan(0.02 * index.runs.length);
  expect(prefixes.every((prefix) => index.mayHave(prefix))).toBe(true);
  const restarted = new HashIndex(disk, 'test', 8, structuredClone(index.runs), true);
  for (const each of [index, restarted]) {
    expect(prefixes.slice(0, 3).map((prefix) => each.mayHave(prefix) && valuesOf(each.find(prefix)))).toEqual([
      [0],
      [1],
      [2],
    ]);
  }
});

test('a repeated search finds the records that were added or dropped since the last one', () => {
  const index = indexOf([7], 1);
  const steps = [() => index.add(recordOf(7, 1)), () => index.flush(), () => index.mergeStep(() => false)];
  const found = [() => undefined, ...steps].map((step) => {
    step();
    return valuesOf(index.find(7));
  });
  expect(found).toEqual([[0], [0, 1], [0, 1], []]);
});

test('a merge leaves out the records that are not needed any more', () => {
  const index = new HashIndex(new SimArchiveDisk(), 'test', 8, []);
  for (let i = 0; i < 400; i++) {
    index.add(recordOf(7, i));
    if (i % 200 === 199) index.flush();
  }
  while (index.mergeStep((bytes, at) => prefixOf(bytes, at + 4) >= 398));
  expect(valuesOf(index.find(7))).toEqual([398, 399]);
  expect(index.takeReplaced()).toEqual(['test-1.index', 'test-2.index']);
});

test('a damaged or missing run is an error, never a search without a result', () => {
  const disk = new SimArchiveDisk();
  const index = indexOf([5, 6, 7], 3, disk);
  const damaged = expect.objectContaining({ code: 'ARCHIVE_DAMAGED' });
  disk.write(index.files[0]!, 3, Uint8Array.of(9));
  expect(() => index.find(5)).toThrow(damaged);
  disk.remove(index.files[0]!);
  expect(() => index.find(5)).toThrow(damaged);
});
