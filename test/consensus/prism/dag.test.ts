import { describe, expect, test } from 'vitest';
import { MAX_DAG_BLOCKS, MAX_SUSPENDED_PER_AUTHOR } from '../../../src/consensus/limits.ts';
import { Outbox } from '../../../src/consensus/outbox.ts';
import { Mempool } from '../../../src/consensus/photon/mempool.ts';
import { isNeeded } from '../../../src/consensus/photon/need.ts';
import { Pipeline } from '../../../src/consensus/pipeline.ts';
import { Dag } from '../../../src/consensus/prism/dag.ts';
import { hasCleanQuorum } from '../../../src/consensus/prism/hidden-history.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { compareRefs, refKey } from '../../../src/protocol/blocks/block.ts';
import { leaderSchedule } from '../../../src/protocol/committee/committee.ts';
import { GC_DEPTH_ROUNDS, MAX_COMMIT_BLOCKS, MAX_VALIDATORS } from '../../../src/protocol/constants.ts';
import type { Ref, Round, SignedBlock, VerifiedBlock } from '../../../src/protocol/types.ts';
import {
  type BlockOptions,
  makeBlock,
  makeCommittee,
  makeFullRounds,
  makeProposals,
  ownFirst,
} from '../../support/chain.ts';
import { noKeys } from '../../support/proposal-lists.ts';
import { seeded } from '../../support/random.ts';

const kernels = loadKernels({ kind: 'twin' });
const committee = makeCommittee(kernels);

function verified(block: SignedBlock): VerifiedBlock {
  return block as unknown as VerifiedBlock;
}

/** A DAG that holds these, given in any order in which parents come first. */
function dagOf(blocks: readonly SignedBlock[]): Dag {
  const dag = new Dag(kernels, committee);
  for (const block of blocks) dag.admit(verified(block));
  return dag;
}

function child(author: number, parents: readonly Ref[], options: BlockOptions = {}): SignedBlock {
  const round = 1 + Math.max(...parents.map((ref) => ref.round));
  return makeBlock(kernels, committee, round, author, { parents: ownFirst(parents, author), ...options });
}

function refsOf(blocks: readonly SignedBlock[]): Ref[] {
  return blocks.map(({ ref }) => ref);
}

describe('causal order', () => {
  test('a block waits for its parents, and what waits for it comes with it', () => {
    const rounds = makeFullRounds(kernels, committee, 4);
    const dag = new Dag(kernels, committee);
    const backwards = rounds.flat().reverse();
    const last = backwards.pop() as SignedBlock;
    for (const block of backwards.filter(({ ref }) => ref.round > 1)) {
      expect(dag.admit(verified(block))).toMatchObject({ accepted: [], suspended: true });
    }
    for (const block of backwards.filter(({ ref }) => ref.round === 1)) dag.admit(verified(block));
    expect(dag.size).toBe(3);
    const { accepted } = dag.admit(verified(last));
    expect(accepted).toHaveLength(13);
    const place = new Map(accepted.map((vertex, i) => [vertex.key, i]));
    for (const { key, block } of accepted) {
      for (const parent of block.header.parents) {
        expect(place.get(refKey(parent)) ?? -1).toBeLessThan(place.get(key) as number);
      }
    }
    expect([dag.size, dag.suspendedCount]).toEqual([16, 0]);
  });

  test('every order of arrival ends in the same DAG', () => {
    const blocks = makeFullRounds(kernels, committee, 6).flat();
    const keys = (dag: Dag) =>
      [...dag.all()]
        .map(({ block }) => block.ref)
        .sort(compareRefs)
        .map(refKey);
    const expected = keys(dagOf(blocks));
    for (let seed = 0; seed < 10; seed++) expect(keys(dagOf(seeded(seed).shuffled(blocks)))).toEqual(expected);
  });

  test('a ref that pairs a known digest with another round or author names nothing', () => {
    const [first] = makeFullRounds(kernels, committee, 1) as [SignedBlock[]];
    const [a, b, c, d] = refsOf(first) as [Ref, Ref, Ref, Ref];
    const dag = dagOf(first);
    for (const wrong of [
      { ...d, digest: a.digest },
      { ...d, round: 0 as Round },
    ]) {
      const block = makeBlock(kernels, committee, 2, 0, { parents: [a, b, c, wrong] });
      const real = wrong.round > 0;
      expect(dag.admit(verified(block)).suspended).toBe(real);
      expect(dag.isMissing(refKey(wrong))).toBe(real);
    }
  });
});

