/** Converts the votes in a block into the votes that the tally kernel counts. */
import { BALLOT_CONFIDENCE_BITS, OPINION, type TallyVote } from '../../kernels/kernels.ts';
import { bitAt } from '../../protocol/blocks/block.ts';
import type { Vote } from '../../protocol/types.ts';

const NO_BITS = new Uint8Array(0);
const FIRST_BIT = Uint8Array.of(1);

/** A proposal of a target that is decided by pooled score: its place in the payload, and its slot in the tally. */
export interface PooledSlot {
  readonly i: number;
  readonly slot: number;
}

/** The open proposals of one target. */
export interface TargetSlots {
  /** Slots by place in the payload; −1 for proposals that are not open, or are decided by pooled score. */
  readonly counted: Int32Array;
  readonly pooled: readonly PooledSlot[];
}

export function tallyVote(author: number, { confidence, rejects, abstains }: Vote, slots: Int32Array): TallyVote {
  return { author, confidence, slots, rejects: rejects.bytes, abstains: abstains.bytes };
}

/**
 * One vote for each proposal that is decided by pooled score. The byte that says how sure the author is takes the place of the confidence. A
 * vote without these bytes says nothing about such proposals.
 */
export function scoresOf(
  author: number,
  { logits, rejects, abstains }: Vote,
  pooled: readonly PooledSlot[],
): TallyVote[] {
  if (logits.length === 0) return [];
  return pooled.map(({ i, slot }) => {
    const opinion = bitAt(rejects, i) ? OPINION.REJECT : bitAt(abstains, i) ? OPINION.ABSTAIN : OPINION.APPROVE;
    return recast(slot, author, opinion * 2 ** BALLOT_CONFIDENCE_BITS + logits[i]!);
  });
}

/** Records that the author has voted. False when it had voted before. */
export function isFirst(voters: Uint8Array, author: number): boolean {
  const bit = 1 << (author & 7);
  if ((voters[author >> 3]! & bit) !== 0) return false;
  voters[author >> 3]! |= bit;
  return true;
}

/** Makes a vote that gives this ballot when the tally applies it. */
export function recast(slot: number, author: number, ballot: number): TallyVote {
  const opinion = ballot >> BALLOT_CONFIDENCE_BITS;
  return {
    author,
    confidence: ballot % 2 ** BALLOT_CONFIDENCE_BITS,
    slots: Int32Array.of(slot),
    rejects: opinion === OPINION.REJECT ? FIRST_BIT : NO_BITS,
    abstains: opinion === OPINION.ABSTAIN ? FIRST_BIT : NO_BITS,
  };
}
