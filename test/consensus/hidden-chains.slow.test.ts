/**
 * A liar gives a long chain of blocks to one honest validator alone. Once this validator links the newest of them, all others need the
 * whole chain before they can accept its next block.
 */
import { describe, expect, test } from 'vitest';
import { Dag } from '../../src/consensus/prism/dag.ts';
import { withHiddenHistory } from '../../src/consensus/prism/hidden-history.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { refKey } from '../../src/protocol/blocks/block.ts';
import { MAX_FETCH_REFS } from '../../src/protocol/constants.ts';
import type { Ref, SignedBlock, VerifiedBlock } from '../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeFullRounds, ownFirst } from '../support/chain.ts';
import { late } from '../support/late.ts';
import { Liar } from '../support/liar.ts';
import { Net } from '../support/net.ts';
import { IS_FULL_RUN } from '../support/seeds.ts';

const kernels = loadKernels();
const DEPTH = 150;

function netOf(validators: number): Net {
  const net = new Net(kernels, makeCommittee(kernels, { validators }), { skipsStartCheck: true });
  net.latencyMs = () => 3;
  net.workMs = 2;
  return net;
}

/** The block of this round, if there is one. */
function from(blocks: ReadonlyMap<number, Ref>, round: number): Ref[] {
  const ref = blocks.get(round);
  return ref ? [ref] : [];
}