describe('equivocation', () => {
  const first = makeFullRounds(kernels, committee, 1)[0] as SignedBlock[];
  const twins = [1, 2, 3, 4].map((n) => makeBlock(kernels, committee, 1, 3, { timestampMs: n }));

  test('both blocks are taken and told of, a third is not looked at', () => {
    const dag = dagOf(first);
    const { accepted, equivocations } = dag.admit(verified(twins[0]!));
    expect(accepted).toHaveLength(1);
    expect(equivocations.map(([one, two]) => [one.block.ref.digest, two.block.ref.digest])).toEqual([
      [first[3]!.ref.digest, twins[0]!.ref.digest],
    ]);
    expect(dag.isSlotFull(1, 3)).toBe(true);
    expect(dag.isSlotFull(1, 2)).toBe(false);
  });

  test('suspended ones fill a slot too, but one that others wait for always comes in', () => {
    const dag = dagOf(first.slice(0, 3));
    const nowhere = { ...first[3]!.ref, digest: new Uint8Array(32).fill(9) as Ref['digest'] };
    const waiting = [1, 2, 3].map((n) => child(3, [nowhere, ...refsOf(first.slice(0, 3))], { timestampMs: n }));
    expect(waiting.map((block) => dag.admit(verified(block)).suspended)).toEqual([true, true, false]);
    expect(dag.isSlotFull(2, 3)).toBe(true);
    const grandchild = makeBlock(kernels, committee, 3, 0, { parents: [first[0]!.ref, waiting[2]!.ref] });
    dag.admit(verified(grandchild));
    expect(dag.admit(verified(waiting[2]!)).suspended).toBe(true);
  });
});

describe('an author that signed two blocks of one slot', () => {
  const first = makeFullRounds(kernels, committee, 1)[0] as SignedBlock[];
  const hidden = makeBlock(kernels, committee, 1, 3, { timestampMs: 7 });
  const above = child(3, [hidden.ref, ...refsOf(first.slice(0, 3))], { timestampMs: 8 });

  function exposed(): Dag {
    const dag = dagOf(first);
    dag.admit(verified(makeBlock(kernels, committee, 1, 3, { timestampMs: 1 })));
    expect(dag.isExposed(3)).toBe(true);
    return dag;
  }

  // Its first block in a slot waits like any other: others may need it, and fetching a chain takes one round trip per block.
  test('hides nothing that is looked for on its own account, but its first block of a slot may wait', () => {
    const dag = exposed();
    expect(dag.admit(verified(above)).suspended).toBe(true);
    const second = child(3, [hidden.ref, ...refsOf(first.slice(0, 3))], { timestampMs: 9 });
    expect(dag.admit(verified(second)).suspended).toBe(false);
    expect(dag.suspendedCount).toBe(1);
    expect(dag.absentFor(3).size).toBe(0);
  });

  test('is followed wherever somebody else has linked it, as fast as is asked for', () => {
    const dag = exposed();
    const honest = makeBlock(kernels, committee, 3, 0, { parents: [first[0]!.ref, above.ref] });
    // Another one of its slot is here: `above` is no first block any more.
    dag.admit(verified(child(3, refsOf(first), { timestampMs: 9 })));
    expect(dag.admit(verified(honest)).suspended).toBe(true);
    expect(dag.admit(verified(above), false).suspended).toBe(false);
    expect(dag.admit(verified(above)).suspended).toBe(true);
    expect([...dag.absentFor(0).keys()]).toEqual([refKey(hidden.ref)]);
    expect(dag.admit(verified(hidden)).accepted).toHaveLength(3);
  });

  test('cannot fill the DAG with a tree of blocks below one block of an accomplice', () => {
    const seven = makeCommittee(kernels, { validators: 7 });
    const room = 200;
    const dag = new Dag(kernels, seven, MAX_COMMIT_BLOCKS + room);
    const honest: SignedBlock[][] = [];
    for (let round = 1; round <= 20; round++) {
      const parents = round === 1 ? seven.genesisRefs : refsOf(honest.at(-1)!);
      const own = (author: number) => makeBlock(kernels, seven, round, author, { parents: ownFirst(parents, author) });
      honest.push([0, 1, 2, 3, 4].map(own));
    }
    const [known, later] = [honest.slice(0, 15).flat(), honest.slice(15).flat()];
    for (const block of known) dag.admit(verified(block));
    let serial = 0;
    /** A block of a liar on two blocks of the liars, each on two others, and so on; the block itself comes first. */
    const tree = (author: number, round: number, depth: number): SignedBlock[] => {
      const below = depth === 0 ? [] : [5, 6].map((liar) => tree(liar, round - 1, depth - 1));
      const own = depth === 0 ? [seven.genesisRefs[author]!] : below.map((blocks) => blocks[0]!.ref);
      const parents = ownFirst([...own, ...refsOf(honest[round - 2]!)], author);
      return [makeBlock(kernels, seven, round, author, { parents, timestampMs: serial++ }), ...below.flat()];
    };
    const blocks = tree(5, 15, 8);
    expect(blocks.length).toBeGreaterThan(2 * room);
    for (const block of blocks) dag.admit(verified(block), false);
    const taken = later.flatMap((block) => dag.admit(verified(block)).accepted);
    expect(taken.map(({ key }) => key)).toEqual(later.map(({ ref }) => refKey(ref)));
  });

  test('counts for a quorum, but not for a clean one', () => {
    const dag = new Dag(kernels, committee);
    for (const block of [first[0]!, first[1]!, first[3]!, hidden]) dag.admit(verified(block));
    expect([dag.hasQuorumAt(1), hasCleanQuorum(dag, committee, 1)]).toEqual([true, false]);
    dag.admit(verified(first[2]!));
    expect(hasCleanQuorum(dag, committee, 1)).toBe(true);
  });
});

