import { equalBytes } from '../../common/bytes.ts';
import { decodeOldBlock } from '../../protocol/blocks/block.ts';
import { commitDigest, decodeCommit } from '../../protocol/blocks/commit.ts';
import { GC_DEPTH_ROUNDS } from '../../protocol/constants.ts';
import type { SignedRecord } from '../../protocol/types.ts';
import { isBefore } from '../../store/last-signed.ts';
import { readSignedRecord } from '../../store/signed-record.ts';
import type { CheckedStore } from './checked-store.ts';

const RESTORED =
  'the store is older than the record, or was lost; leave the record as it is, start the node, and let it catch up before you rely on this store';

export interface LastSigned {
  readonly epoch: number;
  /** 0: nothing was signed in this epoch. */
  readonly round: number;
  /** The highest commit voted for; 0 before the first. */
  readonly votedIndex: number;
  /** True if one of the two slots cannot be read. */
  readonly damaged: boolean;
}

/** Checks the last-signed record, and that the store has the block and the commit that it names. Returns null if no record can be read. */
export async function checkRecord(checked: CheckedStore, path: string): Promise<LastSigned | null> {
  const { damages } = checked;
  const file = await damages.attemptLater(
    'SIGNED_RECORD_CORRUPT',
    () => 'The last-signed record',
    () => readSignedRecord(path),
  );
  if (file === undefined) return null;
  const record = file?.read() ?? null;
  if (file === null || record === null) {
    damages.add('SIGNED_RECORD_MISSING', `There is no last-signed record at ${path}: this key must not sign any more`);
    return null;
  }
  const isOwn = equalBytes(record.chainId, checked.committees[0]!.chainId);
  damages.require(isOwn, 'SIGNED_RECORD_FOREIGN', () => 'The last-signed record is of another chain');
  // The file may lag one block behind the log.
  const logged = checked.disk.store.lastSigned();
  const last = logged === null || isBefore(logged, record) ? record : logged;
  if (isOwn) {
    checkBlock(checked, last);
    checkVote(checked, last);
  }
  const { epoch, round, votedIndex } = last;
  return { epoch, round, votedIndex, damaged: file.damaged };
}

/** Checks that the store has the last signed block. The block is written together with the record that names it. */
function checkBlock({ kernels, disk, damages }: CheckedStore, record: SignedRecord): void {
  const { epoch, round, digest } = record;
  if (round === 0) return;
  const { store } = disk;
  const oldest = store.firstCommitIndex > 1 ? store.commit(store.firstCommitIndex) : undefined;
  if (oldest !== undefined) {
    const oldestEpoch = decodeCommit(oldest.commit).epoch;
    // The block may have been removed with old history.
    if (epoch < oldestEpoch || (epoch === oldestEpoch && round <= oldest.leaderRound - GC_DEPTH_ROUNDS)) return;
  }
  const bytes = store.block(digest);
  if (bytes === undefined) {
    const what = `The block of epoch ${epoch}, round ${round}, which the last-signed record names, is not in the store`;
    return damages.add('SIGNED_BLOCK_MISSING', `${what}: ${RESTORED}`);
  }
  const { header, ref } = decodeOldBlock(kernels, bytes);
  const isSame = header.epoch === epoch && ref.round === round;
  damages.require(isSame, 'SIGNED_BLOCK_OTHER', () => 'The last-signed record names a block of another round');
}

/** Checks that the store has the last commit that this validator voted for. A commit is durable before the vote. */
function checkVote({ kernels, disk, damages }: CheckedStore, { votedIndex, votedDigest }: SignedRecord): void {
  const { store } = disk;
  if (votedIndex > store.lastCommitIndex) {
    const what = `The last-signed record has a vote for commit ${votedIndex}; the last one in the store is ${store.lastCommitIndex}`;
    return damages.add('SIGNED_VOTE_MISSING', `${what}: ${RESTORED}`);
  }
  const entry = votedIndex === 0 ? undefined : store.commit(votedIndex);
  if (entry === undefined) return;
  const isSame = equalBytes(commitDigest(kernels, decodeCommit(entry.commit)), votedDigest);
  damages.require(
    isSame,
    'SIGNED_VOTE_OTHER',
    () => `The last-signed record has a vote for another commit ${votedIndex}`,
  );
}
