import { describe, expect, test } from 'vitest';
import { Outbox } from '../../src/consensus/outbox.ts';
import { Pipeline } from '../../src/consensus/pipeline.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { leaderSchedule } from '../../src/protocol/committee/committee.ts';
import { MAX_CERTIFICATE_COMMITS } from '../../src/protocol/constants.ts';
import type {
  AcceptedBlock,
  Block,
  CommitDigest,
  CommitIndex,
  Ref,
  SignedBlock,
  VerifiedBlock,
} from '../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeFullRounds, ownFirst } from '../support/chain.ts';
import { noKeys } from '../support/proposal-lists.ts';

const kernels = loadKernels({ kind: 'twin' });
const committee = makeCommittee(kernels);
const schedule = leaderSchedule(kernels, committee);

function newChain() {
  const out = new Outbox([]);
  const nothing = () => undefined;
  const listener = { admitted: nothing, dropped: nothing, decided: nothing };
  const keysOf = noKeys;
  return { pipeline: new Pipeline({ kernels, committee, schedule, keysOf, out, listener, snapshotEvery: 0 }), out };
}
function alarms(out: Outbox): string[] {
  return out
    .drain()
    .flatMap((output) => (output.type === 'event' && output.event.type === 'alarm' ? [output.event.code] : []));
}
const refs = (blocks: readonly SignedBlock[]) => blocks.map(({ ref }) => ref);

describe('the chain', () => {
  test('asks for the execution of one commit at a time, in order', () => {
    const { pipeline, out } = newChain();
    for (const block of makeFullRounds(kernels, committee, 6).flat())
      pipeline.dag.admit(block as unknown as VerifiedBlock);
    pipeline.advance();
    const asked: number[] = [];
    for (let i = 0; i < 5; i++) {
      const executions = out.drain().flatMap((output) => (output.type === 'execute' ? [output.execution] : []));
      asked.push(...executions.map(({ index }) => index));
      const [next] = executions;
      if (!next) break;
      pipeline.executed({
        index: next.index,
        stateRoot: new Uint8Array(32),
        modelRoot: new Uint8Array(32),
        receipts: [],
      });
    }
    expect(asked).toEqual([1, 2, 3, 4]);
    expect(pipeline.horizon.lag).toBe(0);
  });

  // One certificate proves at most this many commits, so a longer stretch could never be proven to a node that is behind.
  test('orders no further above the newest certified commit than one certificate can show, and goes on with it', () => {
    const out = new Outbox([]);
    const single = makeCommittee(kernels, { validators: 1 });
    const lone = new Pipeline({
      kernels,
      committee: single,
      schedule: leaderSchedule(kernels, single),
      keysOf: noKeys,
      out,
      listener: { admitted: () => undefined, dropped: () => undefined, decided: () => undefined },
      snapshotEvery: 0,
    });
    for (const [block] of makeFullRounds(kernels, single, 2 * MAX_CERTIFICATE_COMMITS + 50)) {
      lone.dag.admit(block as unknown as VerifiedBlock);
      lone.advance();
    }
    expect([lone.horizon.lag, lone.prism.index]).toEqual([MAX_CERTIFICATE_COMMITS, MAX_CERTIFICATE_COMMITS]);
    const answer = { stateRoot: new Uint8Array(32), modelRoot: new Uint8Array(32), receipts: [] };
    for (let index = 1; index <= MAX_CERTIFICATE_COMMITS; index++)
      lone.executed({ index: index as CommitIndex, ...answer });
    lone.advance();
    expect([lone.horizon.lag, lone.prism.index]).toEqual([0, MAX_CERTIFICATE_COMMITS]);
    const commitVotes = [{ index: 40 as CommitIndex, digest: lone.horizon.digestAt(40) as CommitDigest }];
    lone.horizon.observe(makeBlock(kernels, single, 999, 0, { commitVotes }) as Block as AcceptedBlock);
    lone.certify();
    lone.advance();
    expect([lone.horizon.certifiedIndex, lone.prism.index]).toEqual([40, MAX_CERTIFICATE_COMMITS + 40]);
  });

  test('executes nothing more once more than f state another digest', () => {
    const { pipeline, out } = newChain();
    for (const block of makeFullRounds(kernels, committee, 6).flat())
      pipeline.dag.admit(block as unknown as VerifiedBlock);
    const commitVotes = [{ index: 1 as CommitIndex, digest: new Uint8Array(32).fill(1) as CommitDigest }];
    for (const author of [1, 2]) {
      pipeline.horizon.observe(makeBlock(kernels, committee, 9, author, { commitVotes }) as Block as AcceptedBlock);
    }
    pipeline.advance();
    pipeline.certify();
    out.drain();
    const answer = { stateRoot: new Uint8Array(32), modelRoot: new Uint8Array(32), receipts: [] };
    pipeline.executed({ index: 1 as CommitIndex, ...answer });
    const outputs = out.drain();
    expect(outputs.filter(({ type }) => type === 'execute')).toEqual([]);
    expect(outputs.flatMap((o) => (o.type === 'event' && o.event.type === 'alarm' ? [o.event.code] : []))).toEqual([
      'DIVERGENT_QUORUM',
    ]);
    // Neither what a driver answers late, nor what the DAG brings, changes that.
    pipeline.executed({ index: 2 as CommitIndex, ...answer });
    expect(out.drain().filter(({ type }) => type === 'execute')).toEqual([]);
  });

  test('halts, and does not throw, when the DAG shows that more than f are faulty', () => {
    const first = makeFullRounds(kernels, committee, 1)[0] as SignedBlock[];
    const leader = schedule.leader(1, 0);
    const twin = makeBlock(kernels, committee, 1, leader, { timestampMs: 9 });
    const others = first.filter(({ ref }) => ref.author !== leader);
    const above = (below: readonly Ref[], round: number, tag: number) =>
      committee.validators.map(({ index }) =>
        makeBlock(kernels, committee, round, index, { parents: ownFirst(below, index), timestampMs: tag }),
      );
    // Everybody equivocates: one half of the DAG for each of the two leader blocks.
    const left = above(refs(first), 2, 1);
    const right = above([...refs(others), twin.ref], 2, 2);
    const top = [...above(refs(left), 3, 3), ...above(refs(right), 3, 4)];
    const { pipeline, out } = newChain();
    for (const block of [...first, twin, ...left, ...right, ...top]) {
      pipeline.dag.admit(block as unknown as VerifiedBlock);
    }
    pipeline.advance();
    expect(alarms(out)).toEqual(['DAG_TWO_COMMITS']);
    expect([pipeline.halted, pipeline.prism.index]).toEqual([true, 0]);
    pipeline.advance();
    expect(alarms(out)).toEqual([]);
  });
});
