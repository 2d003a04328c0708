import { describe, expect, test } from 'vitest';
import { buildBlock } from '../../src/protocol/blocks/block.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { GC_DEPTH_ROUNDS } from '../../src/protocol/constants.ts';
import type { BlockDigest, CommitIndex, IdentifiedProposal, Ref, Round } from '../../src/protocol/types.ts';
import { makeBlock, makeFullRounds, makeProposals, ownFirst } from '../support/chain.ts';
import { committee, driver, kernels, recordOf, soon, submit, TIMEOUT_MS } from '../support/consensus-bench.ts';
import { type ConsensusDriver, fillerOf } from '../support/consensus-driver.ts';
import { makeHistory } from '../support/history.ts';
import { seeded } from '../support/random.ts';

describe('a restart', () => {
  const full = makeFullRounds(kernels, committee, 12);
  const own = (round: number) => full[round - 1]![0]!;

  test('signs exactly the block of the record again, and goes on after it', () => {
    const before = driver();
    before.start();
    const [proposal] = submit(before) as [IdentifiedProposal];
    const { block, record } = before.all('seal')[0]!;
    const after = driver();
    after.start(record, block, [{ payload: Payload.of(kernels, [proposal]) }]);
    expect(after.all('seal').map((seal) => [seal.block, seal.record])).toEqual([[block, record]]);
    submit(after);
    after.pass(10_000);
    expect(after.all('seal')).toHaveLength(1);
    // An answer to something else is none.
    after.feed({ type: 'sealed', digest: own(2).ref.digest, signature: fillerOf(0) });
    expect(after.sent('block')).toEqual([]);
    after.seal();
    expect(after.sent('block')).toHaveLength(1);
    expect(after.events('emitted').map((event) => event.block.ref)).toEqual([block.ref]);
  });

  test('puts acknowledged proposals into another block when theirs was never durable', () => {
    const before = driver();
    const never = recordOf(own(1));
    before.start();
    const [proposal] = submit(before) as [IdentifiedProposal];
    expect(before.sealing?.payload.all()).toHaveLength(1);
    const after = driver();
    after.start({ ...never, round: 0 as Round, digest: new Uint8Array(32) as BlockDigest }, null, [
      { payload: Payload.of(kernels, [proposal]) },
    ]);
    expect(after.sealing?.payload.all().map(({ id }) => id)).toEqual([proposal.id]);
  });

  test('without a record signs nothing, whatever there is to do', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 3).flat() });
    consensus.start(null);
    consensus.connect(1, 2, 3);
    submit(consensus);
    for (const block of full[3]!.slice(1)) consensus.deliver(block);
    consensus.pass(60_000);
    expect(consensus.all('seal')).toEqual([]);
    expect(consensus.alarms).toEqual([]);
  });

  test('never signs a round twice, though the own block is lost', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 4).flat() });
    consensus.start(recordOf(own(5)));
    consensus.connect(1, 2, 3);
    submit(consensus);
    consensus.pass(60_000);
    expect(consensus.all('seal')).toEqual([]);
    submit(consensus, 1, consensus.nowMs + 30_000);
    // A quorum of round 5 without it: the one jump, on top of what is held.
    for (const block of full[4]!.slice(1)) consensus.deliver(block);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.sealing?.ref.round).toBe(6);
    expect(consensus.sealing?.header.parents[0]).toEqual(own(4).ref);
  });

  test('stands on the own block of the record when a peer brings it back', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 4).flat() });
    consensus.start(recordOf(own(5)));
    consensus.connect(1, 2, 3);
    consensus.deliver(own(5), 2);
    submit(consensus);
    for (const block of full[4]!.slice(1)) consensus.deliver(block);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.sealing?.ref.round).toBe(6);
    expect(consensus.sealing?.header.parents[0]).toEqual(own(5).ref);
  });

  test('after the loss of the log takes back any own block of the round in doubt, and signs the next one', () => {
    const consensus = driver();
    const lost = { ...recordOf(own(4)), round: own(5).ref.round, digest: new Uint8Array(32) as BlockDigest };
    consensus.feed({ type: 'reload', blocks: full.slice(0, 3).flat() });
    consensus.start(lost);
    consensus.connect(1, 2, 3);
    submit(consensus);
    for (const block of full[3]!) consensus.deliver(block, 2);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.all('seal')).toEqual([]);
    for (const block of full[4]!) consensus.deliver(block, 2);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.alarms).toEqual([]);
    expect(consensus.sealing?.ref.round).toBe(6);
    consensus.seal();
    consensus.deliver(own(7), 2);
    expect(consensus.alarms).toEqual(['OWN_BLOCK_UNKNOWN']);
  });

  test.each([
    ['above the record', () => own(6)],
    [
      'another one in its round',
      () => makeBlock(kernels, committee, 5, 0, { parents: own(5).header.parents, timestampMs: 1 }),
    ],
  ])('stops at an own block %s, from the disk or from a peer', (_name, foreign) => {
    const disk = driver();
    disk.feed({
      type: 'reload',
      blocks: [
        ...full.slice(0, 4).flat(),
        ...full[4]!.slice(1),
        foreign(),
        ...(foreign().ref.round > 5 ? [own(5)] : []),
      ],
    });
    disk.start(recordOf(own(5)));
    expect(disk.alarms).toEqual(['OWN_BLOCK_UNKNOWN']);
    const peer = driver();
    peer.feed({ type: 'reload', blocks: full.slice(0, 5).flat() });
    peer.start(recordOf(own(5)));
    peer.connect(1, 2, 3);
    peer.deliver(foreign(), 3);
    expect(peer.alarms).toEqual(['OWN_BLOCK_UNKNOWN']);
    for (const consensus of [disk, peer]) {
      submit(consensus);
      for (const block of full[5]!.slice(1)) consensus.deliver(block);
      consensus.pass(10_000);
      expect(consensus.all('seal')).toEqual([]);
      expect(consensus.consensus.status().halted).toBe(true);
    }
  });

  test('knows that it is exposed when a peer shows it a second own block of an earlier round', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 5).flat() });
    consensus.start(recordOf(own(5)));
    consensus.connect(1, 2, 3);
    expect(consensus.consensus.status().exposed).toBe(false);
    consensus.deliver(makeBlock(kernels, committee, 4, 0, { parents: own(4).header.parents, timestampMs: 1 }), 3);
    expect(consensus.consensus.status()).toMatchObject({ exposed: true, halted: false });
  });

  test('an alarm while a signature is made keeps the block in', () => {
    const consensus = driver();
    consensus.start();
    submit(consensus);
    consensus.deliver(own(3), 2);
    expect(consensus.alarms).toEqual(['OWN_BLOCK_UNKNOWN']);
    consensus.seal();
    expect(consensus.sent('block')).toEqual([]);
  });

  test('may skip rounds once, to where the others are, and never again', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 2).flat() });
    consensus.start(recordOf(own(2)));
    consensus.connect(1, 2, 3);
    let below: readonly Ref[] = full[1]!.map(({ ref }) => ref);
    const others = (round: number) => {
      const blocks = [1, 2, 3].map((author) =>
        makeBlock(kernels, committee, round, author, { parents: ownFirst(below, author) }),
      );
      for (const block of blocks) consensus.deliver(block);
      below = blocks.map(({ ref }) => ref);
    };
    // Its own block of round 3 is under way; they go on without it.
    others(3);
    consensus.seal();
    expect(consensus.events('emitted').map((event) => event.block.ref.round)).toEqual([3]);
    // Its own block of round 4 too: begun before they went on. Then it jumps.
    for (const round of [4, 5, 6, 7]) others(round);
    submit(consensus);
    if (consensus.sealing?.ref.round === 4) consensus.seal();
    consensus.pass(TIMEOUT_MS);
    expect(consensus.seal().ref.round).toBe(7);
    for (const round of [8, 9, 10, 11, 12]) others(round);
    consensus.pass(TIMEOUT_MS);
    const next = [consensus.seal()];
    consensus.pass(TIMEOUT_MS);
    next.push(consensus.seal());
    expect(next.map(({ ref }) => ref.round)).toEqual([8, 9]);
  });

  test('does not skip the round that a quorum is in: the others may wait there for its leader', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 2).flat() });
    consensus.start(recordOf(own(2)));
    consensus.connect(1, 2, 3);
    submit(consensus);
    let below: readonly Ref[] = full[1]!.map(({ ref }) => ref);
    for (const round of [3, 4]) {
      const blocks = [1, 2, 3].map((author) =>
        makeBlock(kernels, committee, round, author, { parents: ownFirst(below, author) }),
      );
      for (const block of blocks) consensus.deliver(block);
      below = blocks.map(({ ref }) => ref);
    }
    // They went on while its block of round 3 was sealed.
    expect(consensus.seal().ref.round).toBe(3);
    consensus.pass(10);
    expect(consensus.seal().ref.round).toBe(4);
  });

  test('skips rounds once more when the others leave its own one below what is kept', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 2).flat() });
    consensus.start(recordOf(own(2)));
    consensus.connect(1, 2, 3);
    let below: readonly Ref[] = full[1]!.map(({ ref }) => ref);
    const others = Array.from({ length: GC_DEPTH_ROUNDS + 20 }, (_, i) => {
      const blocks = [1, 2, 3].map((author) =>
        // Rounds are far apart in time, because each can be ordered for 2 s.
        makeBlock(kernels, committee, 3 + i, author, {
          parents: ownFirst(below, author),
          timestampMs: committee.genesisTimeMs + 40 * i,
        }),
      );
      below = blocks.map(({ ref }) => ref);
      return blocks;
    });
    submit(consensus, 1, consensus.nowMs + 59_000);
    expect(consensus.seal().ref.round).toBe(3);
    for (const block of others.slice(0, 3).flat()) consensus.deliver(block);
    consensus.pass(TIMEOUT_MS);
    if (consensus.sealing?.ref.round === 4) consensus.seal();
    consensus.pass(TIMEOUT_MS);
    expect(consensus.seal().ref.round).toBe(5);
    // What it has to stand on comes last, and then everything is accepted and committed at once.
    for (const block of others.slice(3).toReversed().flat()) consensus.deliver(block);
    expect(consensus.consensus.status().gcRound).toBeGreaterThan(5);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.seal().ref.round).toBe(GC_DEPTH_ROUNDS + 22);
  });

  test('tells of the last own block again, and sends it to whoever lacks it', () => {
    const consensus = driver();
    consensus.feed({ type: 'reload', blocks: full.slice(0, 2).flat() });
    consensus.start(recordOf(own(2)));
    consensus.connect(1, 2, 3);
    expect(consensus.sent('status')[0]?.message.last).toEqual(own(2).ref);
    // Quorum, own block, no leader of round 2 missing: it would go on. Let its signature take long.
    submit(consensus);
    consensus.pass(2 * TIMEOUT_MS);
    expect(consensus.all('seal')).toHaveLength(1);
    expect(consensus.sent('status').find(({ to }) => to === 'all')?.message.last).toEqual(own(2).ref);
    consensus.tell(1, { kind: 'fetchBlocks', refs: [own(2).ref] });
    expect(consensus.sent('blockReply')[0]?.message.bytes).toEqual(own(2).bytes);
  });

  test('takes blocks in any order, and a third one of a slot where others need it', () => {
    const twins = [1, 2].map((n) => makeBlock(kernels, committee, 1, 3, { timestampMs: n }));
    const needs = makeBlock(kernels, committee, 7, 1, {
      parents: ownFirst([...full[0]!.slice(0, 3).map(({ ref }) => ref), twins[1]!.ref], 1),
      timestampMs: 4,
    });
    const blocks = [...full.slice(0, 6).flat(), ...twins, needs];
    for (let seed = 0; seed < 5; seed++) {
      const consensus = driver();
      consensus.feed({ type: 'reload', blocks: seeded(seed).shuffled(blocks) });
      consensus.start(recordOf(own(6)));
      const status = consensus.consensus.status();
      expect(status.suspended).toBe(0);
      expect(status.dagBlocks).toBeGreaterThanOrEqual(6 * 4 + 2);
      // Somebody is in round 7: it answers.
      expect(status.round).toBe(7);
    }
  });
});

