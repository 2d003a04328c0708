import { expect, it } from 'vitest';
import { GcWindow } from '../../src/consensus/prism/gc-window.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { storedGcRound } from '../../src/node/stored-gc-round.ts';
import { encodeCommit } from '../../src/protocol/blocks/commit.ts';
import { makeCommit, makeCommittee } from '../support/chain.ts';
import { temporaryStore } from './temporary.ts';

const committee = makeCommittee(loadKernels());

it('finds gcRound from the stored commits, as the consensus had it', async () => {
  const store = await temporaryStore();
  const window = new GcWindow();
  const expected: number[] = [];
  let timestampMs = committee.genesisTimeMs;
  for (let index = 1; index <= 2000; index++) {
    // Two leaders per round. Commit time passes fast, then slowly, then it stands still.
    const leaderRound = Math.ceil(index / 2);
    if (index <= 700) timestampMs += index < 400 ? 7 : 60;
    const commit = encodeCommit({ ...makeCommit(committee, index), timestampMs });
    store.addCommit({ index, leaderRound, commit, refs: new Uint8Array(0), leaves: Buffer.of() });
    expected.push(window.committed(leaderRound, timestampMs));
  }
  expect(expected.map((_, i) => storedGcRound(store, i + 1))).toEqual(expected);
  expect([expected[699], expected[1999]]).toEqual([350 - 60, 1000 - 600]);
  // It does not guess where commits are missing.
  expect(storedGcRound(store, 2001)).toBeUndefined();
});
