import { expect, test } from 'vitest';
import { Snapshots } from '../../../src/node/history/snapshots.ts';

function writer() {
  const [indexes, open] = [[], new Set()];
  const disk = Promise.withResolvers();
  const snapshots = new Snapshots({
    files: { indexes, write: async (index) => void indexes.unshift(index) },
    store: { sync: () => disk.promise },
    archive: { sync: async () => undefined },
    application: {
      snapshot: () => {
        const state = { pieces: [], close: () => open.delete(state) };
        open.add(state);
        return state;
      },
    },
    log: ({ message }) => expect.fail(message),
    onWritten: () => undefined,
  });
  for (const index of [100, 200, 262, 200]) snapshots.take({ commit: { index } });
  return { snapshots, indexes, open, disk };
}

test('the newest snapshot is written although the disk was busy with an earlier one', async () => {
  const { snapshots, indexes, open, disk } = writer();
  expect(open.size).toBe(2);
  disk.resolve();
  await snapshots.idle();
  expect([indexes, open.size]).toEqual([[262, 100], 0]);
});

test('a stop drops the snapshot that waits', async () => {
  const { snapshots, indexes, open, disk } = writer();
  const stopped = snapshots.stop();
  disk.resolve();
  await stopped;
  expect([indexes.includes(262), open.size]).toEqual([false, 0]);
});
