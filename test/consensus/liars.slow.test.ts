/**
 * One liar against three honest nodes, which are all up or come back after a moment. Without the rule that ends it, each of these attacks
 * stops the network for good or makes it many times slower.
 */
import { describe, expect, test } from 'vitest';
import { loadKernels } from '../../src/kernels/load.ts';
import { bitlistOf, compareRefs, digestKey } from '../../src/protocol/blocks/block.ts';
import type { Parameters } from '../../src/protocol/committee/genesis.ts';
import type { PeerNumber, Ref, SignedBlock, Vote } from '../../src/protocol/types.ts';
import { makeCommittee, makeProposals } from '../support/chain.ts';
import { Liar } from '../support/liar.ts';
import { Net, type NetNode } from '../support/net.ts';
import { makeUpgrade } from '../support/upgrades.ts';

const kernels = loadKernels();
const [A, B, C, D] = [0, 1, 2, 3] as const;
/** How long a message takes. */
const HOP_MS = 3;

class Bench {
  readonly net: Net;
  /** How much longer each message from and to C takes, in milliseconds; null: C is disconnected. */
  lag: () => number | null = () => 0;
  #given = 0;

  constructor(parameters: Partial<Parameters> = {}) {
    this.net = new Net(kernels, makeCommittee(kernels, { validators: 4, parameters }), { skipsStartCheck: true });
    const isOfC = (...nodes: NetNode[]) => nodes.some(({ number }) => number === C);
    this.net.latencyMs = (from, to) => HOP_MS + (isOfC(from, to) ? (this.lag() ?? 0) : 0);
    this.net.workMs = 2;
    this.net.lost = (from, to) => this.lag() === null && isOfC(from, to);
  }