describe('a hidden chain', () => {
  test('of a liar that never signs twice delays the others for a few round trips, and not for one per block', () => {
    const net = netOf(4);
    const honest = [0, 1, 2];
    let top = 1;
    let from = Number.POSITIVE_INFINITY;
    const liar: Liar = new Liar(net, 3, () => {
      while (liar.heardAt(top) >= 3) {
        top += 1;
        if (top < from) liar.say(honest, liar.block(top));
        if (top !== from + DEPTH) continue;
        for (let round = from; round <= top; round++) liar.say([0], liar.block(round));
      }
    });
    liar.start();
    liar.say(honest, liar.block(1));
    expect(late(net, honest, 200)).toBe(0);
    liar.answers = false;
    from = top + 1;
    expect(late(net, honest, 2_000)).toBe(0);
    expect(top).toBeGreaterThan(from + DEPTH);
  });

  test.runIf(IS_FULL_RUN)(
    'of a liar that signed twice, below a block of an accomplice that never did, stops nobody',
    () => {
      const net = netOf(7);
      const honest = [0, 1, 2, 3, 4];
      const exposed = new Liar(net, 6, () => undefined);
      let top = 1;
      let from = Number.POSITIVE_INFINITY;
      const liar: Liar = new Liar(net, 5, () => {
        while (liar.heardAt(top) >= honest.length) {
          top += 1;
          if (top !== from + DEPTH) {
            liar.say(honest, liar.block(top));
            continue;
          }
          let hidden: Ref = net.genesis.genesisRefs[6]!;
          for (let round = from; round < top; round++) {
            const below = honest.map((author) => liar.blockOf(round - 1, author)!.ref);
            const block = exposed.block(round, { parents: [hidden, ...below] });
            exposed.say([0], block);
            hidden = block.ref;
          }
          const below = honest.map((author) => liar.blockOf(top - 1, author)!.ref);
          liar.say([0], liar.block(top, { parents: [liar.last!.ref, ...below, hidden] }));
        }
      });
      liar.start();
      for (const i of honest) net.node(i).feed({ type: 'peerUp', peer: 6 as never });
      liar.say(honest, liar.block(1));
      for (const timestampMs of [1, 2]) {
        exposed.say(honest, exposed.block(1, { timestampMs, parents: ownFirst(net.genesis.genesisRefs, 6) }));
      }
      expect(late(net, honest, 200)).toBe(0);
      from = top + 1;
      expect(late(net, honest, 2_000)).toBe(0);
      expect(top).toBeGreaterThan(from + DEPTH);
    },
  );

  test('of a liar that signed twice, shown to one validator in time and linked by an accomplice, delays nobody', () => {
    const net = netOf(7);
    // Blocks must need longer than the validators, or they are never late.
    net.latencyMs = () => 25;
    const honest = [0, 1, 2, 3, 4];
    const exposed = new Liar(net, 6, () => undefined);
    const shown = new Map<number, Ref>();
    let top = 1;
    let isAttacking = false;
    const accomplice: Liar = new Liar(net, 5, () => {
      while (honest.filter((author) => accomplice.blockOf(top, author)).length >= 4) {
        const below = honest.flatMap((author) => accomplice.blockOf(top, author)?.ref ?? []);
        const quorum = [accomplice.last!.ref, ...below];
        top += 1;
        accomplice.say(
          isAttacking ? [0] : honest,
          accomplice.block(top, { parents: [...quorum, ...from(shown, top - 2)] }),
        );
        if (!isAttacking) continue;
        const next = exposed.block(top, { parents: [net.genesis.genesisRefs[6]!, ...quorum] });
        exposed.say([0], next);
        shown.set(top, next.ref);
      }
    });
    net.start(...honest);
    for (const i of honest) for (const peer of [5, 6]) net.node(i).feed({ type: 'peerUp', peer: peer as never });
    accomplice.say(honest, accomplice.block(1));
    for (const timestampMs of [1, 2]) {
      exposed.say(honest, exposed.block(1, { timestampMs, parents: ownFirst(net.genesis.genesisRefs, 6) }));
    }
    expect(late(net, honest, 200)).toBe(0);
    accomplice.answers = false;
    isAttacking = true;
    expect(late(net, honest, 2_000)).toBe(0);
    expect(shown.size).toBeGreaterThan(50);
  });

  test.runIf(IS_FULL_RUN)(
    'of a thousand blocks of two liars, below a block of an accomplice, is not linked in place of a late honest block',
    () => {
      const net = netOf(10);
      const honest = [0, 1, 2, 3, 4, 5, 6];
      const ears: NonNullable<Net['overhears']>[] = [];
      let top = 0;
      let isGoingOn = false;
      const goOn = () => {
        while (accomplice.heardAt(top + 1) >= honest.length) top += 1;
        if (!isGoingOn) return;
        const { ref: own } = accomplice.last!;
        const others = honest.slice(0, 6).flatMap((author) => accomplice.blockOf(own.round, author)?.ref ?? []);
        if (others.length === 6) accomplice.say([0], accomplice.block(own.round + 1, { parents: [own, ...others] }));
      };
      const [accomplice, ...exposed] = [7, 8, 9].map((self) => {
        const liar = new Liar(net, self, () => self === 7 && goOn());
        ears.push(net.overhears!);
        return liar;
      }) as [Liar, Liar, Liar];
      net.overhears = (...heard) => {
        for (const ear of ears) ear(...heard);
      };
      net.start(...honest);
      for (const i of honest) for (const peer of [7, 8, 9]) net.node(i).feed({ type: 'peerUp', peer: peer as never });
      expect(late(net, honest, 200)).toBe(0);

      let timestampMs = 0;
      const tree = (liar: Liar, round: number, depth: number): Ref => {
        const below = depth === 0 ? [] : exposed.map((each) => tree(each, round - 1, depth - 1));
        const isOwn = ({ author }: Ref) => author === liar.self;
        const own = below.find(isOwn) ?? net.genesis.genesisRefs[liar.self]!;
        const others = honest.map((author) => accomplice.blockOf(round - 1, author)!.ref);
        const parents = [own, ...others, ...below.filter((ref) => !isOwn(ref))];
        return liar.block(round, { parents, timestampMs: timestampMs++ }).ref;
      };
      tree(accomplice, top + 1, 9);
      accomplice.say([0], accomplice.last!);
      net.pass(10_000);
      expect(net.node(0).consensus.status().dagBlocks).toBeGreaterThan(1_000);

      // The link from 6 to 0 is slow while the network becomes idle. So 0 lacks the last block of 6, and nobody makes further blocks.
      isGoingOn = true;
      const slowUntilMs = net.nowMs + 400;
      net.latencyMs = (from, to) => (from.number === 6 && to.number === 0 ? Math.max(3, slowUntilMs - net.nowMs) : 3);
      expect(late(net, honest, 50)).toBe(0);
      expect(late(net, honest, 500)).toBe(0);
    },
  );
});

