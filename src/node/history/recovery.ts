/** Recovers the state of the consensus at a start, from the store and the last-signed record. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { equalBytes } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import type { Input } from '../../consensus/io.ts';
import { COMMIT_VOTE_WINDOW } from '../../consensus/limits.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { decodeBlock, decodeOldBlock, digestKey } from '../../protocol/blocks/block.ts';
import { decodeCommit, encodeCommit } from '../../protocol/blocks/commit.ts';
import { Payload } from '../../protocol/blocks/payload.ts';
import { isStripped } from '../../protocol/blocks/stripped-block.ts';
import type { EpochLink } from '../../protocol/proofs/epoch-chain.ts';
import { isRecoveryCommit } from '../../protocol/proofs/recovery.ts';
import type {
  Block,
  Certificate,
  Commit,
  IdentifiedProposal,
  Ref,
  SignedBlock,
  SignedRecord,
} from '../../protocol/types.ts';
import { DAMAGED_STORE_ADVICE } from '../../store/advice.ts';
import type { CommitEntry, Store } from '../../store/store.ts';
import type { Admission } from '../admission/admission.ts';
import type { NodeApplication } from '../drive/application.ts';
import type { Log } from '../log.ts';
import { storedGcRound } from '../stored-gc-round.ts';
import type { Epochs } from './epochs.ts';
import { isUnsigned, refsOf } from './history-server.ts';
import { readSnapshot, type SnapshotStore } from './snapshots.ts';

/** Commits that are replayed in one turn of the event loop. */
const COMMITS_PER_TURN = 64;

export interface RecoveryParts {
  readonly kernels: Kernels;
  readonly store: Pick<
    Store,
    | ('acknowledgedProposals' | 'decision' | 'owners')
    | ('commit' | 'commits' | 'block' | 'blocksFrom' | 'firstCommitIndex' | 'lastCommitIndex')
  >;
  readonly snapshots: Pick<SnapshotStore, 'indexes' | 'read' | 'distrust'>;
  /** The application in its genesis state. */
  readonly application: Pick<NodeApplication, 'restore'>;
  readonly consensus: Pick<Consensus, 'status' | 'isDecided'>;
  /** Steps the consensus. Carries out all its outputs, executions included, before it returns. */
  readonly post: (input: Input) => void;
  readonly epochs: Pick<Epochs, 'closing' | 'link' | 'recoveriesFrom'>;
  /** The newest commit that the stored certificates prove. */
  readonly certifiedIndex: number;
  /** The last-signed record. Null: this node has none and must not sign. */
  readonly record: SignedRecord | null;
  /**
   * Gets the acknowledged proposals without a decision. This happens before the consensus starts, because the consensus may then report
   * some of them as expired.
   */
  readonly admission: Pick<Admission, 'resume' | 'isPending' | 'settle'>;
  readonly log: Log;
}

export interface Recovered {
  /** The commit whose snapshot was used; 0: none was. */
  readonly snapshot: number;
  /** The newest commit that is stored, and executed again. */
  readonly commits: number;
  /** Blocks that no stored commit holds. */
  readonly blocks: number;
  /** Proposals that were acknowledged and not decided. */
  readonly pending: number;
}

/**
 * Restores the newest usable snapshot, replays the stored commits after it with their blocks, reloads the blocks that are not committed,
 * and starts the consensus. Throws `STORE_INCOMPLETE` if the store lacks a block or a commit, or if a commit is computed again with another
 * digest.
 */
export async function recover(parts: RecoveryParts): Promise<Recovered> {
  const undecided = undecidedProposals(parts).map(({ batch, payload }) => {
    parts.admission.resume(batch, payload);
    return payload;
  });
  const committed = new Set<string>();
  const snapshot = restoreNewest(parts, committed);
  if (snapshot > 0) await nextTurn();
  await replayCommits(parts, snapshot, committed);
  return { snapshot, ...startConsensus(parts, undecided, committed) };
}

/**
 * Recovers a running node from a snapshot that was just installed, while its consensus is suspended. `certificate` begins with the commit
 * of the snapshot. Throws as {@link recover}.
 */
export function recoverInstalled(parts: RecoveryParts, certificate: Certificate): void {
  const { post, admission } = parts;
  const batches = undecidedProposals(parts);
  for (const { others } of batches) admission.settle(others);
  post({ type: 'reset' });
  const committed = restoreAt(parts, certificate.commits[0]!.index).map(({ digest }) => digestKey(digest));
  post({ type: 'certified', certificate });
  startConsensus(
    parts,
    batches.map(({ payload }) => payload),
    new Set(committed),
  );
}

