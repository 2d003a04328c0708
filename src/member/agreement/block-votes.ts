/**
 * Collects the votes on blocks with records. A decision keeps only the votes that came before it, so it mostly lacks one member. The blocks
 * have the later votes too.
 */
import { BoundedMap } from '../../common/bounded-map.ts';
import { OPINION } from '../../kernels/kernels.ts';
import { bitAt, digestKey } from '../../protocol/blocks/block.ts';
import { fits } from '../../protocol/blocks/header.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import type { AcceptedBlock, Vote } from '../../protocol/types.ts';

/** Blocks on which further votes are taken. */
const MAX_BLOCKS = 1024;

export interface BlockVote {
  /** An opinion for each proposal. */
  readonly verdicts: Uint8Array;
  /** Without scores, a vote says nothing about records that are decided by pooled score. */
  readonly hasScores: boolean;
}

interface Target {
  readonly count: number;
  /** One vote for each member, in the order of the committee. */
  readonly votes: (BlockVote | undefined)[];
}

export class BlockVotes {
  readonly #byDigest = new BoundedMap<string, Target>(MAX_BLOCKS);
  readonly #byPayload = new WeakMap<Payload, Target>();

  /** Keeps all votes on the blocks of `self`. On another member's block, it keeps only the vote of that member. */
  accepted({ ref, header, payload }: AcceptedBlock, self: number): void {
    if (payload.count > 0) {
      const target = { count: payload.count, votes: [] };
      this.#byDigest.set(digestKey(ref.digest), target);
      this.#byPayload.set(payload, target);
    }
    for (const vote of header.votes) {
      if (vote.target.author !== self && vote.target.author !== ref.author) continue;
      const target = this.#byDigest.get(digestKey(vote.target.digest));
      if (target !== undefined && fits(vote, target.count)) target.votes[ref.author] ??= voteOf(vote, target.count);
    }
  }

  /** Takes this node's opinion, which it casts only while the block is undecided. */
  judged(payload: Payload, self: number, vote: BlockVote): void {
    const target = this.#byPayload.get(payload);
    if (target !== undefined) target.votes[self] = vote;
  }

  /** Undefined for a block from before the start. */
  on(payload: Payload): Target['votes'] | undefined {
    return this.#byPayload.get(payload)?.votes;
  }
}

function voteOf({ rejects, abstains, logits }: Vote, count: number): BlockVote {
  const verdicts = new Uint8Array(count).fill(OPINION.APPROVE);
  for (let i = 0; i < abstains.length; i++) if (bitAt(abstains, i)) verdicts[i] = OPINION.ABSTAIN;
  for (let i = 0; i < rejects.length; i++) if (bitAt(rejects, i)) verdicts[i] = OPINION.REJECT;
  return { verdicts, hasScores: logits.length > 0 };
}
