import { concatBytes, equalBytes } from '../../common/bytes.ts';
import {
  blocksRootOf,
  commitDigest,
  decisionsRootOf,
  decodeCommit,
  splitLeaves,
} from '../../protocol/blocks/commit.ts';
import type { Commit } from '../../protocol/types.ts';
import * as keys from '../../store/keys.ts';
import { idAt, LEAVES_PER_CHUNK } from '../../store/leaves.ts';
import { refsOf } from '../history/history-server.ts';
import { type CheckedStore, entriesOf } from './checked-store.ts';

/** leaderRound u64 ‖ decisions u64 ‖ length of the commit u64. */
const COUNTS_BYTES = 24;

export interface CommitCounts {
  /** Index of the first commit; 0 without commits. */
  readonly first: number;
  readonly last: number;
  readonly decisions: number;
  /** Epoch of the last commit; 0 without commits. */
  readonly epoch: number;
  readonly lastDigest: Uint8Array | null;
}

/** Checks the place of every commit in the chain, the roots of its blocks and decisions, and that all of these are in the store. */
export async function checkCommits(checked: CheckedStore): Promise<CommitCounts> {
  const { disk, damages } = checked;
  const walk = new CommitWalk(checked);
  for (const [key, value] of entriesOf(disk, keys.COMMIT)) {
    await damages.pause();
    const index = keys.readU64(key, 1);
    // The commits before an installed snapshot wait for their removal.
    if (index < disk.store.firstCommitIndex) continue;
    damages.attempt(
      'COMMIT_DAMAGED',
      () => `Commit ${index}`,
      () => walk.commit(index, Buffer.from(value)),
    );
  }
  await walk.leaves();
  const { first, last, decided, epoch, previous } = walk;
  return { first, last, decisions: decided, epoch, lastDigest: previous };
}

class CommitWalk {
  readonly #checked: CheckedStore;
  first = 0;
  last = 0;
  decided = 0;
  epoch = 0;
  /** Digest of the previous commit; null if that could not be read. */
  previous: Uint8Array | null = null;
  #timestampMs = 0;

  constructor(checked: CheckedStore) {
    this.#checked = checked;
  }

  commit(index: number, value: Buffer): void {
    const { kernels, damages } = this.#checked;
    const [first, before] = [this.first === 0, this.previous];
    if (first) this.first = index;
    else damages.require(index === this.last + 1, 'COMMIT_MISSING', () => `Commit ${this.last + 1} is missing`);
    const follows = index === this.last + 1;
    this.last = index;
    this.previous = null;
    const [leaderRound, decisions, bytes] = [0, 8, 16].map((at) => keys.readU64(value, at)) as [number, number, number];
    const commit = decodeCommit(value.subarray(COUNTS_BYTES, COUNTS_BYTES + bytes));
    this.previous = commitDigest(kernels, commit);
    const isNamed = commit.index === index && commit.leader.round === leaderRound;
    damages.require(isNamed, 'COMMIT_PLACE', () => `Commit ${index} is stored as another one`);
    if (index === 1) this.#requireChain(commit, commit.chainId);
    else if (!first && follows && before !== null) this.#requireChain(commit, before);
    this.#checkContext(commit);
    this.#checkBlocks(commit, value.subarray(COUNTS_BYTES + bytes));
    this.#checkDecisions(commit, decisions);
  }

  #requireChain({ index, previous }: Commit, expected: Uint8Array): void {
    const message = () => `Commit ${index} does not name the digest of the one before it`;
    this.#checked.damages.require(equalBytes(previous, expected), 'COMMIT_CHAIN', message);
  }

  #checkContext(commit: Commit): void {
    const { committees, damages } = this.#checked;
    const committee = committees[commit.epoch];
    const isKnown = committee !== undefined && equalBytes(committee.hash, commit.committeeHash);
    damages.require(
      isKnown,
      'COMMIT_COMMITTEE',
      () => `Commit ${commit.index} names a committee that the store does not lead to`,
    );
    const isOwn = equalBytes(commit.chainId, committees[0]!.chainId);
    damages.require(isOwn, 'COMMIT_FOREIGN', () => `Commit ${commit.index} is of another chain`);
    const inOrder = commit.epoch >= this.epoch && commit.timestampMs >= this.#timestampMs;
    damages.require(
      inOrder,
      'COMMIT_TIME',
      () => `Commit ${commit.index} is of an earlier epoch or time than the one before it`,
    );
    this.epoch = commit.epoch;
    this.#timestampMs = commit.timestampMs;
  }

  #checkBlocks({ index, blocksRoot }: Commit, bytes: Buffer): void {
    const { kernels, disk, damages } = this.#checked;
    const refs = refsOf({ refs: bytes });
    const isSame = equalBytes(blocksRootOf(kernels, refs), blocksRoot);
    damages.require(isSame, 'COMMIT_BLOCKS', () => `The blocks of commit ${index} are not those that it names`);
    for (const { digest } of refs) {
      const isHeld = disk.bytes.get(keys.slotKey(digest)) !== undefined;
      damages.require(
        isHeld,
        'BLOCK_MISSING',
        () => `Block ${Buffer.from(digest).toString('hex')} of commit ${index} is missing`,
      );
    }
  }

  #checkDecisions({ index, decisionsRoot }: Commit, count: number): void {
    const { kernels, disk, damages } = this.#checked;
    const chunks: Uint8Array[] = [];
    for (let chunk = 0; chunk < Math.ceil(count / LEAVES_PER_CHUNK); chunk++) {
      const leaves = disk.bytes.get(keys.leavesKey(index, chunk));
      if (leaves === undefined) return damages.add('DECISION_MISSING', `Decisions of commit ${index} are missing`);
      chunks.push(leaves);
    }
    const stored = concatBytes(...chunks);
    const leaves = splitLeaves(stored);
    const isSame = leaves.length === count && equalBytes(decisionsRootOf(kernels, stored), decisionsRoot);
    damages.require(isSame, 'COMMIT_DECISIONS', () => `The decisions of commit ${index} are not those that it names`);
    this.decided += leaves.length;
    for (const [position, leaf] of leaves.entries()) this.#checkDecision(index, position, idAt(leaf, 0));
  }

  #checkDecision(index: number, position: number, id: Uint8Array): void {
    const { disk, damages } = this.#checked;
    const found = disk.store.decision(id);
    // If a proposal was submitted again after its expiry, its later decision is found.
    const isFound =
      found && (found.commitIndex > index || (found.commitIndex === index && found.position === position));
    const what = () => `The decision on ${Buffer.from(id).toString('hex')} in commit ${index} is not found by its id`;
    damages.require(isFound === true, 'DECISION_INDEX', what);
  }

  /**
   * Checks that all stored decisions belong to a commit. A crash may leave decisions of a commit that was not written. These come after the
   * last commit, and are written again with their commit.
   */
  async leaves(): Promise<void> {
    const { disk, damages } = this.#checked;
    for (const [key] of entriesOf(disk, keys.LEAVES)) {
      await damages.pause();
      const [index, chunk] = [keys.readU64(key, 1), keys.readU64(key, 9)];
      if (index > this.last || index < (disk.store.installedStart?.commit ?? 0)) continue;
      const value = disk.bytes.get(keys.commitKey(index));
      const isOwned = value !== undefined && chunk * LEAVES_PER_CHUNK < keys.readU64(value, 8);
      damages.require(isOwned, 'DECISION_STRAY', () => `There are decisions of commit ${index} that it does not have`);
    }
  }
}
