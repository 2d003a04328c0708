/** Compares a node's history with the checkpoint that its operator has given. */
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { commitDigest, decodeCommit } from '../../protocol/blocks/commit.ts';
import type { TrustedCheckpoint } from '../../protocol/proofs/checkpoint.ts';
import type { Commit } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import type { Epochs } from './epochs.ts';

/** The error for a commit of this node that contradicts the checkpoint; undefined for any other commit. */
export function conflictOf(checkpoint: TrustedCheckpoint, commit: Commit, digest: Uint8Array): PqError | undefined {
  if (checkpoint.isConsistent(commit, digest)) return undefined;
  const message = `Commit ${commit.index} of this home contradicts the checkpoint ${checkpoint.digest}. Compare this digest with other members. If it is right, a peer has sent a false history: join again through other peers, with a new home and new keys.`;
  return new PqError('CONFIG_CHECKPOINT', message, { epoch: commit.epoch, commit: commit.index });
}

/** Checks the stored ends of epochs and the newest stored commit. Throws `CONFIG_CHECKPOINT`. */
export function checkStoredHistory(
  kernels: Kernels,
  checkpoint: TrustedCheckpoint,
  store: Pick<Store, 'commit' | 'lastCommitIndex'>,
  epochs: Pick<Epochs, 'closing'>,
): void {
  const commits = Array.from({ length: checkpoint.epoch + 1 }, (_, epoch) => epochs.closing(epoch)?.commits[0]);
  const newest = store.commit(store.lastCommitIndex);
  for (const commit of [...commits, newest && decodeCommit(newest.commit)]) {
    const conflict = commit && conflictOf(checkpoint, commit, commitDigest(kernels, commit));
    if (conflict !== undefined) throw conflict;
  }
}
