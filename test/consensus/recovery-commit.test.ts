import { expect, test } from 'vitest';
import { Outbox } from '../../src/consensus/outbox.ts';
import { Pipeline } from '../../src/consensus/pipeline.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { leaderSchedule } from '../../src/protocol/committee/committee.ts';
import { recoveryLeader } from '../../src/protocol/proofs/recovery.ts';
import { makeCommit, makeCommittee, makeFullRounds } from '../support/chain.ts';
import { noKeys } from '../support/proposal-lists.ts';

const kernels = loadKernels({ kind: 'twin' });
const committee = makeCommittee(kernels);

function orderedUpTo(recoveryIndex?: number): number {
  const nothing = () => undefined;
  const pipeline = new Pipeline({
    kernels,
    committee,
    schedule: leaderSchedule(kernels, committee),
    keysOf: noKeys,
    out: new Outbox([]),
    listener: { admitted: nothing, dropped: nothing, decided: nothing },
    snapshotEvery: 0,
  });
  if (recoveryIndex !== undefined) {
    const commit = { ...makeCommit(committee, recoveryIndex), leader: recoveryLeader(1) };
    pipeline.expectRecovery({ certificate: { commits: [commit], entries: [] }, members: committee });
  }
  for (const block of makeFullRounds(kernels, committee, 6).flat()) pipeline.dag.admit(block);
  pipeline.advance();
  return pipeline.prism.index;
}

test('a survivor orders no commit in place of the recovery commit, although its blocks allow one', () => {
  expect(orderedUpTo()).toBe(4);
  expect(orderedUpTo(3)).toBe(2);
});
