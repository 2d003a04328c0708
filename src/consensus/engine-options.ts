import type { Committee } from '../protocol/committee/committee.ts';
import type { AuthorIndex, PeerNumber } from '../protocol/types.ts';
import type { ReplayGuard } from './focus/replay-guard.ts';
import type { ConsensusOptions, LocalParameters } from './options.ts';
import type { Outbox } from './outbox.ts';
import type { StartReports } from './peers/start-check.ts';
import type { Mempool } from './photon/mempool.ts';

/** The parts of one epoch's engine. */
export interface EngineOptions
  extends Pick<ConsensusOptions, 'kernels' | 'keysOf' | 'pooledKinds' | 'modelId' | 'keepBodiesMs' | 'readBlock'> {
  readonly committee: Committee;
  /** This node's place in the committee; null for a node that follows and never signs. */
  readonly self: AuthorIndex | null;
  readonly local: LocalParameters;
  readonly out: Outbox;
  /** The system time of the current step, for timestamps and expiries. */
  readonly systemMs: () => number;
  /** The roster numbers of the members, by author. */
  readonly numbers: readonly PeerNumber[];
  /** Replay protection, the mempool and the peers' first statuses outlive the epoch. */
  readonly guard: ReplayGuard;
  readonly mempool: Mempool;
  readonly reports: StartReports;
  /**
   * True after a start, and in an epoch in which this node had signed before that start: own rounds may be skipped once. In a later epoch
   * this node begins with the first round.
   */
  readonly mayJump: boolean;
  /** The number of the first signature check. Answers with smaller numbers belong to the previous engine. */
  readonly firstToken: number;
}
