/**
 * Horizon executes commits in order, computes commit digests, and makes quantum certificates. Every validator lists (k, D_k) in its
 * headers. The headers of a quorum form the certificate, so finality needs no extra signature.
 */

import { equalBytes } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { digestKey } from '../protocol/blocks/block.ts';
import { blocksRootOf, commitDigest, decisionsRootOf } from '../protocol/blocks/commit.ts';
import type { DecisionList } from '../protocol/blocks/decisions.ts';
import type { ProposalList } from '../protocol/blocks/proposal-list.ts';
import { type Committee, StakeSet } from '../protocol/committee/committee.ts';
import { MAX_CERTIFICATE_COMMITS, MAX_COMMIT_VOTES } from '../protocol/constants.ts';
import { entryOf } from '../protocol/proofs/certificate.ts';
import type {
  AcceptedBlock,
  Block,
  Certificate,
  Commit,
  CommitDigest,
  CommitIndex,
  CommitVote,
  Ref,
} from '../protocol/types.ts';
import type { DecidedCommit } from './focus/focus.ts';
import type { CommitVotes } from './focus/vote-notes.ts';
import { COMMIT_VOTE_WINDOW } from './limits.ts';
import type { OrderedCommit } from './prism/prism.ts';

/** A commit that waits for its execution. */
export interface PendingCommit {
  readonly index: CommitIndex;
  readonly leader: Ref;
  readonly timestampMs: number;
  readonly refs: readonly Ref[];
  readonly decisions: DecisionList;
  readonly proposals: ProposalList;
  readonly votes: CommitVotes;
  /** The digest that this commit must get, if it came from the store or from a certified peer. */
  readonly expected: CommitDigest | null;
  /** The hash of the committee after this commit. It changes in the last commit of an epoch. */
  readonly nextCommitteeHash: Uint8Array;
}

/** The application's answer. */
export interface ExecutionResult {
  readonly index: CommitIndex;
  readonly stateRoot: Uint8Array;
  readonly modelRoot: Uint8Array;
  /** One for each decision of the commit; 0 is success. */
  readonly receipts: ArrayLike<number>;
}

export interface ExecutedCommit {
  readonly commit: Commit;
  readonly digest: CommitDigest;
  readonly pending: PendingCommit;
  /** Its decisions, with the receipts of their execution. */
  readonly decisions: DecisionList;
  /** False when the digest is not the expected one: then this node or its store is wrong. */
  readonly asExpected: boolean;
}

interface DigestVotes {
  readonly digest: CommitDigest;
  readonly stakes: StakeSet;
  readonly blocks: Map<number, Block>;
}

/** The commit votes on one index. */
interface IndexVotes {
  /** All authors that voted. Only the first digest of an author counts, so that a liar cannot make this grow. */
  readonly voters: StakeSet;
  readonly byDigest: Map<string, DigestVotes>;
}

export class Horizon {
  readonly #kernels: Kernels;
  readonly #committee: Committee;
  readonly #queue: PendingCommit[] = [];
  /** The commits that were executed here, from the newest certified one on. */
  readonly #executed = new Map<number, { commit: Commit; digest: CommitDigest; key: string }>();
  readonly #votes = new Map<number, IndexVotes>();
  #unlisted: CommitVote[] = [];
  /** Own headers have listed commits up to this index, including those from before a restart. */
  #listedIndex = 0;
  #diverging: number | undefined;
  #executedIndex = 0;
  #lastDigest: CommitDigest;
  #certifiedIndex = 0;
  #decisiveIndex = 0;

  constructor(kernels: Kernels, committee: Committee) {
    this.#kernels = kernels;
    this.#committee = committee;
    const { index, digest } = committee.origin;
    this.#lastDigest = digest;
    this.#executedIndex = index;
    this.#certifiedIndex = index;
    this.#listedIndex = index;
  }