  /** Gives a proposal to each of these nodes every 50 ms. Returns the share that its node had not seen decided `withinMs` later. */
  late(ms: number, withinMs: number, who: readonly number[] = [A, B, C]): number {
    const { net } = this;
    const open: { node: NetNode; key: string; atMs: number }[] = [];
    let late = 0;
    const look = () => {
      while (open[0] && open[0].atMs + withinMs <= net.nowMs) {
        const { node, key } = open.shift()!;
        if (node.pending.has(key)) late += 1;
      }
    };
    const before = this.#given;
    for (let passed = 0; passed < ms; passed += 50) {
      for (const number of who) {
        const [proposal] = makeProposals(kernels, 1, 1_000 + this.#given++, this.soon);
        net.node(number).submit(proposal!);
        open.push({ node: net.node(number), key: digestKey(proposal!.id), atMs: net.nowMs });
      }
      net.pass(50);
      look();
    }
    for (; open.length > 0; look()) net.pass(50);
    return late / (this.#given - before);
  }

  /** How many proposals expired at these nodes. */
  expired(who: readonly number[]): number {
    const decisions = who
      .flatMap((number) => this.net.node(number).eventsOf('executed'))
      .flatMap((e) => [...e.decisions]);
    return decisions.filter(({ decision }) => decision === 'EXPIRED').length;
  }

  get soon(): number {
    return Math.floor(this.net.nowMs) + 30_000;
  }

  /** Disconnects C, and tells all nodes. */
  away(): void {
    this.lag = () => null;
    for (const i of [A, B, D]) this.net.node(C).feed({ type: 'peerDown', peer: i as unknown as PeerNumber });
    for (const i of [A, B]) this.net.node(i).feed({ type: 'peerDown', peer: C as unknown as PeerNumber });
  }

  back(): void {
    this.lag = () => 0;
    for (const i of [A, B]) this.net.connect(this.net.node(C), this.net.node(i));
  }
}

describe('nobody is slowed down much by a liar that', () => {
  test.each([1, 4])(
    'tells each block to one honest node, and answers nobody (%i leaders a round)',
    (leadersPerRound) => {
      const bench = new Bench({ leadersPerRound });
      let top = 1;
      let whispers = false;
      const liar = new Liar(bench.net, D, () => {
        while (liar.heardAt(top) >= (whispers ? 2 : 3)) {
          top += 1;
          liar.say(whispers ? [top % 3] : liar.others, liar.block(top));
        }
      });
      liar.start();
      liar.say(liar.others, liar.block(1));
      bench.late(500, 200);
      whispers = true;
      liar.answers = false;
      bench.late(1_000, 300);
      expect(bench.late(4_000, 300)).toBeLessThan(0.05);
    },
  );

  test('comes just before the leader timeout whenever it leads', () => {
    const bench = new Bench({ leadersPerRound: 4 });
    let top = 1;
    let isLate = false;
    const liar = new Liar(bench.net, D, () => {
      while (liar.heardAt(top) >= 3) {
        top += 1;
        liar.say(liar.others, liar.block(top), isLate ? 240 : 0);
      }
    });
    liar.start();
    liar.say(liar.others, liar.block(1));
    bench.late(500, 200);
    isLate = true;
    bench.late(1_500, 200);
    expect(bench.late(5_000, 200)).toBeLessThan(0.2);
  });

  test('signs two blocks of one round, once, while an honest node has a link that is slow now and then', () => {
    const bench = new Bench();
    let top = 1;
    let twin = false;
    let enough = 3;
    const liar = new Liar(bench.net, D, () => {
      while (liar.heardAt(top) >= enough) {
        top += 1;
        const own = liar.last;
        liar.say(liar.others, liar.block(top, { commitVotes: liar.listed(A) }));
        if (!twin) continue;
        twin = false;
        const next = liar.last;
        liar.last = own;
        liar.say(liar.others, liar.block(top, { timestampMs: Math.floor(bench.net.nowMs) + 1 }), 1);
        liar.last = next;
      }
    });
    liar.start();
    liar.say(liar.others, liar.block(1));
    bench.late(500, 200);
    [twin, enough] = [true, 2];
    bench.lag = () => (bench.net.nowMs % 600 < 300 ? 150 : 0);
    expect(bench.late(6_000, 500, [A, B])).toBeLessThan(0.05);
  });

  test('makes fast rounds and votes on nothing, while an honest node is more than 60 rounds away', () => {
    const bench = new Bench();
    let top = 1;
    const liar = new Liar(bench.net, D, () => {
      while (liar.blockOf(top, A) && liar.blockOf(top, B)) {
        top += 1;
        liar.say(liar.others, liar.block(top, { commitVotes: liar.listed(A) }));
      }
    });
    liar.start();
    liar.say(liar.others, liar.block(1));
    bench.late(500, 200);
    bench.lag = () => 400;
    bench.late(4_000, 3_000);
    expect(bench.late(3_000, 3_000)).toBe(0);
    expect(bench.expired([A, B, C])).toBe(0);
  });
});

describe('when a node comes back that was away, the network goes on, although a liar', () => {
  /** A liar that makes rounds with A and B, and with C unless C is away. `speak` makes its next block; undefined: it is silent from now on. */
  function helper(bench: Bench, speak: (liar: Liar, round: number) => SignedBlock | undefined): Liar {
    let top = 1;
    let isSilent = false;
    const liar: Liar = new Liar(bench.net, D, () => {
      while (!isSilent && liar.heardAt(top) >= (bench.lag() === null ? 2 : 3)) {
        top += 1;
        const block = speak(liar, top);
        if (block) liar.say(liar.others, block);
        isSilent = block === undefined;
      }
    });
    liar.start();
    liar.say(liar.others, liar.block(1));
    return liar;
  }

  test('gave each of the others another block per round meanwhile', () => {
    const bench = new Bench();
    helper(bench, (self, round) => {
      if (bench.net.node(A).consensus.status().commitIndex > 250) return undefined;
      const own = self.last;
      for (const other of bench.lag() === null ? [A, B] : []) {
        self.say([other], self.block(round, { timestampMs: Math.floor(bench.net.nowMs) + 1 + other }));
        self.last = own;
      }
      return self.block(round, { commitVotes: self.listed(A) });
    });
    bench.late(500, 200);
    bench.away();
    bench.late(2_000, 0, [A, B]);
    bench.back();
    bench.late(1_000, 0);
    expect(bench.late(1_000, 1_000)).toBe(0);
  });

  test('let the epoch end where no certificate is near', () => {
    const bench = new Bench({ leadersPerRound: 4 });
    const { net } = bench;
    const a = net.node(A);
    let lists = true;
    const opinions: Vote[] = [];
    const liar = helper(bench, (self, round) => {
      if (a.consensus.status().epoch > 0) return undefined;
      const isClosed = a.commits.at(-1)?.commit.nextCommitteeHash.join() !== net.genesis.hash.join();
      const votes = opinions.splice(0).sort((x, y) => compareRefs(x.target, y.target));
      return self.block(round, { votes, commitVotes: lists || isClosed ? self.listed(A) : [] });
    });
    liar.hears = ({ ref, header, payload }) => {
      const nothing = bitlistOf([]);
      if (header.epoch === 0 && payload.count > 0)
        opinions.push({
          target: ref,
          confidence: 9_000,
          rejects: nothing,
          logits: new Uint8Array(0),
          abstains: nothing,
        });
    };
    bench.late(500, 200);
    bench.away();
    lists = false;
    const from = a.consensus.status().commitIndex;
    for (let ms = 0; ms < 3_000 && a.consensus.status().commitIndex < from + 138; ms++) net.pass(1);
    const parameters = { ...net.genesis.parameters, openMs: 2_500 };
    a.submit(makeUpgrade(kernels, net.genesis, { parameters }, { expiryMs: Math.floor(net.nowMs) + 40_000 }));
    bench.late(2_000, 0, [A, B]);
    bench.back();
    bench.late(3_000, 0);
    expect(bench.late(1_000, 1_000)).toBe(0);
    expect([A, B, C].map((i) => net.node(i).consensus.status().epoch)).toEqual([1, 1, 1]);
  });

  test('gave the others a block on nothing after a time without certificates, and shows it their newest blocks first', () => {
    const bench = new Bench({ leadersPerRound: 4 });
    const { net } = bench;
    const [a, b] = [net.node(A), net.node(B)];
    const hole = { from: Number.POSITIVE_INFINITY, rounds: 55 };
    let behindFrom = Number.POSITIVE_INFINITY;
    let last = 0;
    const liar = helper(bench, (self, round) => {
      if (last > 0) return undefined;
      if (a.commits.length > behindFrom + 1_050) hole.from = Math.min(hole.from, round);
      if (round < hole.from + hole.rounds + 8) {
        const isInHole = round >= hole.from && round < hole.from + hole.rounds;
        return self.block(round, { commitVotes: isInHole ? [] : self.listed(A) });
      }
      last = round;
      const floor = Math.min(...[a, b].map(({ consensus }) => consensus.status().floorRound));
      const nothing = { round: floor, author: C, digest: new Uint8Array(32).fill(7) } as unknown as Ref;
      const below = [A, B].map((author) => self.blockOf(round - 1, author)!.ref);
      return self.block(
        round,
        { parents: [self.last!.ref, ...below, nothing] },
        makeProposals(kernels, 1, 7, bench.soon),
      );
    });
    bench.late(500, 200);
    bench.away();
    behindFrom = net.node(C).commits.length;
    for (let i = 0; i < 100 && last === 0; i++) bench.late(100, 0, [A, B]);
    bench.late(500, 0, [A, B]);
    expect(last).toBeGreaterThan(0);
    bench.lag = () => 0;
    net.node(C).feed({ type: 'peerUp', peer: D as unknown as PeerNumber });
    for (let round = last + 2; round >= hole.from - 4; round--) {
      for (const author of [A, B]) {
        const block = liar.blockOf(round, author);
        if (block) liar.say([C], block);
      }
    }
    net.pass(HOP_MS + 1);
    bench.back();
    bench.late(3_000, 0);
    expect(bench.late(1_000, 1_000)).toBe(0);
  });
});
