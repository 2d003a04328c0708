import type { MissingCause } from '../../client/events.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import type { BlockDigest, Vote } from '../../protocol/types.ts';

/** Counts the blocks that this node was asked to judge and did not vote on. */
export class MissingVotes {
  readonly counts: Record<MissingCause, number> = { decided: 0, late: 0, backlog: 0, failed: 0, noModel: 0 };
  /** Blocks with an opinion that is not in an own block yet. */
  readonly #uncast = new Map<string, BlockDigest>();
  readonly #isWanted: (digest: BlockDigest) => boolean;

  /** `isWanted`: true while the consensus would still cast a vote on the block. */
  constructor(isWanted: (digest: BlockDigest) => boolean) {
    this.#isWanted = isWanted;
  }

  /** The models have judged a block. `isLate`: they took longer than the voting window. */
  formed(digest: BlockDigest, isLate: boolean): void {
    if (this.#isWanted(digest)) this.#uncast.set(digestKey(digest), digest);
    else this.counts[isLate ? 'late' : 'decided'] += 1;
  }

  /** An own block has these votes. */
  cast(votes: readonly Vote[]): void {
    for (const { target } of votes) this.#uncast.delete(digestKey(target.digest));
    this.sweep();
  }

  /** Counts the opinions that the consensus has dropped. */
  sweep(): void {
    for (const [key, digest] of this.#uncast) {
      if (this.#isWanted(digest)) continue;
      this.#uncast.delete(key);
      this.counts.decided += 1;
    }
  }
}