  /**
   * Votes on commits up to this index are ignored. Either these commits are certified, or they are so old that the certificate of a newer
   * commit will cover them.
   */
  get #floor(): number {
    return Math.max(this.#certifiedIndex, this.#executedIndex - COMMIT_VOTE_WINDOW);
  }
  get executedIndex(): number {
    return this.#executedIndex;
  }
  get lastDigest(): CommitDigest {
    return this.#lastDigest;
  }
  /** The newest executed commit of this epoch. */
  get lastCommit(): Commit | undefined {
    return this.#executed.get(this.#executedIndex)?.commit;
  }
  get certifiedIndex(): number {
    return this.#certifiedIndex;
  }
  /** The number of commits that are ordered and not executed. */
  get lag(): number {
    return this.#queue.length;
  }
  /** The newest ordered commit that decided a proposal; 0 before the first. */
  get decisiveIndex(): number {
    return this.#decisiveIndex;
  }
  /** True while a decision is not covered by a certificate. */
  get owesCertificate(): boolean {
    return this.#decisiveIndex > this.#certifiedIndex;
  }
  /** True while some executed commit is not listed in an own header yet. */
  get hasUnlisted(): boolean {
    return this.#unlisted.length > 0;
  }

  /** `nextCommitteeHash`: the hash of the next epoch's committee, for the last commit of an epoch. */
  enqueue(
    ordered: OrderedCommit,
    decided: Omit<DecidedCommit, 'upgrade'>,
    expected: CommitDigest | null,
    nextCommitteeHash: Uint8Array = this.#committee.hash,
  ): PendingCommit {
    const pending: PendingCommit = {
      index: ordered.index,
      leader: ordered.leader,
      timestampMs: ordered.timestampMs,
      refs: ordered.blocks.map((block) => block.ref),
      decisions: decided.decisions,
      proposals: decided.proposals,
      votes: decided.votes,
      expected,
      nextCommitteeHash,
    };
    this.#queue.push(pending);
    if (decided.decisions.length > 0) this.#decisiveIndex = ordered.index;
    return pending;
  }

  /** The next commit to execute, or undefined. */
  get head(): PendingCommit | undefined {
    return this.#queue[0];
  }

