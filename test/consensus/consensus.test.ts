import { describe, expect, test } from 'vitest';
import { MAX_ROUND_ASKS } from '../../src/consensus/limits.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import type { Committee } from '../../src/protocol/committee/committee.ts';
import { GC_DEPTH_ROUNDS } from '../../src/protocol/constants.ts';
import type { Message } from '../../src/protocol/messages.ts';
import type { CommitDigest, CommitIndex, IdentifiedProposal, Ref, SignedBlock } from '../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeFullRounds, ownFirst } from '../support/chain.ts';
import { committee, driver, kernels, soon, submit, Table, TIMEOUT_MS } from '../support/consensus-bench.ts';
import { allMalformed } from '../support/proposal-lists.ts';

describe('without a reason', () => {
  test('a node says who it is to whoever connects, and sleeps', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    expect(consensus.sent('status').map(({ to }) => to)).toEqual([1, 2, 3]);
    expect(consensus.sent('status')[0]?.message).toMatchObject({
      epoch: 0,
      index: 0,
      highestRound: 0,
      last: { round: 0, author: 0 },
    });
    expect([consensus.all('seal').length, consensus.wakeAtMs]).toEqual([0, Number.POSITIVE_INFINITY]);
    consensus.pass(3_600_000);
    expect(consensus.all('send')).toHaveLength(3);
  });

  test('a proposal after hours of silence gets a block at once, and nothing is repeated or asked for', () => {
    const consensus = driver({ keysOf: allMalformed });
    consensus.start();
    consensus.connect(1, 2, 3);
    submit(consensus);
    new Table(consensus).finish();
    consensus.pass(3 * 3_600_000);
    const [before, seals] = [consensus.outputs.length, consensus.all('seal').length];
    submit(consensus, 1, consensus.nowMs + 30_000);
    expect(consensus.all('seal')).toHaveLength(seals + 1);
    const told = () => consensus.sent('status', consensus.outputs.slice(before)).map(({ to }) => to);
    consensus.pass(TIMEOUT_MS - 1);
    expect(told()).toEqual([]);
    consensus.pass(2);
    expect(told()).toEqual(['all']);
  });

  test.each([1, 2, 3])('a committee of %i decides, certifies and falls silent', (validators) => {
    const small = makeCommittee(kernels, { validators });
    const cores = small.validators.map(({ index }) => driver({ self: index }, small));
    for (const consensus of cores) consensus.start();
    for (const consensus of cores)
      consensus.connect(...small.validators.map(({ index }) => index).filter((i) => i !== consensus.self));
    const [proposal] = submit(cores[0]!, 1, soon(small)) as [IdentifiedProposal];
    const seen = cores.map(() => 0);
    for (let steps = 0; steps < 400; steps++) {
      for (const [i, consensus] of cores.entries()) {
        for (; seen[i]! < consensus.outputs.length; seen[i]! += 1) {
          const output = consensus.outputs[seen[i]!]!;
          if (output.type === 'seal') consensus.seal();
          if (output.type === 'score') {
            const opinion = { confidence: 1, verdicts: Uint8Array.of(1) };
            consensus.feed({ type: 'opinion', digest: output.block.ref.digest, opinion });
          }
          if (output.type !== 'send') continue;
          for (const other of cores) {
            if (other === consensus || (output.to !== 'all' && output.to !== other.self)) continue;
            other.feed({ type: 'message', peer: consensus.self as never, bytes: output.bytes });
          }
        }
      }
      for (const consensus of cores) consensus.pass(5);
    }
    for (const consensus of cores) {
      const decisions = consensus.events('executed').flatMap((event) => [...event.decisions]);
      expect(decisions.map(({ id, decision }) => [id, decision])).toEqual([[proposal.id, 'APPROVED']]);
      expect(consensus.consensus.status().certifiedIndex).toBeGreaterThanOrEqual(
        consensus.events('executed').find((event) => event.decisions.length > 0)!.commit.index,
      );
      expect(consensus.wakeAtMs).toBe(Number.POSITIVE_INFINITY);
    }
  });
});

function statusOf({ chainId }: Committee, last: Ref): Message {
  const [index, digest] = [0 as CommitIndex, chainId as CommitDigest];
  return { kind: 'status', epoch: 0, index, digest, highestRound: last.round, last };
}

test('blocks carry no proposals while the newest certificate is far behind, and carry them again after it', () => {
  const consensus = driver();
  consensus.start();
  const table = new Table(consensus);
  submit(consensus);
  for (let round = 1; round <= 3 * GC_DEPTH_ROUNDS + 4; round++) table.step();
  const [late] = submit(consensus);
  expect([table.step().payload.all(), table.step().payload.all()]).toEqual([[], []]);
  const commitVotes = consensus.all('storeCommit').map(({ commit: { index }, digest }) => ({ index, digest }));
  table.step(() => ({ commitVotes }));
  const after = Array.from({ length: 10 }, () => {
    const own = consensus.sealing!.header.commitVotes;
    return table.step(() => ({ commitVotes: own })).payload.all();
  });
  expect(after.flat().map(({ id }) => id)).toEqual([late!.id]);
});