/** Reloads the blocks that are not among the `committed` ones, and starts the consensus with the proposals that are still owed. */
function startConsensus(
  parts: RecoveryParts,
  undecided: readonly Payload[],
  committed: ReadonlySet<string>,
): Omit<Recovered, 'snapshot'> {
  const { kernels, store, post, record, admission, consensus } = parts;
  const blocks: SignedBlock[] = [];
  const { floorRound, epoch } = parts.consensus.status();
  for (const bytes of store.blocksFrom(floorRound + 1, epoch)) {
    // Unsigned blocks of this node are unknown to others, and the one that the record names is handled below. Blocks without bodies that
    // are in no stored commit come from a commit sync that a crash interrupted; the next sync brings them again.
    if (isUnsigned(bytes) || isStripped(bytes)) continue;
    const block = decodeBlock(kernels, bytes);
    if (!committed.has(digestKey(block.ref.digest))) blocks.push(block);
  }
  post({ type: 'reload', blocks });
  for (const link of parts.epochs.recoveriesFrom(epoch)) post({ type: 'recovery', link });
  // The history with a decision may be deleted already, while the consensus remembers it until the proposal's expiry.
  admission.settle(
    undecided
      .flatMap((payload) => payload.all())
      .filter(({ id, proposal }) => consensus.isDecided(id, proposal.expiryMs)),
  );
  const pending = undecided.map((payload) => ({
    payload: picked(kernels, payload, ({ id }) => admission.isPending(id)),
  }));
  post({ type: 'start', record, unsigned: unsignedOf(parts), pending });
  const count = pending.reduce((sum, { payload }) => sum + payload.count, 0);
  return { commits: store.lastCommitIndex, blocks: blocks.length, pending: count };
}

/** A batch of acknowledged proposals. `payload` has those that may still get a decision. */
interface Acknowledged {
  readonly batch: number;
  readonly payload: Payload;
  readonly others: readonly IdentifiedProposal[];
}

function undecidedProposals({ kernels, store }: RecoveryParts): Acknowledged[] {
  const last = store.commit(store.lastCommitIndex);
  const nowMs = last === undefined ? 0 : decodeCommit(last.commit).timestampMs;
  return store.acknowledgedProposals().map(({ batch, lastCommitIndex, payload }) => {
    // Nobody remembers the decision on an expired proposal if its commit was deleted. It must not be reported as expired then.
    const isForgotten = store.firstCommitIndex > lastCommitIndex + 1;
    const { open = [], others = [] } = Object.groupBy(Payload.read(kernels, payload).all(), ({ id, proposal }) => {
      if (proposal.expiryMs < nowMs && store.owners.lapsed.get(id) !== undefined) return 'others';
      const isOver = store.decision(id, lastCommitIndex) !== undefined || (isForgotten && proposal.expiryMs < nowMs);
      return isOver ? 'others' : 'open';
    });
    return { batch, payload: Payload.of(kernels, open), others };
  });
}

/** The proposals of a payload that pass a test. */
function picked(kernels: Kernels, payload: Payload, test: (proposal: IdentifiedProposal) => boolean): Payload {
  return Payload.of(kernels, payload.all().filter(test));
}

/** Describes the recovery in one line, for the log. */
export function recoveredText({ snapshot, commits, blocks, pending }: Recovered): string {
  const from = snapshot === 0 ? '' : `, from the snapshot of commit ${snapshot}`;
  return `Recovered ${commits} commits${from}, ${blocks} blocks after them and ${pending} proposals.`;
}

/** The parts that are needed to restore a snapshot and to replay commits. */
export type HistoryParts = Omit<RecoveryParts, 'store' | 'record' | 'admission' | 'consensus'> & {
  readonly consensus: Pick<Consensus, 'status'>;
  readonly store: Pick<Store, 'commit' | 'commits' | 'block' | 'firstCommitIndex' | 'lastCommitIndex'>;
};

/**
 * Executes the stored commits after commit `after` again. Adds the digests of the committed blocks that may be above gcRound to
 * `committed`. Throws as {@link recover}.
 */
export async function replayCommits(parts: HistoryParts, after: number, committed: Set<string>): Promise<void> {
  const { kernels, store, consensus, post, epochs } = parts;
  if (store.firstCommitIndex > after + 1) {
    throw incomplete(`No snapshot can be used, and commit ${after + 1} is no longer stored`, { index: after + 1 });
  }
  const last = store.commit(store.lastCommitIndex);
  const lastEpoch = last && decodeCommit(last.commit).epoch;
  const lowestRound = storedGcRound(store, store.lastCommitIndex) ?? 0;
  for (const entry of store.commits(after + 1)) {
    const blocks = blocksOf(kernels, store, entry);
    const commit = decodeCommit(entry.commit);
    const members = isRecoveryCommit(commit) ? epochs.link(commit.epoch)?.members : undefined;
    post({ type: 'replay', record: { commit, blocks, members, isCertified: entry.index <= parts.certifiedIndex } });
    if (consensus.status().executedIndex !== entry.index) {
      throw incomplete(`Commit ${entry.index} cannot be replayed`, { index: entry.index });
    }
    if (commit.epoch === lastEpoch && entry.leaderRound > lowestRound) {
      for (const { ref } of blocks) committed.add(digestKey(ref.digest));
    }
    if (entry.index % COMMITS_PER_TURN === 0) await nextTurn();
  }
  const closing = lastEpoch === undefined ? undefined : epochs.closing(lastEpoch);
  if (closing) post({ type: 'certified', certificate: closing });
}

