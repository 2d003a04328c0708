/**
 * Nodes differ in how far back they hold the DAG. A liar makes one node accept a block that the others cannot accept. The others must still be
 * able to accept the next blocks of this node, or the network stops.
 */
import { describe, expect, test, vi } from 'vitest';
import { loadKernels } from '../../src/kernels/load.ts';
import { leaderSchedule } from '../../src/protocol/committee/committee.ts';
import type { CommitVote, Ref, SignedBlock } from '../../src/protocol/types.ts';
import { makeCommittee, makeProposals } from '../support/chain.ts';
import { Liar } from '../support/liar.ts';
import { Net } from '../support/net.ts';

// Without a limit in time, gcRound is always 60 rounds below the newest leader, so these tests need few rounds.
vi.mock('../../src/protocol/constants.ts', async (original) => ({ ...(await original<object>()), GC_DEPTH_MS: 0 }));

const kernels = loadKernels();
const committee = makeCommittee(kernels);
const { leader } = leaderSchedule(kernels, committee);
const [A, B, C, D] = [0, 1, 2, 3] as const;
const HONEST = [A, B, C] as const;

/** The first round above 100 that the liar leads while honest validators lead the rounds around it. */
const led = Array.from({ length: 300 }, (_, i) => 101 + i).find((round) => {
  const around = [-2, -1, 1, 2, 3, 4, 5].map((distance) => Number(leader(round + distance, 0)));
  return Number(leader(round, 0)) === D && !around.includes(D);
}) as number;

/** A liar that is silent until it acts after the honest blocks of some round. */
class EdgeLiar extends Liar {
  readonly #done = new Set<string>();

  constructor(listen: (liar: EdgeLiar) => void) {
    super(new Net(kernels, committee), D, () => listen(this));
  }

  /** Once, when all honest blocks of `round` are out. */
  after(round: number, work: () => void): void {
    if (this.heardAt(round) === HONEST.length) this.once(String(round), work);
  }

  once(name: string, work: () => void): void {
    if (this.#done.has(name)) return;
    this.#done.add(name);
    work();
  }

  /** A block of the liar with this own parent; its genesis ref if not given. */
  on(
    round: number,
    own: Ref = committee.genesisRefs[D]!,
    commitVotes: readonly CommitVote[] = [],
    timestampMs = Math.floor(this.net.nowMs),
  ): SignedBlock {
    const others = HONEST.map((author) => this.blockOf(round - 1, author)!.ref);
    return this.block(round, { parents: [own, ...others], commitVotes, timestampMs });
  }

  /** Lets the honest nodes work for two seconds, and calls `each` again and again meanwhile. Returns what becomes of one more proposal at each of them. */
  decides(each: () => void = () => undefined): (string | undefined)[] {
    const { net } = this;
    this.start();
    const proposals = makeProposals(kernels, 300, 5, committee.genesisTimeMs + 50_000);
    for (const proposal of proposals.slice(0, 240)) {
      net.node(HONEST[proposals.indexOf(proposal) % 3]!).submit(proposal);
      net.pass(8);
      each();
    }
    const last = proposals.slice(-3);
    for (const i of HONEST) net.node(i).submit(last[i]!);
    net.pass(20_000);
    return last.map((proposal) => net.node(B).decisionOn(proposal));
  }

  /** True when a node signed a block that has this one as a parent. */
  isLinked(by: number, { ref }: SignedBlock): boolean {
    const parents = this.net
      .node(by)
      .eventsOf('emitted')
      .flatMap(({ block }) => block.header.parents);
    return parents.some(({ digest }) => String(digest) === String(ref.digest));
  }

  /** True when a node accepted this block. */
  isTaken(by: number, { ref }: SignedBlock): boolean {
    const accepted = this.net.node(by).eventsOf('accepted');
    return accepted.some(({ block }) => String(block.ref.digest) === String(ref.digest));
  }
}

const nobodys = (led + 3) as Ref['round'];
const nothing = { round: led - 60, author: D, digest: new Uint8Array(32).fill(7) } as unknown as Ref;

describe('a block on a ref to nothing at the edge of the DAG', () => {
  test.each([
    ['directly', [], false],
    ['through blocks that are no further apart than honest ones', [led - 32, led - 4], false],
    ['directly, with two other blocks for the others in the slot that counts', [], true],
  ])('stops nobody: %s', (_, between, fillsSlot) => {
    let leads: SignedBlock | undefined;
    const liar = new EdgeLiar((says) => {
      says.after(led - 1, () => {
        leads = says.on(led);
        says.say([C], leads);
      });
      says.after(led + 3, () => {
        const pipeline: SignedBlock[] = [];
        for (const round of [...between, led + 3]) pipeline.push(says.on(round, pipeline.at(-1)?.ref ?? nothing));
        for (const block of [...pipeline, says.on(led + 1)]) says.say([A], block);
        if (!fillsSlot) return;
        for (const timestampMs of [1, 2]) says.say([B, C], says.on(led + 1, leads!.ref, [], timestampMs));
      });
    });
    expect(liar.decides()).toEqual(['APPROVED', 'APPROVED', 'APPROVED']);
  });

  test.each([
    ['', false],
    [', and all of them lose power then', true],
  ])('stops nobody where one node alone was helped to the certificate that makes it acceptable%s', (_, losesPower) => {
    let taken: SignedBlock | undefined;
    const liar = new EdgeLiar((says) => {
      says.after(led - 1, () => says.say([C], says.on(led)));
      says.after(led + 2, () => {
        says.say(HONEST, says.on(led + 2));
        says.say([A, B], says.on(led + 1));
      });
      const votes = says.blockOf(led + 5, A)?.header.commitVotes;
      if (!votes) return;
      says.once('votes', () => {
        taken = says.on(led + 5, nothing);
        // The header that completes the certificate never enters the DAG: what it stands on does not exist.
        for (const block of [says.on(led + 4, { ...nothing, round: nobodys }, votes), taken]) says.say([A], block);
      });
    });
    const blackOut = (): void => {
      if (!losesPower || !taken || !liar.isLinked(A, taken)) return;
      liar.once('power', () => {
        for (const i of HONEST) liar.net.node(i).losePower();
        for (const i of HONEST) liar.net.node(i).start();
      });
    };
    expect(liar.decides(blackOut)).toEqual(['APPROVED', 'APPROVED', 'APPROVED']);
    expect(liar.isTaken(A, taken!)).toBe(true);
    expect(liar.isTaken(B, taken!)).toBe(true);
  });
});