test('a signed block is sent before anything else that follows from its signature', () => {
  const consensus = driver();
  consensus.start();
  submit(consensus);
  const before = consensus.outputs.length;
  const { ref } = consensus.seal();
  const [first, ...others] = consensus.outputs.slice(before);
  expect(consensus.sent('block', [first!]).map(({ to }) => to)).toEqual(['all']);
  expect(others).toContainEqual(expect.objectContaining({ type: 'store', block: expect.objectContaining({ ref }) }));
});

describe('when messages may have been lost', () => {
  test('everybody is told of the last own block, at the pace of a growing timeout, and who lacks it gets it', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    submit(consensus);
    const own = consensus.seal();
    const told = () => consensus.sent('status').filter(({ to }) => to === 'all');
    expect(told()).toHaveLength(0);
    consensus.pass(TIMEOUT_MS);
    expect(told()[0]?.message.last).toEqual(own.ref);
    consensus.pass(1.5 * TIMEOUT_MS);
    expect(told()).toHaveLength(2);
    consensus.pass(1.5 * TIMEOUT_MS);
    expect(told()).toHaveLength(2);
    consensus.tell(2, { kind: 'fetchBlocks', refs: [own.ref] });
    expect(consensus.sent('blockReply').map(({ to, message }) => [to, message.bytes])).toEqual([
      [2, consensus.sent('block')[0]?.message.bytes],
    ]);
    expect(consensus.sent('block')).toHaveLength(1);
    expect(consensus.all('seal')).toHaveLength(1);
    expect(own.ref.round).toBe(1);
  });

  test('only a few peers are asked at a time, and all of them in turn', () => {
    const seven = makeCommittee(kernels, { validators: 7 });
    const consensus = driver({}, seven);
    consensus.start();
    consensus.connect(1, 2, 3, 4, 5, 6);
    submit(consensus, 1, soon(seven));
    const [first] = makeFullRounds(kernels, seven, 1) as [SignedBlock[]];
    const allAnswer = () => {
      for (const peer of [1, 2, 3, 4, 5, 6]) consensus.tell(peer, statusOf(seven, first[peer]!.ref));
    };
    consensus.pass(TIMEOUT_MS);
    allAnswer();
    expect(consensus.sent('fetchRounds')).toHaveLength(MAX_ROUND_ASKS);
    consensus.pass(2 * TIMEOUT_MS);
    allAnswer();
    expect(consensus.sent('fetchRounds')).toHaveLength(2 * MAX_ROUND_ASKS);
    expect(new Set(consensus.sent('fetchRounds').map(({ to }) => to)).size).toBe(6);
  });

  test('a node without need that is behind asks as well, and is quiet when it has caught up', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    const [first] = makeFullRounds(kernels, committee, 1) as [SignedBlock[]];
    const before = consensus.outputs.length;
    for (const peer of [1, 2]) consensus.tell(peer, statusOf(committee, first[peer]!.ref));
    expect(consensus.sent('fetchBlocks', consensus.outputs.slice(before)).map(({ to }) => to)).toEqual([1, 2]);
    expect(consensus.sent('fetchRounds', consensus.outputs.slice(before)).map(({ to }) => to)).toEqual([1, 2]);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.sent('status').filter(({ to }) => to === 'all')).toHaveLength(1);
    for (const author of [1, 2, 3]) consensus.deliver(first[author]!);
    consensus.seal();
    expect(consensus.wakeAtMs).toBe(Number.POSITIVE_INFINITY);
  });

  test('a node that nobody is connected to, with a block it cannot place, wakes for the timeout only', () => {
    const consensus = driver();
    consensus.start();
    const rounds = makeFullRounds(kernels, committee, 3);
    consensus.deliver(rounds[2]![1]!);
    let wakes = 0;
    for (let until = 0; until < 5_000 && consensus.wakeAtMs < Number.POSITIVE_INFINITY; until += 1, wakes++) {
      consensus.pass(Math.max(0, consensus.wakeAtMs - consensus.nowMs));
      if (consensus.nowMs > committee.genesisTimeMs + 60_000) break;
    }
    expect(wakes).toBeLessThan(60);
  });
});