test('a block that brings in hidden blocks of an author that signed twice is not linked before they are', () => {
  const committee = makeCommittee(kernels, { validators: 7 });
  const [accomplice, liar] = [5, 6];
  const dag = new Dag(kernels, committee);
  const admit = (block: SignedBlock) => dag.admit(block as unknown as VerifiedBlock);
  const made = (round: number, author: number, below: readonly Ref[], timestampMs = 1) =>
    makeBlock(kernels, committee, round, author, { parents: ownFirst(below, author), timestampMs });
  for (const timestampMs of [1, 2]) admit(made(1, liar, committee.genesisRefs, timestampMs));
  expect(dag.isExposed(liar)).toBe(true);
  let below: readonly Ref[] = committee.genesisRefs;
  for (let round = 1; round <= 5; round++) {
    const blocks = [0, 1, 2, 3, 4, accomplice].map((author) => made(round, author, below));
    blocks.forEach(admit);
    below = blocks.map(({ ref }) => ref);
  }
  const hidden = made(1, liar, committee.genesisRefs, 3);
  const [honest, burdened] = [made(6, 0, below), made(6, accomplice, [...below, hidden.ref])];
  for (const block of [honest, burdened, hidden]) admit(block);
  expect(dag.find(burdened.ref)).toBeDefined();
  expect(dag.linkable(0, 7)?.key).toBe(refKey(honest.ref));
  expect(dag.linkable(accomplice, 7)).toBeUndefined();

  // It makes no difference that a block of such an author came in time: perhaps only this node has it.
  const shown = made(6, liar, below);
  const above = made(7, 1, [honest.ref, shown.ref]);
  for (const block of [shown, above]) admit(block);
  expect(dag.linkable(1, 8)).toBeUndefined();

  // The next block is clean as soon as an own block has linked the hidden one, although it came before that.
  const next = made(7, accomplice, [honest.ref, burdened.ref]);
  admit(next);
  expect(dag.linkable(accomplice, 8)).toBeUndefined();
  dag.link([dag.find(hidden.ref)!]);
  expect(dag.linkable(accomplice, 8)?.key).toBe(refKey(next.ref));
});

describe('the answer to a request for a block', () => {
  const committee = makeCommittee(kernels);
  const verified = (block: SignedBlock) => block as unknown as VerifiedBlock;

  test('brings the blocks below it that others may lack, and none that they have linked', () => {
    const dag = new Dag(kernels, committee);
    const rounds = makeFullRounds(kernels, committee, 90).map((blocks) => blocks.slice(0, 3));
    for (const [i, blocks] of rounds.entries()) {
      const below = i === 0 ? committee.genesisRefs : rounds[i - 1]!.map(({ ref }) => ref);
      rounds[i] = blocks.map(({ ref }) =>
        makeBlock(kernels, committee, ref.round, ref.author, { parents: ownFirst(below, ref.author) }),
      );
      for (const block of rounds[i]!) dag.admit(verified(block));
    }
    const hidden: SignedBlock[] = [];
    for (let round = 2; round <= 90; round++) {
      const below = rounds[round - 2]!.map(({ ref }) => ref);
      const own = hidden.at(-1)?.ref ?? committee.genesisRefs[3]!;
      hidden.push(makeBlock(kernels, committee, round, 3, { parents: [own, ...below] }));
      dag.admit(verified(hidden.at(-1)!));
    }
    const answer = (block: SignedBlock) =>
      withHiddenHistory(dag, dag.get(refKey(block.ref))!, committee.validity, MAX_FETCH_REFS).map(({ key }) => key);
    expect(answer(hidden.at(-1)!)).toEqual(
      hidden
        .slice(-MAX_FETCH_REFS)
        .reverse()
        .map(({ ref }) => refKey(ref)),
    );
    expect(answer(rounds[50]![0]!)).toEqual([refKey(rounds[50]![0]!.ref)]);
  });
});
