/** Liars that signed two blocks of one round go on making blocks, and see to it that honest blocks bring these along. */
import { describe, expect, test } from 'vitest';
import { EVIDENCE_AGAIN_MS } from '../../src/consensus/limits.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import type { Ref } from '../../src/protocol/types.ts';
import { makeBlock, makeCommittee, ownFirst } from '../support/chain.ts';
import { ConsensusDriver } from '../support/consensus-driver.ts';
import { late } from '../support/late.ts';
import { Liar } from '../support/liar.ts';
import { Net } from '../support/net.ts';

const kernels = loadKernels();

/** The last `liars` validators are liars. `speak` is called in each round, with the honest blocks of the round before. */
function attacked(validators: number, liars: number, speak: (round: number, below: readonly Ref[]) => void) {
  const net = new Net(kernels, makeCommittee(kernels, { validators }));
  net.latencyMs = () => 25;
  net.workMs = 2;
  const honest = Array.from({ length: validators - liars }, (_, i) => i);
  const ears: NonNullable<Net['overhears']>[] = [];
  let top = 1;
  const goOn = () => {
    // One honest validator may be away.
    while (honest.filter((author) => ring[0]!.blockOf(top, author)).length >= honest.length - 1) {
      const below = honest.flatMap((author) => ring[0]!.blockOf(top, author)?.ref ?? []);
      top += 1;
      speak(top, below);
    }
  };
  const ring: Liar[] = Array.from({ length: liars }, (_, i) => {
    const liar = new Liar(net, honest.length + i, () => i === 0 && goOn());
    liar.answers = false;
    ears.push(net.overhears!);
    return liar;
  });
  net.overhears = (...heard) => {
    for (const ear of ears) ear(...heard);
  };
  const meet = (i: number) => {
    for (const { self } of ring) net.node(i).feed({ type: 'peerUp', peer: self as never });
  };
  net.start(...honest);
  honest.forEach(meet);
  for (const liar of ring) liar.say(honest, liar.block(1));
  return { net, honest, ring, meet };
}

describe('a network goes on at its pace', () => {
  test('after an honest validator was away, although quorums needed an exposed author meanwhile', () => {
    let isSilent = false;
    const last = new Map<number, Ref>();
    const { net, honest, ring, meet } = attacked(7, 2, (round, below) => {
      const [accomplice, exposed] = ring as [Liar, Liar];
      const own = isSilent ? [] : [accomplice.last!.ref];
      if (!isSilent) accomplice.say(honest, accomplice.block(round, { parents: [...own, ...below] }));
      for (const to of honest) {
        // Another block for each honest validator.
        const before = last.get(to);
        const first = before?.round === round - 1 ? before : net.genesis.genesisRefs[exposed.self]!;
        const block = exposed.block(round, { parents: [first, ...below, ...own], timestampMs: to });
        last.set(to, block.ref);
        exposed.say([to], block);
      }
    });
    expect(late(net, honest, 1_000)).toBe(0);
    net.node(4).stop();
    isSilent = true;
    net.pass(2_000);
    net.node(4).start();
    meet(4);
    net.pass(4_000);
    expect(late(net, honest, 2_000)).toBe(0);
  });

  test('while liars expose themselves one after the other, each with another block for each honest validator', () => {
    let fromMs = Number.POSITIVE_INFINITY;
    const spent = new Set<Liar>();
    const { net, honest, ring } = attacked(10, 3, (round, below) => {
      for (const [i, liar] of ring.entries()) {
        if (spent.has(liar)) continue;
        const isItsTurn = net.nowMs >= fromMs + i * 400;
        const parents = [liar.last!.ref, ...below];
        if (!isItsTurn) liar.say(honest, liar.block(round, { parents }));
        else for (const to of honest) liar.say([to], liar.block(round, { parents, timestampMs: to }));
        if (isItsTurn) spent.add(liar);
      }
    });
    const roundsIn = (ms: number) => {
      const { highestRound } = net.node(0).consensus.status();
      late(net, honest, ms - 500);
      return net.node(0).consensus.status().highestRound - highestRound;
    };
    const before = roundsIn(1_500);
    fromMs = net.nowMs;
    expect(roundsIn(1_500)).toBeGreaterThan(before / 2);
    expect(spent.size).toBe(3);
  });
});

test('a validator that links the block of an accomplice is sent the evidence against the author below it', () => {
  const committee = makeCommittee(kernels, { validators: 7 });
  const [victim, accomplice, exposed] = [1, 5, 6];
  const made = (round: number, author: number, below: readonly Ref[], timestampMs = 1) =>
    makeBlock(kernels, committee, round, author, { parents: ownFirst(below, author), timestampMs });
  const consensus = new ConsensusDriver(kernels, committee);
  consensus.start();
  consensus.connect(1, 2, 3, 4, 5, 6);
  const twins = [1, 2].map((timestampMs) => made(1, exposed, committee.genesisRefs, timestampMs));
  const first = [1, 2, 3, 4, accomplice].map((author) => made(1, author, committee.genesisRefs));
  const brings = made(
    2,
    accomplice,
    [...first, twins[1]!].map(({ ref }) => ref),
  );
  const second = [2, 3, 4].map((author) =>
    made(
      2,
      author,
      first.map(({ ref }) => ref),
    ),
  );
  const links = made(
    2,
    victim,
    first.map(({ ref }) => ref),
  );
  for (const block of [...twins, ...first, brings, ...second, links]) consensus.deliver(block);
  // The first blocks linked the genesis of that author, so everybody was sent the evidence once.
  consensus.pass(EVIDENCE_AGAIN_MS);
  consensus.outputs.length = 0;
  consensus.deliver(
    made(
      3,
      victim,
      [links, brings, ...second].map(({ ref }) => ref),
    ),
  );
  const evidence = consensus.sent('evidence');
  expect(evidence.map(({ to, message }) => [to, message.evidence.first.fields.author])).toEqual([[victim, exposed]]);
});
