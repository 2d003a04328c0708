import { expect, test, vi } from 'vitest';
import { compareCursors, Segment } from '../../../src/node/archive/segment.ts';
import { SegmentWriter } from '../../../src/node/archive/segment-writer.ts';
import { ENTRY_AT, entryBytes } from '../../../src/protocol/proofs/archive-entry.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';
import { seeded } from '../../support/random.ts';
import { kernels } from './archives.ts';

const [FIRST, LAST] = [1001, 1300];
const random = seeded(1);

/** A segment in which each commit has `decisionsIn(commit)` rows, and the cursors of these. */
function segmentOf(decisionsIn: (commit: number) => number) {
  const disk = new SimArchiveDisk();
  const writer = new SegmentWriter(kernels, disk, 'rows', 'bodies', 1);
  const cursors = [];
  for (let commit = FIRST; commit <= LAST; commit++) {
    for (let position = 0, count = decisionsIn(commit); position < count; position++) {
      const entry = Buffer.alloc(entryBytes(1));
      entry.writeUInt32LE(commit, ENTRY_AT.commit);
      entry.writeUInt32LE(position, ENTRY_AT.position);
      writer.add(entry, { round: 0, kind: '', client: '', models: [''], logits: [0] }, undefined);
      cursors.push({ commit, position });
    }
  }
  const head = { first: FIRST, last: LAST, epoch: 0, lastTimeMs: 0, isTallied: true };
  const segment = new Segment(disk, 'rows', head, writer.finish(new Uint8Array(32)), () => undefined);
  return { segment, cursors, read: vi.spyOn(disk, 'read') };
}

test.each([
  ['evenly spread', () => random.below(6)],
  ['in bursts', () => (random.below(40) === 0 ? random.below(300) : 0)],
  ['all in the first commit', (commit) => (commit === FIRST ? 500 : 0)],
  ['mostly in the last commit', (commit) => (commit === LAST ? 500 : random.below(2))],
  ['absent', () => 0],
])('a segment counts the rows before any cursor in few reads if its decisions are %s', (_, decisionsIn) => {
  const { segment, cursors, read } = segmentOf(decisionsIn);
  for (let commit = FIRST - 2; commit <= LAST + 2; commit++) {
    for (const position of [0, 2, 250, 2 ** 24 - 1]) {
      read.mockClear();
      const before = cursors.filter((each) => compareCursors(each, { commit, position }) < 0);
      expect(segment.countBefore({ commit, position })).toBe(before.length);
      expect(read.mock.calls.length).toBeLessThan(8 + Math.log2(cursors.length + 1));
    }
  }
});

test('a search among evenly spread decisions reads half as many rows as a binary search', () => {
  const { segment, cursors, read } = segmentOf(() => random.below(10));
  expect(cursors.map((cursor) => segment.countBefore(cursor))).toEqual([...cursors.keys()]);
  expect(read.mock.calls.length / cursors.length).toBeLessThan(Math.log2(cursors.length) / 2);
});