describe('the waiting room', () => {
  const first = makeFullRounds(kernels, committee, 1)[0] as SignedBlock[];
  const nowhere = (n: number, round = 1, author = 3): Ref => ({
    round: round as Round,
    author: author as Ref['author'],
    digest: kernels.sha3_256(Uint8Array.of(n & 255, n >> 8)) as Ref['digest'],
  });

  test('holds so many blocks of one author, and those of others all the same', () => {
    const dag = dagOf(first);
    let suspended = 0;
    for (let n = 0; n < MAX_SUSPENDED_PER_AUTHOR + 10; n++) {
      const block = makeBlock(kernels, committee, 2 + n, 3, { parents: [nowhere(n, 1 + n)] });
      if (dag.admit(verified(block)).suspended) suspended += 1;
    }
    expect(suspended).toBe(MAX_SUSPENDED_PER_AUTHOR);
    expect(dag.admit(verified(makeBlock(kernels, committee, 2, 1, { parents: [nowhere(1)] }))).suspended).toBe(true);
  });

  test('says on whose account a block is missing, through the blocks of others too', () => {
    const dag = dagOf(first);
    const liar = makeBlock(kernels, committee, 2, 3, { parents: [nowhere(1), first[0]!.ref] });
    dag.admit(verified(liar));
    expect([...dag.absentFor(3).keys()]).toEqual([refKey(nowhere(1))]);
    expect(dag.absentFor(1).size).toBe(0);
    const honest = makeBlock(kernels, committee, 3, 1, { parents: [first[1]!.ref, liar.ref] });
    dag.admit(verified(honest));
    // The liar's block is here and waits itself: what it waits for is what the honest one needs.
    expect([...dag.absentFor(1).keys()]).toEqual([refKey(nowhere(1))]);
    dag.admit(verified(makeBlock(kernels, committee, 3, 2, { parents: [nowhere(2, 2, 1)] })));
    const needed = makeBlock(kernels, committee, 4, 0, { parents: [first[0]!.ref, nowhere(3, 3, 2)] });
    dag.admit(verified(needed));
    expect([...dag.absentFor(0).keys()]).toEqual([refKey(nowhere(3, 3, 2))]);
  });

  test('a block that comes after those which need it hands on their accounts', () => {
    const dag = dagOf(first);
    const liar = makeBlock(kernels, committee, 2, 3, { parents: [nowhere(1), first[0]!.ref] });
    dag.admit(verified(makeBlock(kernels, committee, 3, 1, { parents: [first[1]!.ref, liar.ref] })));
    expect([...dag.absentFor(1).keys()]).toEqual([refKey(liar.ref)]);
    dag.admit(verified(liar));
    expect([...dag.absentFor(1).keys()]).toEqual([refKey(nowhere(1))]);
  });
});