/**
 * Restores the newest usable snapshot, and adds to `committed` as {@link replayCommits} does. Returns the commit of the snapshot; 0 if none
 * can be used.
 */
export function restoreNewest(parts: HistoryParts, committed: Set<string>): number {
  const { snapshots, log, certifiedIndex } = parts;
  // Certified snapshots come first. The node cannot accept blocks from before its snapshot, and only a certificate proves that they are not
  // needed.
  const isProven = (index: number) => index <= certifiedIndex;
  const indexes = [
    ...snapshots.indexes.filter(isProven),
    ...snapshots.indexes.filter((index) => !isProven(index)).reverse(),
  ];
  for (const index of indexes) {
    try {
      for (const { digest } of restoreAt(parts, index)) committed.add(digestKey(digest));
      return index;
    } catch (error) {
      if (!isPqError(error)) throw error;
      snapshots.distrust(index);
      const message = `The snapshot of commit ${index} cannot be used, so an older one is tried: ${error.message}`;
      log({ level: 'warn', code: error.code, message, data: { index } });
    }
  }
  return 0;
}

/** Restores one snapshot. Checks that it fits the store before anything is changed. Returns the refs of the committed blocks that it names. */
function restoreAt(parts: HistoryParts, index: number): readonly Ref[] {
  const { kernels, store, snapshots, application, post } = parts;
  const stored = store.commit(index);
  if (stored === undefined) throw incomplete(`Commit ${index} is not stored`, { index });
  const pieces = snapshots.read(index);
  try {
    const { consensus, state } = readSnapshot(kernels, pieces);
    const { commit, committed } = consensus;
    if (!equalBytes(encodeCommit(commit), stored.commit))
      throw incomplete(`The stored commit ${index} differs from that of the snapshot`, { index });
    const blocks = blocksAt(kernels, store, committed, index);
    const commits = commitsUpTo(store, commit);
    const links = linksTo(parts, commit.epoch);
    application.restore(state, { lastIndex: index, stateRoot: commit.stateRoot });
    for (const link of links) post({ type: 'enter', link });
    post({ type: 'restore', snapshot: consensus, blocks, commits });
    return committed;
  } finally {
    pieces.return(undefined);
  }
}

/** The ends of the one or two epochs before `epoch`. */
function linksTo({ epochs }: HistoryParts, epoch: number): EpochLink[] {
  const links: EpochLink[] = [];
  for (let before = Math.max(0, epoch - 2); before < epoch; before++) {
    const link = epochs.link(before);
    if (link === undefined)
      throw incomplete(`The closing certificate of epoch ${before} is missing`, { epoch: before });
    links.push(link);
  }
  return links;
}

/** The newest commits up to this one, in the same epoch, that a certificate may still need. Commits that are no longer stored are left out. */
function commitsUpTo(store: HistoryParts['store'], { index, epoch }: Commit): Commit[] {
  const commits: Commit[] = [];
  for (const entry of store.commits(Math.max(1, index - COMMIT_VOTE_WINDOW + 1))) {
    if (entry.index > index) break;
    const commit = decodeCommit(entry.commit);
    if (commit.epoch === epoch) commits.push(commit);
  }
  return commits;
}

/** The blocks of a stored commit. Throws `STORE_INCOMPLETE`. */
export function blocksOf(kernels: Kernels, store: HistoryParts['store'], entry: CommitEntry): SignedBlock[] {
  return blocksAt(kernels, store, refsOf(entry), entry.index);
}

function blocksAt(kernels: Kernels, store: HistoryParts['store'], refs: readonly Ref[], index: number): SignedBlock[] {
  return refs.map((ref) => {
    const bytes = store.block(ref.digest);
    if (bytes === undefined) throw incomplete(`A block of commit ${index} is missing`, { index });
    return decodeOldBlock(kernels, bytes);
  });
}

/** This node's block that the record names, if it was logged without its signature and is not too old to be sent. */
function unsignedOf({ kernels, store, record }: RecoveryParts): Block | null {
  const bytes = record === null ? undefined : store.block(record.digest);
  return bytes !== undefined && isUnsigned(bytes) && !isStripped(bytes) ? decodeBlock(kernels, bytes) : null;
}

function incomplete(what: string, data: Readonly<Record<string, unknown>>): PqError {
  return new PqError('STORE_INCOMPLETE', `${what}: ${DAMAGED_STORE_ADVICE}.`, data);
}
