/** Completes a hand-over while the validator runs. */
import { toHex } from '../common/bytes.ts';
import type { HandOver } from '../home/hand-over/hand-over.ts';
import type { Log } from '../node/log.ts';
import type { NodeOptions } from './node.ts';
import type { RunningNode } from './running-node.ts';

/** The time between two looks at the previous home, until the new keys count. Milliseconds. */
const HAND_OVER_LOOK_MS = 250;

export function watchHandOver(
  node: RunningNode,
  handOver: HandOver,
  { identity, access, log }: NodeOptions & { readonly log: Log },
): void {
  if (!handOver.isWatching && !handOver.needsHistory) return;
  const key = toHex(identity.signing.publicKey);
  const timer = setInterval(() => {
    try {
      if (handOver.needsHistory && hasHistory(node)) handOver.noteHistory();
      const members = node.newestMembers();
      // A member that is alone gets the history only from its previous home, which must start until then.
      handOver.look(members.some(({ publicKey }) => publicKey === key) && (members.length > 1 || hasHistory(node)));
    } catch (error) {
      const message = `The hand-over cannot be completed: check the disk, and restart. ${(error as Error).message}`;
      log({ level: 'warn', code: 'HAND_OVER_OPEN', message });
      clearInterval(timer);
    }
    if (handOver.isWatching) return;
    if (!handOver.needsHistory) clearInterval(timer);
    access?.suspend(handOver.doubtfulTokens);
  }, HAND_OVER_LOOK_MS).unref();
  void node.stopping.then(() => clearInterval(timer));
}

function hasHistory(node: RunningNode): boolean {
  const { validator, history } = node.status();
  return validator !== null && !history?.missingCommits && !history?.wanted?.length;
}