describe('a commit is never replaced', () => {
  const rounds = makeFullRounds(kernels, committee, 4);
  const replaced = expect.objectContaining({ code: 'COMMIT_REPLACED' });

  test('an arena that orders a block for the second time causes an error', () => {
    const dag = dagOf(rounds.flat());
    const [first] = dag.linearize(dag.slot(2, 0)[0]);
    dag.kernel.linearize = () => [first.handle];
    expect(() => dag.linearize(dag.slot(3, 0)[0])).toThrow(replaced);
  });

  test('a leader from before the newest committed one causes an error', () => {
    const dag = dagOf(rounds.flat());
    dag.linearize(dag.slot(3, 0)[0]);
    dag.collect(3, 0);
    expect(dag.linearize(dag.slot(3, 1)[0])).toHaveLength(1);
    expect(() => dag.linearize(dag.slot(2, 1)[0])).toThrow(replaced);
  });
});

describe('garbage collection', () => {
  const rounds = makeFullRounds(kernels, committee, GC_DEPTH_ROUNDS + 4);

  test('gives up what is 60 rounds below the committed leader, and frees it once that commit is proven', () => {
    const dag = dagOf(rounds.flat());
    for (const vertex of dag.blocksOfRound(1)) dag.kernel.markCommitted(vertex.handle);
    const committed = dag.linearize([...dag.blocksOfRound(2)][0]!);
    expect(committed).toHaveLength(1);
    expect(dag.collect(GC_DEPTH_ROUNDS, 0)).toEqual([]);
    expect(dag.gcRound).toBe(0);
    const dropped = dag.collect(GC_DEPTH_ROUNDS + 2, 2);
    expect(dag.gcRound).toBe(2);
    // Those of round 1 were marked in the arena only.
    expect(dropped.map(({ block }) => [block.ref.round, block.ref.author])).toEqual([
      [1, 0],
      [1, 1],
      [1, 2],
      [1, 3],
      [2, 1],
      [2, 2],
      [2, 3],
    ]);
    expect(dag.size).toBe(4 * (GC_DEPTH_ROUNDS + 4));
    dag.raiseFloor(2, GC_DEPTH_ROUNDS + 2);
    expect([...dag.blocksOfRound(2)]).toEqual([]);
    expect(dag.admit(verified(rounds[1]![0]!)).accepted).toEqual([]);
    expect(dag.size).toBe(4 * (GC_DEPTH_ROUNDS + 2));
  });

  test('is what suspended blocks wait for, when their parents will never come', () => {
    const dag = dagOf(rounds.slice(1).flat());
    expect([dag.size, dag.suspendedCount]).toEqual([0, 4 * (GC_DEPTH_ROUNDS + 3)]);
    dag.collect(GC_DEPTH_ROUNDS + 1, 1);
    expect([dag.gcRound, dag.floorRound, dag.size]).toEqual([1, 0, 0]);
    expect(dag.raiseFloor(1, GC_DEPTH_ROUNDS + 1).accepted).toHaveLength(4 * (GC_DEPTH_ROUNDS + 3));
    expect(dag.suspendedCount).toBe(0);
  });

  test('takes suspended blocks of old rounds with it, and forgets what they waited for', () => {
    const dag = dagOf(rounds[0]!);
    const nowhere = { round: 1, author: 2, digest: new Uint8Array(32).fill(7) } as unknown as Ref;
    const old = makeBlock(kernels, committee, 2, 3, { parents: [nowhere] });
    const young = makeBlock(kernels, committee, 3, 3, { parents: [old.ref, nowhere], timestampMs: 1 });
    dag.admit(verified(young));
    dag.admit(verified(old));
    expect(dag.suspendedCount).toBe(2);
    dag.collect(GC_DEPTH_ROUNDS + 2, 2);
    const { accepted } = dag.raiseFloor(2, GC_DEPTH_ROUNDS + 2);
    expect(accepted.map(({ block }) => block.ref)).toEqual([young.ref]);
    expect(dag.suspendedCount).toBe(0);
    expect(dag.isMissing(refKey(nowhere))).toBe(false);
    for (const { index } of committee.validators) expect(dag.absentFor(index).size).toBe(0);
  });

  test('gcRound never goes back', () => {
    const dag = dagOf(rounds.flat());
    dag.collect(GC_DEPTH_ROUNDS + 3, 3);
    dag.collect(GC_DEPTH_ROUNDS + 1, 1);
    expect(dag.gcRound).toBe(3);
  });
});

