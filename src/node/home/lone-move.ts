/** A validator that is alone has no peer with the history. So its home with new keys fetches all blocks from the previous home, which must run. */
import { PqError } from '../../errors.ts';
import { readStoreOf } from './stored-values.ts';

export const LONE_MOVE_STEPS =
  'This validator is alone, so only its old home has the history. After the decision, first start the new home beside it with other ports. Restart the old one with --peers NEW_ADDRESS. When pq status of the new home says "ready", or only that windows are unknown, and lacks no history, stop it.';

export const QUORUM_MOVE_STEPS =
  'The old validator is a quorum by itself, so its home may be the only one with the newest history. Let it run after the decision, until pq status of another member shows the same commit.';

/** For the new home of a validator that was a quorum, while it is no member yet and has no peer. */
export const QUORUM_MOVE_STOP = `The hand-over cannot finish: no member is connected. ${QUORUM_MOVE_STEPS} If you have stopped it too early, stop this validator and start the old one again. After pq backup --last, first delete data/retired in the old home.`;

/** Says why the new home of a validator that is alone gets no history. Undefined while it gets some. */
export function loneMoveStop(isConnected: boolean, isStranded: boolean): string | undefined {
  if (isStranded)
    return 'The hand-over cannot finish: the old home has deleted its oldest blocks, and no other member can supply a snapshot. Nothing is decided. Keep both homes, because only the old one has the decisions, and report this.';
  return isConnected ? undefined : `The hand-over cannot finish: the old home is not connected. ${LONE_MOVE_STEPS}`;
}

/** Call it before a validator that is alone gets new keys: after the decision, there is no way back. Throws `CONFIG_RETENTION`. */
export async function requireAllBlocks(home: string): Promise<void> {
  // A store that cannot be read is reported when its parts are copied.
  const first = await readStoreOf(home, (disk) => disk?.store.firstCommitIndex ?? 1).catch(() => 1);
  if (first === 1) return;
  const message = `This validator is alone, and keeps blocks only from commit ${first}. New keys would need all of them, so the network would stop for good. First let a second validator join with the same stake, and wait until it is ready. It supplies a snapshot, and can leave afterwards.`;
  throw new PqError('CONFIG_RETENTION', message, { first });
}
