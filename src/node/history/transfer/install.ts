import type { Kernels } from '../../../kernels/kernels.ts';
import { encodeCommit } from '../../../protocol/blocks/commit.ts';
import { encodeCertificate } from '../../../protocol/proofs/certificate.ts';
import type { Store } from '../../../store/store.ts';
import type { NodeApplication } from '../../drive/application.ts';
import { readSnapshot, type SnapshotStore } from '../snapshots.ts';
import type { Downloaded } from './download.ts';

/** Bytes of blocks from one sync to the next. The store refuses a writer that never waits. */
const BYTES_PER_SYNC = 16 * 1024 * 1024;

export interface InstallParts {
  readonly kernels: Kernels;
  readonly store: Pick<Store, 'addBlock' | 'installCommit' | 'sync'>;
  readonly files: Pick<SnapshotStore, 'write'>;
  readonly application: Pick<NodeApplication, 'restore'>;
}

/**
 * Makes a fetched snapshot the start of this node's history; the consensus must be suspended. Only the last write changes what a start
 * recovers, so a crash leaves the old history or the new one. The last-signed record, acknowledged proposals, labels and evidence are not
 * touched. Throws `APP_SNAPSHOT_INVALID` before anything is written, and the codes of the store.
 */
export async function install(parts: InstallParts, downloaded: Downloaded): Promise<void> {
  const { kernels, store, files, application } = parts;
  const { certificate, refs, leaves, pieces, blocks } = downloaded;
  const commit = certificate.commits[0]!;
  const { index, epoch, stateRoot } = commit;
  // The old history is given up only for a state that this release can restore.
  application.restore(readSnapshot(kernels, pieces).state, { lastIndex: index, stateRoot });
  await files.write(index, pieces);
  let [unsynced, lowestRound] = [0, commit.leader.round];
  for (const { ref, bytes } of blocks) {
    store.addBlock({ epoch, ...ref, bytes });
    if (ref.round < lowestRound) lowestRound = ref.round;
    unsynced += bytes.length;
    if (unsynced < BYTES_PER_SYNC) continue;
    await store.sync();
    unsynced = 0;
  }
  const entry = { index, leaderRound: commit.leader.round, commit: encodeCommit(commit), refs, leaves };
  store.installCommit(entry, encodeCertificate(certificate), { epoch, round: lowestRound - 1 });
  await store.sync();
}