describe('certified commits', () => {
  const rounds = makeFullRounds(kernels, committee, 3);

  test('put blocks in without their parents, and committed', () => {
    const dag = new Dag(kernels, committee);
    const block = rounds[2]![0]!;
    dag.admit(verified(rounds[2]![1]!));
    const { accepted } = dag.insertCommitted(verified(block));
    expect(accepted.map(({ committed }) => committed)).toEqual([true]);
    expect(dag.insertCommitted(verified(block)).accepted).toEqual([]);
    expect(dag.get(refKey(block.ref))?.committed).toBe(true);
  });

  test('accept what waited for them, and end the wait of a suspended block', () => {
    const dag = new Dag(kernels, committee);
    for (const block of rounds[1]!) dag.admit(verified(block));
    expect(dag.suspendedCount).toBe(4);
    for (const block of rounds[0]!.slice(0, 3)) dag.insertCommitted(verified(block));
    dag.insertCommitted(verified(rounds[1]![2]!));
    expect(dag.suspendedCount).toBe(3);
    expect(dag.insertCommitted(verified(rounds[0]![3]!)).accepted).toHaveLength(4);
  });

  test('have places of their own when the DAG is full', () => {
    const dag = new Dag(kernels, committee, MAX_COMMIT_BLOCKS + 4);
    for (const block of rounds[0]!) dag.admit(verified(block));
    expect(dag.isFull).toBe(true);
    expect(dag.admit(verified(rounds[1]![0]!)).accepted).toEqual([]);
    expect(dag.insertCommitted(verified(rounds[1]![0]!)).accepted).toHaveLength(1);
    expect(dag.size).toBe(5);
  });
});

