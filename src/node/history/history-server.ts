/** Answers peers that ask for old blocks and commits, which the consensus no longer holds. Each peer has a budget. */

import { equalBytes } from '../../common/bytes.ts';
import { servingCost } from '../../consensus/peers/serve-budget.ts';
import { decodeRef } from '../../protocol/blocks/block.ts';
import { decodeCommit } from '../../protocol/blocks/commit.ts';
import { REF_BYTES } from '../../protocol/blocks/header.ts';
import { GC_DEPTH_ROUNDS, MAX_FETCH_REFS, MAX_SYNC_COMMITS, SIGNATURE_BYTES } from '../../protocol/constants.ts';
import { encodeMessage, type Message, type SyncedCommit } from '../../protocol/messages.ts';
import { isRecoveryCommit } from '../../protocol/proofs/recovery.ts';
import { OFFSET_BYTES } from '../../protocol/ssz.ts';
import type { CommitIndex, PeerNumber, Ref } from '../../protocol/types.ts';
import { TokenBucket } from '../../qzmq/token-bucket.ts';
import type { CommitEntry, Store } from '../../store/store.ts';
import type { Clock } from '../clock.ts';
import type { Certificates } from './certificates.ts';
import type { Epochs } from './epochs.ts';

/** Blocks in the answers to one request for rounds. */
const MAX_SERVED_BLOCKS = 256;
/** Bytes of refs in one answer with commits; a first commit is sent whatever its size. */
const MAX_SERVED_REF_BYTES = 256 * 1024;
/**
 * Budget of one peer for each second. A commit costs 1, and a block 1 for every 16 KiB. This is enough to catch up fast, and too little to
 * keep a disk busy.
 */
const SERVED_PER_SECOND = 4_000;
/** Cost of a request for a range, in addition to its answer. The request has a few bytes, but the node reads 256 KiB for it. */
const RANGE_COST = 32;

type HistoryStore = Pick<Store, 'block' | 'blocksFrom' | 'commit' | 'commits' | 'firstCommitIndex' | 'lastCommitIndex'>;

export class HistoryServer {
  readonly #store: HistoryStore;
  readonly #certificates: Pick<Certificates, 'of'>;
  readonly #epochs: Pick<Epochs, 'closing'>;
  readonly #send: (peer: PeerNumber, bytes: Uint8Array) => void;
  readonly #clock: Clock;
  /** Budgets by peer. The map stays small, because there are few peer numbers. */
  readonly #budgets = new Map<PeerNumber, TokenBucket>();

  constructor(
    store: HistoryStore,
    certificates: Pick<Certificates, 'of'>,
    epochs: Pick<Epochs, 'closing'>,
    clock: Clock,
    send: (peer: PeerNumber, bytes: Uint8Array) => void,
  ) {
    this.#store = store;
    this.#certificates = certificates;
    this.#epochs = epochs;
    this.#send = send;
    this.#clock = clock;
  }