  /** Completes the oldest pending commit with the application's answer. Undefined when no commit waits for this answer. */
  executed(result: ExecutionResult): ExecutedCommit | undefined {
    const pending = this.#queue[0];
    if (!pending || pending.index !== result.index || result.receipts.length !== pending.decisions.length)
      return undefined;
    this.#queue.shift();
    const decisions = pending.decisions.withReceipts(result.receipts);
    const commit: Commit = {
      index: pending.index,
      previous: this.#lastDigest,
      leader: pending.leader,
      timestampMs: pending.timestampMs,
      blocksRoot: blocksRootOf(this.#kernels, pending.refs),
      decisionsRoot: decisionsRootOf(this.#kernels, decisions.leaves),
      stateRoot: result.stateRoot,
      modelRoot: result.modelRoot,
      epoch: this.#committee.epoch,
      committeeHash: this.#committee.hash,
      nextCommitteeHash: pending.nextCommitteeHash,
      chainId: this.#committee.chainId,
    };
    const digest = commitDigest(this.#kernels, commit);
    this.#hold(commit, digest);
    const asExpected = pending.expected === null || equalBytes(pending.expected, digest);
    return { commit, digest, pending, decisions, asExpected };
  }

  #hold(commit: Commit, digest: CommitDigest): void {
    const { index } = commit;
    this.#executedIndex = index;
    this.#lastDigest = digest;
    this.#executed.set(index, { commit, digest, key: digestKey(digest) });
    if (index > this.#listedIndex) this.#unlisted.push({ index, digest });
    if (this.#unlisted.length > MAX_COMMIT_VOTES) this.#unlisted.shift();
    this.#lookForDivergence(index);
    this.#executed.delete(index - COMMIT_VOTE_WINDOW);
    this.#votes.delete(index - COMMIT_VOTE_WINDOW);
  }

  /**
   * Continues after commits that were executed before a restart. `commits` are the newest of them, in order; a certificate may still be
   * made of them. Throws `SNAPSHOT_COMMITS` when they do not follow on each other.
   */
  restore(commits: readonly Commit[], decisiveIndex: number): void {
    for (const [i, commit] of commits.entries()) {
      const follows = commit.index === this.#executedIndex + 1 && equalBytes(commit.previous, this.#lastDigest);
      if (i > 0 && !follows) {
        throw new PqError('SNAPSHOT_COMMITS', 'The commits before a snapshot do not follow on each other.', {
          index: commit.index,
        });
      }
      this.#hold(commit, commitDigest(this.#kernels, commit));
    }
    this.#decisiveIndex = decisiveIndex;
  }

  /**
   * Counts the commit votes of an accepted block. Those of other blocks do not count: the block log would not have the
   * headers that a certificate was made of, and a liar could make this node hold any number of its blocks.
   */
  observe(block: AcceptedBlock): void {
    const author = block.ref.author;
    for (const { index, digest } of block.header.commitVotes) {
      if (index <= this.#floor || index > this.#executedIndex + COMMIT_VOTE_WINDOW) continue;
      const votes = this.#votesOn(index);
      if (!votes.voters.add(author)) continue;
      const key = digestKey(digest);
      let same = votes.byDigest.get(key);
      if (!same) {
        same = { digest, stakes: new StakeSet(this.#committee), blocks: new Map() };
        votes.byDigest.set(key, same);
      }
      same.stakes.add(author);
      same.blocks.set(author, block);
      this.#lookForDivergence(index);
    }
  }

  #votesOn(index: number): IndexVotes {
    const known = this.#votes.get(index);
    if (known) return known;
    const fresh: IndexVotes = { voters: new StakeSet(this.#committee), byDigest: new Map() };
    this.#votes.set(index, fresh);
    return fresh;
  }

  /**
   * Makes a certificate of the newest executed commit that a quorum agrees with, if it is newer than the last certified one.
   * `provenIndex`: the newest commit that a certificate in the store proves. After a restart there may be votes for commits far above
   * it. Then the first certificate must be near enough to prove every commit in between.
   */
  certify(provenIndex: number = this.#certifiedIndex): Certificate | undefined {
    const nearIndex = Math.min(this.#executedIndex, provenIndex + MAX_CERTIFICATE_COMMITS);
    return this.#certifyBetween(this.#floor, nearIndex) ?? this.#certifyBetween(nearIndex, this.#executedIndex);
  }

  #certifyBetween(fromIndex: number, toIndex: number): Certificate | undefined {
    for (let index = toIndex; index > fromIndex; index--) {
      const own = this.#executed.get(index);
      const votes = own && this.#votes.get(index)?.byDigest.get(own.key);
      if (!votes || votes.stakes.stake < this.#committee.quorum) continue;
      const blocks = [...votes.blocks.entries()].sort(([a], [b]) => a - b).map(([, block]) => block);
      this.#certifiedUpTo(index);
      return { commits: [own.commit], entries: blocks.map((block) => entryOf(block)) };
    }
    return undefined;
  }

  /** A verified certificate from a peer or the store covers every commit up to `index`. */
  adopt(index: number): void {
    if (index > this.#certifiedIndex) this.#certifiedUpTo(index);
  }

  /** An index for which more than f of the stake voted for another digest than this node's, or undefined. */
  get diverging(): number | undefined {
    return this.#diverging;
  }

  #lookForDivergence(index: number): void {
    const own = this.#executed.get(index);
    const votes = this.#votes.get(index);
    if (!own || !votes) return;
    let against = 0;
    for (const { digest, stakes } of votes.byDigest.values()) {
      if (!equalBytes(digest, own.digest)) against += stakes.stake;
    }
    if (against > this.#committee.faulty) this.#diverging ??= index;
  }

  /** The newest commits that no own header has listed, ascending. They count as listed from now on. */
  takeVotes(): CommitVote[] {
    const votes = this.#unlisted;
    this.#unlisted = [];
    this.#listedIndex = votes.at(-1)?.index ?? this.#listedIndex;
    return votes;
  }

  /** A header that was signed before a restart has listed commits up to `index`. */
  listedUpTo(index: number): void {
    this.#listedIndex = Math.max(this.#listedIndex, index);
    this.#unlisted = this.#unlisted.filter((vote) => vote.index > index);
  }

  digestAt(index: number): CommitDigest | undefined {
    return this.#executed.get(index)?.digest;
  }

  #certifiedUpTo(index: number): void {
    this.#certifiedIndex = index;
    for (const key of this.#votes.keys()) if (key <= index) this.#votes.delete(key);
    for (const key of this.#executed.keys()) if (key < index) this.#executed.delete(key);
  }
}