describe('a replay', () => {
  const history = makeHistory(kernels, committee, 30);
  const replayed = (consensus: ConsensusDriver, count = history.commits.length) => {
    for (const { commit, blocks } of history.commits.slice(0, count))
      consensus.feed({ type: 'replay', record: { commit, blocks } });
  };

  test('gives the stored digests again, tells of them as replayed, and stores nothing twice', () => {
    const consensus = driver();
    replayed(consensus);
    consensus.start(recordOf(history.rounds[29]![0]!));
    expect(consensus.events('executed').map((event) => [event.digest, event.replayed])).toEqual(
      history.commits.map(({ digest }) => [digest, true]),
    );
    expect(consensus.all('storeCommit')).toEqual([]);
    expect(consensus.all('store')).toEqual([]);
    expect(consensus.consensus.status()).toMatchObject({
      commitIndex: history.commits.length,
      executedIndex: history.commits.length,
    });
  });

  test('stops at a digest that comes out differently', () => {
    const consensus = driver();
    const [first, second] = history.commits;
    consensus.feed({ type: 'replay', record: { commit: first!.commit, blocks: first!.blocks } });
    consensus.feed({
      type: 'replay',
      record: { commit: { ...second!.commit, stateRoot: new Uint8Array(32).fill(3) }, blocks: second!.blocks },
    });
    expect(consensus.alarms).toEqual(['COMMIT_DIGEST_MISMATCH']);
    consensus.start(recordOf(history.rounds[29]![0]!));
    submit(consensus);
    consensus.pass(10_000);
    expect(consensus.all('seal')).toEqual([]);
  });

  test('goes on with the same commits as a node that saw it all', () => {
    const consensus = driver();
    replayed(consensus, 9);
    consensus.feed({ type: 'reload', blocks: seeded(4).shuffled(history.rounds.flat()) });
    consensus.start(recordOf(history.rounds[29]![0]!));
    expect(consensus.events('executed').map((event) => event.digest)).toEqual(
      history.commits.map(({ digest }) => digest),
    );
    expect(consensus.all('storeCommit').map(({ commit }) => commit.index)).toEqual(
      history.commits.slice(9).map(({ commit }) => commit.index),
    );
  });

  test('lists no commit again that the record says was listed', () => {
    const last = history.commits.at(-1)!;
    const consensus = driver();
    replayed(consensus);
    consensus.feed({ type: 'reload', blocks: history.rounds.flat() });
    consensus.start(
      recordOf(
        history.rounds[29]![0]!,
        history.commits[24]!.commit.index === 25 ? { index: 25, digest: history.commits[24]!.digest } : null,
      ),
    );
    submit(consensus);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.sealing?.header.commitVotes.map(({ index }) => index)).toEqual([26, 27, last.commit.index]);
    expect(consensus.all('seal')[0]?.record).toMatchObject({ votedIndex: last.commit.index, votedDigest: last.digest });
  });

  test('lists none of them either when they are executed again only after the start', () => {
    const consensus = driver();
    replayed(consensus, 3);
    consensus.feed({ type: 'reload', blocks: history.rounds.flat() });
    consensus.start(recordOf(history.rounds[29]![0]!, { index: 27, digest: history.commits[26]!.digest }));
    submit(consensus);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.alarms).toEqual([]);
    expect(consensus.sealing?.header.commitVotes.map(({ index }) => index)).toEqual([28]);
  });

  test.each([3, 28])('stops when it voted for another digest, with %i commits in the store', (stored) => {
    const consensus = driver();
    replayed(consensus, stored);
    consensus.feed({ type: 'reload', blocks: history.rounds.flat() });
    consensus.start(recordOf(history.rounds[29]![0]!, { index: 27, digest: new Uint8Array(32).fill(1) }));
    submit(consensus);
    consensus.pass(10_000);
    expect(consensus.alarms).toEqual(['COMMIT_VOTE_MISMATCH']);
    expect(consensus.all('seal')).toEqual([]);
  });
});

