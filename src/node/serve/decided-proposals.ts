import type { IdentifiedProposal } from '../../protocol/types.ts';
import { TokenBucket } from '../../qzmq/token-bucket.ts';
import type { Clock } from '../clock.ts';
import { type BlockSources, PacedBlocks } from './paced-blocks.ts';
import { searchedCommits } from './votes.ts';

/**
 * Bytes of blocks that are read in a second because of labels. Each label of an old proposal makes every node search its store. Each member
 * has an equal share. Fewer than a third of the members are liars, and they can use a tenth of a node's time.
 */
const BYTES_PER_SECOND = 16 * 1024 * 1024;
/** A search for a decision takes as much time as it takes to read about this many bytes of blocks. It counts for the same limits. */
const SEARCH_BYTES = 16 * 1024;
/** Bytes that one member may cause to be read after a pause, with the default voting window. It grows with the commits to search. */
const BURST_BYTES = 4 * 1024 * 1024;

interface Sources extends BlockSources {
  readonly clock: Clock;
  /** The voting window in milliseconds. Default: the usual one. */
  readonly openMs?: () => number;
  /** Number of members of the committee. */
  readonly members: () => number;
}

/** Finds decided proposals that other proposals, such as labels, refer to. */
export class DecidedProposals {
  readonly #sources: Sources;
  readonly #blocks: PacedBlocks;
  readonly #budgets = new Map<number, { readonly burst: number; readonly bucket: TokenBucket }>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#blocks = new PacedBlocks(sources);
  }

  /**
   * Returns a decided proposal. Undefined if it is not decided, if its body was deleted, if the search would take too long, or if the node
   * stops. `member`: the member that signed the reference. Anybody may carry it in a block.
   */
  async find(id: Uint8Array, member: number): Promise<IdentifiedProposal | undefined> {
    const budget = this.#budgetOf(member);
    const { store, clock, isStopped } = this.#sources;
    if (!budget.hasToken(clock.now())) return undefined;
    budget.take(SEARCH_BYTES);
    const last = store.decision(id)?.commitIndex ?? 0;
    const end = Math.max(0, last - searchedCommits(this.#sources.openMs?.()));
    const search = { bytesLeft: 0 };
    for (let index = last; index > end && budget.hasToken(clock.now()) && !isStopped(); index--) {
      for await (const { bytes, payload } of this.#blocks.of(index, search)) {
        budget.take(bytes.length);
        const position = payload.positionOf(id);
        if (position >= 0) {
          const found = payload.at(position);
          return found.proposal.deletedBytes === undefined ? found : undefined;
        }
        if (!budget.hasToken(clock.now())) return undefined;
      }
    }
    return undefined;
  }

  #budgetOf(member: number): TokenBucket {
    const { members, openMs } = this.#sources;
    const burst = (BURST_BYTES * searchedCommits(openMs?.())) / searchedCommits();
    const known = this.#budgets.get(member);
    if (known?.burst === burst) return known.bucket;
    const bucket = new TokenBucket(BYTES_PER_SECOND / members(), burst);
    this.#budgets.set(member, { burst, bucket });
    return bucket;
  }
}
