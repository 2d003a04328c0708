import { decodeCommit } from '../protocol/blocks/commit.ts';
import type { Store } from '../store/store.ts';

/** The time of a commit, in milliseconds since 1970. It is 0 if the store lacks the commit. */
export function storedCommitMs(store: Pick<Store, 'commit'>, index: number): number {
  const stored = store.commit(index);
  return stored === undefined ? 0 : decodeCommit(stored.commit).timestampMs;
}