test('a block whose round has fallen out of the DAG gives back what it carried', () => {
  // Rounds are far apart in time, because each can be ordered for 2 s.
  const history = makeHistory(kernels, committee, GC_DEPTH_ROUNDS + 20, [1, 2, 3], 40);
  const [proposal] = makeProposals(kernels, 1, 3, soon()) as [IdentifiedProposal];
  const { header } = makeBlock(kernels, committee, 1, 0);
  const unsigned = buildBlock(kernels, header, Payload.of(kernels, [proposal]));
  const consensus = driver();
  for (const { commit, blocks } of history.commits) consensus.feed({ type: 'replay', record: { commit, blocks } });
  consensus.feed({ type: 'reload', blocks: history.rounds.flat() });
  consensus.start(recordOf(unsigned), unsigned, [{ payload: Payload.of(kernels, [proposal]) }]);
  consensus.connect(1, 2, 3);
  expect(consensus.consensus.status()).toMatchObject({ round: 1, mempool: 0 });
  // Nobody has the rounds from its own last one on at hand: what it lacks is above what it holds.
  const { digest } = history.commits.at(-1)!;
  const highest = { highestRound: (GC_DEPTH_ROUNDS + 25) as Round, last: history.rounds.at(-1)![0]!.ref };
  consensus.tell(2, { kind: 'status', epoch: 0, index: 1 as CommitIndex, digest, ...highest });
  expect(consensus.sent('fetchRounds').map(({ message }) => message.fromRound)).toEqual([GC_DEPTH_ROUNDS + 21]);
  expect(consensus.consensus.status().gcRound).toBeGreaterThan(1);
  expect(consensus.seal().ref).toEqual(unsigned.ref);
  consensus.pass(TIMEOUT_MS);
  expect(consensus.sealing?.payload.all().map(({ id }) => id)).toEqual([proposal.id]);
  expect(consensus.sealing?.ref.round).toBe(GC_DEPTH_ROUNDS + 20);
  expect(consensus.sealing?.header.parents[0]).toEqual(unsigned.ref);
});
