import { expect, test } from 'vitest';
import { openStore } from '../../src/store/store.ts';
import { temporaryDirectory } from './temporary.ts';

const bytes = (fill: number, length = 32) => new Uint8Array(length).fill(fill);
const commit = (index: number, decisions = 1) => {
  return { index, leaderRound: index, commit: bytes(index), refs: bytes(0, 0), leaves: bytes(index, 40 * decisions) };
};

test('an installed commit hides the history before it, also after a restart, and nothing else is lost', async () => {
  const directory = temporaryDirectory();
  let store = await openStore(directory);
  for (const round of [1, 95]) store.addBlock({ round, author: 0, digest: bytes(round), bytes: bytes(round, 99) });
  for (const index of [1, 2]) store.addCommit(commit(index));
  store.setMeta('label', bytes(7));
  store.addProposals(bytes(8));
  // The largest commit that there can be.
  store.installCommit(commit(100, 1 << 17), bytes(9), { epoch: 0, round: 90 });
  expect(() => store.installCommit(commit(100), bytes(9), { epoch: 0, round: 90 })).toThrow(
    expect.objectContaining({ code: 'STORE_COMMIT_CONFLICT' }),
  );
  store.addCommit(commit(101));
  await store.close();
  store = await openStore(directory);
  expect([store.firstCommitIndex, ...store.commits(1).map(({ index }) => index)]).toEqual([100, 100, 101]);
  expect([store.decision(bytes(2)), store.decision(bytes(101))?.commitIndex]).toEqual([undefined, 101]);
  expect([store.certificate(100).index, store.commit(100).leaves.length]).toEqual([100, 40 << 17]);
  while (store.prune(store.installedStart, 2));
  expect([1, 95].map((round) => store.block(bytes(round))?.length)).toEqual([undefined, 99]);
  expect([store.getMeta('label')[0], store.acknowledgedProposals().length]).toEqual([7, 1]);
  await store.close();
});
