/** Cuts the signed votes on a decision from the block log. Nothing is prepared for this, so it costs only when somebody asks. */

import type { Outcome } from '../client/outcome.ts';
import { equalBytes } from '../common/bytes.ts';
import { modelNameOf } from '../consensus/focus/vote-notes.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import type { Clock } from '../node/clock.ts';
import { refsOf } from '../node/history/history-server.ts';
import { decodeOldBlock } from '../protocol/blocks/block.ts';
import { decodeCommit } from '../protocol/blocks/commit.ts';
import { DIGEST_BYTES, fits } from '../protocol/blocks/header.ts';
import { digestKey } from '../protocol/map-keys.ts';
import { verdictOfBallot } from '../protocol/proofs/archive-entry.ts';
import { carrierOf, encodeSignedVotes, verdictAt, voterOf } from '../protocol/proofs/signed-votes.ts';
import type { Block } from '../protocol/types.ts';
import type { Store } from '../store/store.ts';

/** Commits after the decision that are searched for late votes, such as the proposer's own one under consensus rules 3. */
const LATER_COMMITS = 16;
/** Bytes of blocks that one search reads at most, and between two pauses. */
const MAX_READ_BYTES = 128 * 2 ** 20;
const STEP_BYTES = 256 * 1024;

export interface SignedVotesParts {
  readonly kernels: Kernels;
  readonly clock: Pick<Clock, 'after'>;
  readonly store: Pick<Store, 'block' | 'commit' | 'firstCommitIndex' | 'lastCommitIndex'>;
}

type Result = Pick<Outcome, 'signedVotes' | 'signedVotesProblem'>;

interface Found {
  readonly voter: Block;
  /** The position of the vote in the voter's header. */
  readonly index: number;
  readonly carrier: Block;
  readonly position: number;
}

export async function signedVotesOf(parts: SignedVotesParts, decision: ArchivedDecision): Promise<Result> {
  const found = await findVotes(parts, decision);
  return Array.isArray(found) ? resultOf(parts.kernels, found) : found;
}

/**
 * The members whose vote a proposal lacked when its time ran out. The commit that ends an outage also counts votes from after that time.
 * A member that had signed the newest round is not named, because without a quorum it could not sign its vote. Empty if blocks are gone.
 */
export async function lateVotersOf(parts: SignedVotesParts, decision: ArchivedDecision): Promise<string[]> {
  const { ballots, expiryMs, timeMs } = decision.entry;
  const members = decision.committee?.validators ?? [];
  if (timeMs <= expiryMs) return members.flatMap(({ name, index }) => (ballots[index] === 0 ? name : []));
  const rounds = members.map(() => 0);
  const found = await findVotes(parts, decision, ({ ref, header }) => {
    if (header.timestampMs <= expiryMs) rounds[ref.author] = Math.max(rounds[ref.author]!, ref.round);
  });
  if (!Array.isArray(found)) return [];
  const timely = found.flatMap(({ voter }) => (voter.header.timestampMs <= expiryMs ? voter.ref.author : []));
  const newest = Math.max(...rounds);
  return members.flatMap(({ name, index }) => (timely.includes(index) || rounds[index] === newest ? [] : name));
}

/** Reads backwards from shortly after the decision, until the block that opened the proposal and every counted vote are found. */
async function findVotes(
  { kernels, clock, store }: SignedVotesParts,
  decision: ArchivedDecision,
  onBlock?: (block: Block) => void,
): Promise<Found[] | Result> {
  const { entry, epoch, note } = decision;
  const search = new VoteSearch(decision);
  let readBytes = 0;
  let pauseAt = STEP_BYTES;
  let isOpened = false;
  for (let index = Math.min(store.lastCommitIndex, entry.commit + LATER_COMMITS); ; index--) {
    const stored = index >= store.firstCommitIndex ? store.commit(index) : undefined;
    const isOfEpoch = stored !== undefined && decodeCommit(stored.commit).epoch === epoch;
    if (!isOfEpoch && index <= entry.commit) return { signedVotesProblem: 'BLOCKS_DELETED' };
    for (const { digest } of isOfEpoch ? refsOf(stored).reverse() : []) {
      const bytes = store.block(digest);
      if (bytes === undefined) return { signedVotesProblem: 'BLOCKS_DELETED' };
      const block = decodeOldBlock(kernels, bytes);
      onBlock?.(block);
      const isCarrier = search.add(block);
      isOpened ||= isCarrier && index <= entry.commit && (note.round === 0 || block.ref.round <= note.round);
      readBytes += bytes.length;
      if (readBytes > MAX_READ_BYTES) return { signedVotesProblem: 'TOO_MANY_BLOCKS' };
      if (readBytes < pauseAt) continue;
      pauseAt = readBytes + STEP_BYTES;
      await new Promise<void>((resolve) => clock.after(0, resolve));
    }
    const found = isOpened ? search.votes() : undefined;
    if (found !== undefined) return found;
  }
}

function resultOf(kernels: Kernels, found: readonly Found[]): Result {
  if (found.length === 0) return { signedVotesProblem: 'NO_VOTES' };
  const positions = new Map(found.map(({ carrier, position }) => [carrier, position]));
  const carriers = Array.from(positions, ([block, position]) => carrierOf(kernels, block, position));
  return {
    signedVotes: encodeSignedVotes({
      carriers,
      voters: found.map(({ voter, index }) => voterOf(kernels, voter, index)),
    }),
  };
}

class VoteSearch {
  readonly #decision: ArchivedDecision;
  /** The blocks with the proposal, by their digests. */
  readonly #carriers = new Map<string, Pick<Found, 'carrier' | 'position'>>();
  /** The blocks with votes, newest first. */
  readonly #voters: Block[] = [];

  constructor(decision: ArchivedDecision) {
    this.#decision = decision;
  }

  /** Returns true if the block has the proposal. */
  add(block: Block): boolean {
    if (block.header.votes.length > 0) this.#voters.push(block);
    const { ids, count } = block.payload;
    for (let position = 0; position < count; position++) {
      if (!equalBytes(ids.subarray(position * DIGEST_BYTES, (position + 1) * DIGEST_BYTES), this.#decision.decided.id))
        continue;
      this.#carriers.set(digestKey(block.ref.digest), { carrier: block, position });
      return true;
    }
    return false;
  }

  /** The oldest vote of each member, ascending by author. It must agree with a counted one. Undefined while such a vote is missing. */
  votes(): Found[] | undefined {
    const { entry, note } = this.#decision;
    const byAuthor = new Map<number, Found>();
    for (const voter of this.#voters) {
      const { author } = voter.ref;
      const ballot = entry.ballots[author]!;
      const model = note.models[author];
      for (const [index, vote] of voter.header.votes.entries()) {
        const target = this.#carriers.get(digestKey(vote.target.digest));
        if (target === undefined || !fits(vote, target.carrier.payload.count)) continue;
        const isCounted =
          ballot === 0 ||
          (verdictOfBallot(ballot) === verdictAt(vote, target.position) &&
            (!model || model === modelNameOf(voter.header.modelId)));
        if (isCounted) byAuthor.set(author, { voter, index, ...target });
      }
    }
    if (entry.ballots.some((ballot, author) => ballot !== 0 && !byAuthor.has(author))) return undefined;
    return [...byAuthor.values()].sort((a, b) => a.voter.ref.author - b.voter.ref.author);
  }
}
