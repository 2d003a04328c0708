/**
 * New keys for a validator that can decide alone: the only member, or one whose stake is a quorum. Its peers may lack its history, so the
 * previous home must run until the new one, or another member, has fetched the blocks.
 */
import { PqError } from '../../common/errors.ts';
import type { NodeParts } from '../../member/host.ts';
import { readStoreOf } from '../../member/stored/stored-values.ts';
import type { StatsSources } from '../../node/monitor/stats.ts';

export const IN_PLACE_ADVICE =
  'If data/ is whole and you use no signer, change the keys in place instead: run pq keys rotate without --to.';

export const LONE_MOVE_STEPS =
  'This validator is alone, so only its old home has the history. After the decision, first start the new home beside it with other ports. Restart the old one with --peers NEW_ADDRESS. When pq status of the new home says "ready", or only that windows are unknown, and lacks no history, stop it.';

export const QUORUM_MOVE_STEPS =
  'This validator is a quorum by itself, so its old home may be the only one with the newest history. After the decision, let it run until pq status of another member shows the same commit.';

/** For the new home of a validator that is a quorum, while it lacks the history. */
export const QUORUM_MOVE_ADVICE = [
  'The hand-over waits for history that only the old home may have.',
  'If the commit here does not grow, stop this validator, and run the old one until pq status of another member shows the same commit.',
  'The other members may be gone, or may have deleted their old blocks. Then start this home with other ports, and the old one with --peers NEW_ADDRESS. Go back to the usual ports afterwards.',
  'After pq backup --last, the old home starts only if you delete its data/retired. Nothing more is handed over from it then. So keep all clients away from it, change nothing in it, and stop it for good afterwards.',
].join(' ');

/** Says why a home with new keys gets no history, if its previous one may be the only source. */
export function moveStop(
  handOver: NodeParts['handOver'],
  { consensus, peers }: StatsSources,
  isAlone: boolean,
): string | undefined {
  if (consensus.self !== null) return undefined;
  if (handOver?.isUnfinished && isAlone) return loneMoveStop(peers.length > 0, consensus.stranded);
  return handOver?.needsHistory ? QUORUM_MOVE_ADVICE : undefined;
}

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
  const message = `This validator is alone, and keeps blocks only from commit ${first}. A new home would need all of them, so the network would stop for good. ${IN_PLACE_ADVICE} Otherwise, first let a second validator join with the same stake, and wait until it is ready. It supplies a snapshot, and can leave afterwards.`;
  throw new PqError('CONFIG_RETENTION', message, { first });
}
