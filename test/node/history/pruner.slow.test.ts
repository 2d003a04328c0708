import { hash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Pruner } from '../../../src/node/history/pruner.ts';
import { encodeCommit } from '../../../src/protocol/blocks/commit.ts';
import { recoveryLeader } from '../../../src/protocol/proofs/recovery.ts';
import { openStore, type Store } from '../../../src/store/store.ts';
import { makeCommit, makeCommittee } from '../../support/chain.ts';
import { ManualClock } from '../manual-clock.ts';
import { temporaryDirectory } from '../temporary.ts';

const committee = makeCommittee(loadKernels());
const COMMITS = 1000;
const KB = 1024;

/** A commit each second, of one block of 4 KB. */
async function filled(): Promise<Store> {
  const store = await openStore(temporaryDirectory(), { segmentBytes: 64 * KB });
  onTestFinished(() => store.close());
  for (let index = 1; index <= COMMITS; index++) {
    store.addBlock({
      round: index,
      author: 0,
      digest: hash('sha256', `${index}`, 'buffer'),
      bytes: Buffer.alloc(4000),
    });
    const timestampMs = committee.genesisTimeMs + 1000 * index;
    const commit = encodeCommit({ ...makeCommit(committee, index), timestampMs });
    store.addCommit({ index, leaderRound: index, commit, refs: Buffer.of(), leaves: Buffer.of() });
  }
  await flushed(store);
  return store;
}

/** Waits until the index has everything. */
async function flushed(store: Store): Promise<void> {
  while (store.stats().overlayOperations > 0) await delay(10);
}

/** Prunes as a node with these snapshots does, until nothing is left to do. */
function prunerOf(store: Store, retainBytes: number, snapshots: readonly number[]): () => Promise<void> {
  const clock = new ManualClock();
  const onFailed = (error: unknown): never => {
    throw error;
  };
  const rest = { clock, onFailed, log: () => undefined, certifiedIndex: () => COMMITS };
  const archive = { neededFrom: Number.POSITIVE_INFINITY, release: async () => undefined };
  const pruner = new Pruner({ ...rest, archive, store, retain: 'all', retainBytes, snapshots: () => snapshots });
  return async () => {
    pruner.wake();
    await delay(0);
    clock.advance(60_000);
  };
}

test('the oldest history is removed until the rest fits into the given space, and no more', async () => {
  const store = await filled();
  const before = store.stats().usedBytes;
  expect(before).toBeGreaterThan(4000 * KB);
  const prune = prunerOf(store, before / 2, [COMMITS - 10, COMMITS - 20]);
  await prune();
  const { firstCommitIndex } = store;
  expect(firstCommitIndex).toBeGreaterThan(400);
  expect(firstCommitIndex).toBeLessThan(600);
  // The removed blocks still take space, which must not be taken for too much history.
  await prune();
  expect(store.firstCommitIndex).toBe(firstCommitIndex);
  await flushed(store);
  expect(store.stats().usedBytes).toBeLessThan(0.65 * before);
  await store.sync();
});

test('the history that a restart needs stays, however little space is given', async () => {
  const store = await filled();
  await prunerOf(store, 1, [COMMITS - 100, COMMITS - 200])();
  expect(store.firstCommitIndex).toBe(COMMITS - 200);
  expect(store.block(hash('sha256', `${COMMITS - 200}`, 'buffer'))).toHaveLength(4000);
});

test('after a recovery, the history stays until the network has committed again', async () => {
  const store = await filled();
  const add = (commit) => {
    const { index } = commit;
    store.addCommit({
      index,
      leaderRound: index,
      commit: encodeCommit(commit),
      refs: Buffer.of(),
      leaves: Buffer.of(),
    });
  };
  const prune = prunerOf(store, 1, [COMMITS, COMMITS - 200]);
  add({ ...makeCommit(committee, COMMITS + 1), leader: recoveryLeader(COMMITS) });
  await prune();
  expect(store.firstCommitIndex).toBe(1);
  add(makeCommit(committee, COMMITS + 2));
  await prune();
  expect(store.firstCommitIndex).toBe(COMMITS - 200);
});

test('history that fits is kept', async () => {
  const store = await filled();
  await prunerOf(store, 2 * store.stats().usedBytes, [COMMITS - 10, COMMITS - 20])();
  expect(store.firstCommitIndex).toBe(1);
});
