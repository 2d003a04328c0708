/** The places for open proposals and for remembered ids have bounds, which are small here. */

import { expect, test, vi } from 'vitest';
import { readDecidedIds } from '../../../src/consensus/focus/decided-ids.ts';
import { Focus } from '../../../src/consensus/focus/focus.ts';
import { ReplayGuard } from '../../../src/consensus/focus/replay-guard.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import type { AcceptedBlock, Block, CommitIndex, IdentifiedProposal, Ref } from '../../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeProposals, makeVote } from '../../support/chain.ts';
import { noKeys } from '../../support/proposal-lists.ts';

const PLACES = 64;
vi.mock('../../../src/protocol/constants.ts', async (original) => {
  return { ...(await original<object>()), MAX_OPEN_PROPOSALS: 64, MAX_REMEMBERED_IDS: 64 };
});

const kernels = loadKernels({ kind: 'twin' });
const committee = makeCommittee(kernels);
const LIAR = 3;

class Bench {
  readonly focus: Focus;
  #round = 1;

  constructor(guard?: ReplayGuard) {
    this.focus = new Focus(kernels, committee, noKeys, guard);
  }

  /** One commit with these blocks. Returns how many proposals were decided. */
  commit(...blocks: readonly Block[]): number {
    this.#round += 1;
    const leader = { round: this.#round, author: 0, digest: new Uint8Array(32) } as unknown as Ref;
    const timestampMs = committee.genesisTimeMs + this.#round;
    const index = this.#round as CommitIndex;
    return this.focus.apply({ index, leader, timestampMs, blocks: blocks as AcceptedBlock[] }).decisions.length;
  }

  /** A block of `author` with these proposals is committed. Returns how many of them are open now. */
  open(author: number, payload: readonly IdentifiedProposal[]): number {
    const before = this.focus.openCount;
    this.commit(makeBlock(kernels, committee, 1, author, { payload }));
    return this.focus.openCount - before;
  }

  /** Everybody rejects what a block of `author` opens. Returns how many proposals were decided. */
  reject(author: number, payload: readonly IdentifiedProposal[]): number {
    const block = makeBlock(kernels, committee, 1, author, { payload });
    this.commit(block);
    const votes = [makeVote(block.ref, new Array<boolean>(payload.length).fill(true))];
    return this.commit(...[0, 1, 2].map((voter) => makeBlock(kernels, committee, 2, voter, { votes })));
  }
}

test('a liar that opens as many proposals as it can leaves each other author its share of the places', () => {
  const bench = new Bench();
  expect(bench.open(LIAR, makeProposals(kernels, 2 * PLACES, 1))).toBe(PLACES / 2);
  for (const author of [0, 1, 2]) {
    expect(bench.open(author, makeProposals(kernels, PLACES, 10 + author))).toBe(PLACES / 8);
  }
});

test('a liar whose decided proposals fill the memory of ids leaves each other author its share of it', () => {
  const bench = new Bench();
  expect(bench.reject(LIAR, makeProposals(kernels, PLACES / 2, 1))).toBe(PLACES / 2);
  expect(bench.reject(LIAR, makeProposals(kernels, PLACES / 2, 2))).toBe(0);
  expect(bench.reject(1, makeProposals(kernels, PLACES / 8, 3))).toBe(PLACES / 8);
  expect(bench.reject(1, makeProposals(kernels, PLACES / 8, 4))).toBe(0);
});

test('a member that gets the place of a removed liar has a share of its own, also after a restart', () => {
  const guard = new ReplayGuard(kernels, new Uint8Array(16));
  const bench = new Bench(guard);
  const [liar, next] = [0, 1];
  bench.reject(liar, makeProposals(kernels, PLACES / 2, 1));
  expect(bench.reject(next, makeProposals(kernels, 2, 2))).toBe(2);
  guard.decided.reseat([-1, 0, 1, 2]);
  const restored = new ReplayGuard(kernels, new Uint8Array(16));
  for (const bytes of guard.decided.records()) for (const each of readDecidedIds(bytes)) restored.decided.add(each);
  for (const each of [guard, restored]) {
    const later = new Bench(each);
    expect([0, 1, 2, 3].map((author) => each.decided.countOf(author))).toEqual([2, 0, 0, 0]);
    expect(later.reject(0, makeProposals(kernels, PLACES / 8 - 2, 3))).toBe(PLACES / 8 - 2);
    expect(later.reject(0, makeProposals(kernels, 1, 4))).toBe(0);
  }
});