  /**
   * Sends the requested data that the store has. Answers `pruned` if the data may have been deleted. Sends nothing if the store never had
   * the data, or if the peer's budget is used up.
   */
  serve(peer: PeerNumber, request: Message): void {
    const budget = this.#budgetOf(peer);
    // Checked before the store is read. Otherwise a peer without budget could still keep this node busy, with requests alone.
    if (!budget.hasToken(this.#clock.now())) return;
    if (request.kind === 'fetchBlocks') return this.#serveBlocks(peer, request.refs);
    try {
      this.#serveRange(peer, request);
    } finally {
      budget.take(RANGE_COST);
    }
  }

  #serveRange(peer: PeerNumber, request: Message): void {
    if (request.kind === 'fetchRounds') this.#serveRounds(peer, request.epoch, request.fromRound);
    else if (request.kind === 'fetchCommits') this.#serveCommits(peer, request.from, request.count);
    else if (request.kind === 'fetchClosing') this.#serveClosing(peer, request.epoch);
  }

  #serveBlocks(peer: PeerNumber, refs: readonly Ref[]): void {
    let isPruned = false;
    for (const ref of refs.slice(0, MAX_FETCH_REFS)) {
      const bytes = this.#store.block(ref.digest);
      if (bytes !== undefined) {
        if (!this.#sendBlock(peer, bytes)) return;
        continue;
      }
      this.#budgetOf(peer).take(1);
      isPruned ||= this.#mayBePruned(ref.round);
    }
    if (isPruned) this.#sendPruned(peer);
  }

  #serveRounds(peer: PeerNumber, epoch: number, fromRound: number): void {
    if (this.#mayBePruned(fromRound, epoch)) return this.#sendPruned(peer);
    let served = 0;
    for (const bytes of this.#store.blocksFrom(fromRound, epoch)) {
      if (served++ === MAX_SERVED_BLOCKS || !this.#sendBlock(peer, bytes)) return;
    }
  }

  #budgetOf(peer: PeerNumber): TokenBucket {
    return this.#budgets.getOrInsertComputed(peer, () => new TokenBucket(SERVED_PER_SECOND));
  }

  #affords(peer: PeerNumber, cost = 1): boolean {
    const budget = this.#budgetOf(peer);
    if (!budget.hasToken(this.#clock.now())) return false;
    budget.take(cost);
    return true;
  }

  /** Returns false if the peer has used up its budget. */
  #sendBlock(peer: PeerNumber, bytes: Uint8Array): boolean {
    if (isUnsigned(bytes)) return true;
    if (!this.#affords(peer, servingCost(bytes))) return false;
    this.#send(peer, encodeMessage({ kind: 'blockReply', bytes }));
    return true;
  }

  /** True if blocks of this round may have been deleted with old commits. A ref names no epoch; without an epoch, the answer is a guess. */
  #mayBePruned(round: number, epoch?: number): boolean {
    const { firstCommitIndex } = this.#store;
    const oldest = firstCommitIndex <= 1 ? undefined : this.#store.commit(firstCommitIndex);
    if (oldest === undefined) return false;
    const oldestEpoch = decodeCommit(oldest.commit).epoch;
    if (epoch !== undefined && epoch !== oldestEpoch) return epoch < oldestEpoch;
    return round <= oldest.leaderRound - GC_DEPTH_ROUNDS;
  }

  #sendPruned(peer: PeerNumber, first = this.#store.firstCommitIndex): void {
    if (!this.#affords(peer)) return;
    this.#send(peer, encodeMessage({ kind: 'pruned', first: first as CommitIndex }));
  }

  #serveClosing(peer: PeerNumber, epoch: number): void {
    if (!this.#affords(peer)) return;
    const certificate = this.#epochs.closing(epoch);
    if (certificate !== undefined) this.#send(peer, encodeMessage({ kind: 'closing', certificate }));
  }

  /**
   * Sends a range of commits. It ends at a certified commit, because the peer could not trust anything else. It never goes beyond the end
   * of an epoch, because the peer does not know the next committee yet.
   */
  #serveCommits(peer: PeerNumber, from: number, count: number): void {
    if (from < this.#store.firstCommitIndex) return this.#sendPruned(peer);
    const to = Math.min(from + Math.min(count, MAX_SYNC_COMMITS) - 1, this.#store.lastCommitIndex);
    const commits: SyncedCommit[] = [];
    let refBytes = 0;
    for (const entry of this.#store.commits(from)) {
      refBytes += entry.refs.length;
      if (entry.index > to || (commits.length > 0 && refBytes > MAX_SERVED_REF_BYTES)) break;
      if (!this.#affords(peer)) return;
      const commit = decodeCommit(entry.commit);
      // A peer gets a recovery commit with the chain of epochs. Earlier releases cannot execute one, and need a later snapshot.
      if (isRecoveryCommit(commit) && commits.length === 0) return this.#sendPruned(peer, from + 1);
      if (isRecoveryCommit(commit)) break;
      commits.push({ commit, refs: refsOf(entry) });
      if (!equalBytes(commit.nextCommitteeHash, commit.committeeHash)) break;
    }
    while (commits.length > 0) {
      const certificate = this.#certificates.of(commits[commits.length - 1]!.commit.index);
      if (certificate !== undefined) {
        const reply = encodeMessage({ kind: 'commitsReply', commits, certificate });
        this.#budgetOf(peer).take(servingCost(reply));
        this.#send(peer, reply);
        return;
      }
      commits.pop();
    }
  }
}

/** The refs of a stored commit, in linear order. */
export function refsOf(entry: Pick<CommitEntry, 'refs'>): Ref[] {
  const refs: Ref[] = [];
  for (let at = 0; at < entry.refs.length; at += REF_BYTES)
    refs.push(decodeRef(entry.refs.subarray(at, at + REF_BYTES)));
  return refs;
}

/** True for a block of this node that was logged before it was signed: its signature is all zeros. */
export function isUnsigned(bytes: Uint8Array): boolean {
  return bytes.subarray(OFFSET_BYTES, OFFSET_BYTES + SIGNATURE_BYTES).every((byte) => byte === 0);
}