describe('a proposal', () => {
  test('that nobody could open runs out by the own clock once all is quiet', () => {
    const consensus = driver();
    consensus.start();
    const far = committee.genesisTimeMs + committee.parameters.maxExpiryMs + 5_000;
    const [proposal] = submit(consensus, 1, far) as [IdentifiedProposal];
    new Table(consensus).finish();
    expect(consensus.events('executed').length).toBeGreaterThan(0);
    expect(consensus.consensus.status().openProposals).toBe(0);
    expect(consensus.wakeAtMs).toBe(far + 1);
    consensus.pass(far - consensus.nowMs);
    expect(consensus.events('lapsed')).toEqual([]);
    consensus.pass(2);
    expect(consensus.events('lapsed').map(({ id }) => id)).toEqual([proposal.id]);
    expect(consensus.wakeAtMs).toBe(Number.POSITIVE_INFINITY);
  });

  test('that waits to be sent does not expire by the local clock: another validator may have the same bytes', () => {
    const consensus = driver();
    consensus.start();
    submit(consensus, 1, committee.genesisTimeMs + 50_000);
    // That one is in a block that waits for its signature, and this one for the block after it.
    submit(consensus, 1, committee.genesisTimeMs + 1_000);
    consensus.pass(5_000);
    expect(consensus.consensus.status().mempool).toBe(1);
    expect(consensus.events('lapsed')).toEqual([]);
  });

  test('that could never be sent runs out as well', () => {
    const consensus = driver();
    consensus.start(null);
    const [proposal] = submit(consensus, 1, committee.genesisTimeMs + 1_000) as [IdentifiedProposal];
    consensus.pass(5_000);
    expect(consensus.events('lapsed').map(({ id }) => id)).toEqual([proposal.id]);
  });

  test('of an own block that falls out of the DAG uncommitted goes out again', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    const [proposal] = submit(consensus, 1, committee.genesisTimeMs + 59_000) as [IdentifiedProposal];
    const first = consensus.seal();
    expect(first.payload.all().map(({ id }) => id)).toEqual([proposal.id]);
    // The others never link it; the consensus follows them.
    let below: readonly Ref[] = committee.genesisRefs;
    for (let round = 1; round <= GC_DEPTH_ROUNDS + 6; round++) {
      const parents = below.filter((ref) => ref.author !== 0);
      const blocks = [1, 2, 3].map((author) =>
        // Rounds are far apart in time, because each can be ordered for 2 s.
        makeBlock(kernels, committee, round, author, {
          parents: ownFirst(round === 1 ? below : parents, author),
          timestampMs: committee.genesisTimeMs + 40 * round,
        }),
      );
      for (const block of blocks) consensus.deliver(block);
      if (consensus.sealing && consensus.sealing.ref.round > (consensus.events('emitted').at(-1)?.block.ref.round ?? 0))
        consensus.seal();
      below = blocks.map(({ ref }) => ref);
    }
    expect(consensus.consensus.status().gcRound).toBeGreaterThan(1);
    const carriers = consensus.all('seal').filter(({ block }) => block.payload.count > 0);
    expect(carriers.map(({ block }) => block.payload.all()[0]?.id)).toEqual([proposal.id, proposal.id]);
  });

  test('that was decided before a restart is not sent again', () => {
    const consensus = driver({ keysOf: allMalformed });
    consensus.start();
    const [proposal] = submit(consensus) as [IdentifiedProposal];
    new Table(consensus).finish();
    expect(
      consensus
        .events('executed')
        .flatMap((event) => [...event.decisions])
        .map(({ reason }) => reason),
    ).toEqual(['MALFORMED']);
    const seals = consensus.all('seal').length;
    consensus.feed({ type: 'submit', submissions: [{ payload: Payload.of(kernels, [proposal]) }] });
    consensus.pass(1_000);
    expect(
      consensus
        .all('seal')
        .slice(seals)
        .every(({ block }) => block.payload.count === 0),
    ).toBe(true);
    expect(consensus.consensus.status().mempool).toBe(0);
  });
});

describe('divergence', () => {
  test('of more than f stops executing and signing, and keeps serving', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    submit(consensus);
    const table = new Table(consensus);
    for (let i = 0; i < 5; i++) table.step();
    const executed = consensus.consensus.status().executedIndex;
    expect(executed).toBeGreaterThan(0);
    const wrong = { commitVotes: [{ index: 1 as CommitIndex, digest: new Uint8Array(32).fill(9) as CommitDigest }] };
    table.step((author) => (author === 1 ? wrong : {}));
    expect(consensus.alarms).toEqual([]);
    const before = table.step((author) => (author === 2 ? wrong : {}));
    expect(consensus.alarms).toEqual(['DIVERGENT_QUORUM']);
    const seals = consensus.all('seal').length;
    submit(consensus);
    consensus.pass(10_000);
    expect(consensus.all('seal').length).toBe(seals);
    expect(consensus.consensus.status().halted).toBe(true);
    const answer = consensus.tell(3, { kind: 'fetchBlocks', refs: [before.ref] });
    expect(consensus.sent('blockReply', answer)).toHaveLength(1);
  });
});
