/** The reasons to make blocks. Without a reason the network is silent. */
import type { Pipeline } from '../pipeline.ts';
import type { Wave } from '../wave.ts';
import type { Mempool } from './mempool.ts';

/** True when something waits to be ordered, decided or certified. */
export function isNeeded(
  { dag, focus, horizon, closing }: Pick<Pipeline, 'dag' | 'focus' | 'horizon' | 'closing'>,
  mempool: Mempool,
): boolean {
  // Nothing more is ordered in this epoch. Own blocks only vote for its last commit.
  if (closing) return horizon.hasUnlisted;
  if (mempool.size > 0 || focus.openCount > 0 || horizon.owesCertificate || dag.isLoaded) return true;
  for (const { block } of dag.uncommittedPayloads) if (focus.isUndecided(block)) return true;
  return false;
}

/** True when everything is committed and certified and no vote is ready, so that only the models' opinions are missing. */
export function areOnlyOpinionsMissing({ dag, focus, horizon }: Pipeline, mempool: Mempool, wave: Wave): boolean {
  const moving = dag.uncommittedPayloads.size > 0 || dag.uncommittedVotes.size > 0 || focus.hasDeferred;
  return !moving && !mempool.hasNext && !horizon.owesCertificate && horizon.lag === 0 && !wave.hasUncast;
}

/** Milliseconds until commits must bring a new time, because an open proposal's time ends. Commit time follows the members' clocks. */
export function untilTimeoutMs({ focus }: Pipeline, systemMs: number): number {
  return Math.max(0, Math.ceil((focus.timeoutAtMs ?? systemMs) - systemMs));
}