describe('memory', () => {
  test('is short when ordering is more than 60 rounds ahead of certificates, or blocks more than 120', () => {
    const dag = new Dag(kernels, committee);
    dag.collect(2 * GC_DEPTH_ROUNDS, 0);
    expect(dag.isAheadOfProof).toBe(false);
    dag.collect(2 * GC_DEPTH_ROUNDS + 1, 0);
    expect(dag.isAheadOfProof).toBe(true);
    // The floor lies far below by nature, because it counts time too. Only the leaders' rounds matter.
    dag.raiseFloor(0, GC_DEPTH_ROUNDS + 1);
    expect(dag.isAheadOfProof).toBe(false);
    dag.admit(verified(makeBlock(kernels, committee, 3 * GC_DEPTH_ROUNDS + 1, 0)));
    expect(dag.isAheadOfProof).toBe(false);
    dag.admit(verified(makeBlock(kernels, committee, 3 * GC_DEPTH_ROUNDS + 2, 0)));
    expect(dag.isAheadOfProof).toBe(true);
  });

  test('is a reason for further rounds when the DAG holds three times as many blocks as a quiet network leaves', () => {
    const quiet = GC_DEPTH_ROUNDS * committee.size;
    const dag = new Dag(kernels, committee);
    for (let i = 0; i < 3 * quiet; i++) dag.admit(verified(makeBlock(kernels, committee, 1 + (i >> 3), i & 3)));
    for (let i = 0; dag.size < 3 * quiet; i++) {
      dag.admit(verified(makeBlock(kernels, committee, 1 + (i >> 2), i & 3, { timestampMs: 1 })));
    }
    const { focus, horizon } = new Pipeline({
      kernels,
      committee,
      schedule: leaderSchedule(kernels, committee),
      keysOf: noKeys,
      out: new Outbox([]),
      listener: { admitted: () => undefined, dropped: () => undefined, decided: () => undefined },
      snapshotEvery: 0,
    });
    const isReason = () => isNeeded({ dag, focus, horizon, closing: null }, new Mempool(new Uint8Array(16)));
    expect(isReason()).toBe(false);
    dag.admit(verified(makeBlock(kernels, committee, 3 * GC_DEPTH_ROUNDS, 0, { timestampMs: 2 })));
    expect(isReason()).toBe(true);
  });

  test('suffices when liars give each honest validator other blocks, and each links them before anybody is exposed', () => {
    /** In each round: one block of every honest validator, and one of each liar for every honest validator. */
    const held = (validators: number, rounds: number) => {
      const liars = Math.floor((validators - 1) / 3);
      return rounds * (validators - liars) * (1 + liars);
    };
    const seven = makeCommittee(kernels, { validators: 7 });
    const [honest, liars, rounds] = [[0, 1, 2, 3, 4], [5, 6], 6];
    const dag = new Dag(kernels, seven, MAX_COMMIT_BLOCKS + held(7, rounds) + 1);
    /** By honest validator: the newest blocks that the liars gave it. */
    const hidden = honest.map(() => liars.map((liar) => seven.genesisRefs[liar]!));
    let below = honest.map((author) => seven.genesisRefs[author]!);
    for (let round = 1; round <= rounds; round++) {
      for (const blocks of hidden) {
        const parents = [...below, ...blocks];
        const next = liars.map((liar) => {
          const timestampMs = hidden.indexOf(blocks);
          return makeBlock(kernels, seven, round, liar, { parents: ownFirst(parents, liar), timestampMs });
        });
        // Honest blocks need them, so they are requested.
        for (const block of next) dag.insertCommitted(verified(block));
        blocks.splice(0, blocks.length, ...refsOf(next));
      }
      const parents = below;
      const own = honest.map((author) =>
        makeBlock(kernels, seven, round, author, { parents: ownFirst(parents, author) }),
      );
      for (const block of own) expect(dag.admit(verified(block)).accepted).toHaveLength(1);
      below = refsOf(own);
    }
    expect(dag.size).toBe(held(7, rounds));
    // A full committee may need twice the rounds that can be ordered at least.
    expect(held(MAX_VALIDATORS, 2 * GC_DEPTH_ROUNDS)).toBeLessThan(MAX_DAG_BLOCKS - MAX_COMMIT_BLOCKS);
  });
});

describe('what the own newest block links', () => {
  test('is its whole history, reported once', () => {
    const rounds = makeFullRounds(kernels, committee, 3);
    const dag = dagOf(rounds.flat());
    const tip = dag.get(refKey(rounds[2]![0]!.ref))!;
    expect(dag.link([tip])).toHaveLength(9);
    expect(dag.link([tip])).toEqual([]);
    expect(dag.linkable(1, 4)?.block.ref).toEqual(rounds[2]![1]!.ref);
    expect(dag.linkable(0, 4)).toBeUndefined();
    expect(dag.linkable(1, 3)).toBeUndefined();
  });

  test('of an author who is ahead, the newest below the round; of an equivocator, nothing', () => {
    const rounds = makeFullRounds(kernels, committee, 3);
    const twin = child(3, refsOf(rounds[0]!), { timestampMs: 5, payload: makeProposals(kernels, 1) });
    const dag = dagOf([...rounds.flat(), twin]);
    expect(dag.linkable(1, 3)?.block.ref).toEqual(rounds[1]![1]!.ref);
    expect(dag.linkable(3, 3)).toBeUndefined();
    expect([...dag.uncommittedPayloads].map(({ block }) => block.ref)).toEqual([twin.ref]);
  });
});
