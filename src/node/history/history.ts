/**
 * The history that a node keeps: all of it, or only what is newer than a snapshot from which the node can start.
 */
import type { ConsensusSnapshot } from '../../consensus/snapshot.ts';
import { PqError } from '../../errors.ts';
import { Bodies, type BodiesParts } from './bodies.ts';
import { Pruner, type PrunerParts } from './pruner.ts';
import { Snapshots, type SnapshotsParts } from './snapshots.ts';

export interface HistoryOptions {
  /** Number of commits that are kept, with their blocks, decisions and certificates. `all`: the node is an archive, and deletes nothing. */
  readonly retain: number | 'all';
  /**
   * Bytes of disk for blocks, commits and decisions. The oldest history is removed beyond it, but never the part that a restart needs. `all`:
   * no limit.
   */
  readonly retainBytes: number | 'all';
  /** Commits from one snapshot of the state to the next. 0: no snapshots, and then no history is deleted either. */
  readonly snapshotEvery: number;
}

/**
 * Enough history for peers that come back after a long outage, on a disk that does not fill up. Only archives have older commits and their
 * proofs. A network needs at least one archive, so that new members can join.
 */
export const DEFAULT_HISTORY: HistoryOptions = {
  retain: 1_000_000,
  retainBytes: 32 * 1024 ** 3,
  snapshotEvery: 5_000,
};

export interface HistoryParts
  extends Omit<SnapshotsParts, 'onWritten' | 'store'>,
    Omit<PrunerParts, 'snapshots' | 'store'>,
    Omit<BodiesParts, 'store'> {
  readonly store: SnapshotsParts['store'] & PrunerParts['store'] & BodiesParts['store'];
}

export class History {
  readonly #snapshots: Snapshots;
  readonly #pruner: Pruner;
  readonly #bodies: Bodies;

  constructor(parts: HistoryParts) {
    const { files } = parts;
    this.#pruner = new Pruner({ ...parts, snapshots: () => files.indexes });
    this.#bodies = new Bodies(parts);
    this.#snapshots = new Snapshots({ ...parts, onWritten: () => this.#pruner.wake() });
  }

  /** Call it after recovery. Continues to delete history that was due before the restart. */
  start(): void {
    this.#pruner.wake();
    this.#bodies.wake();
  }

  /** Call it when a commit was certified: commit time may have advanced. */
  certified(): void {
    this.#bodies.wake();
  }

  /** Writes a snapshot. `snapshot`: the state of the consensus after the commit that the application executed last. */
  take(snapshot: ConsensusSnapshot): void {
    this.#snapshots.take(snapshot);
  }

  /** Stops all work on the history. Resolves when the write in progress has ended. */
  stop(): Promise<void> {
    this.#pruner.stop();
    this.#bodies.stop();
    return this.#snapshots.stop();
  }
}

/** Fills in the defaults. An archive has no limit in bytes unless one is given. Throws `CONFIG_RETENTION`. */
export function historyOptions(options: Partial<HistoryOptions> = {}): HistoryOptions {
  const isArchive = options.retain === 'all' && options.retainBytes === undefined;
  const history: HistoryOptions = { ...DEFAULT_HISTORY, ...(isArchive && { retainBytes: 'all' }), ...options };
  const { retain, retainBytes, snapshotEvery } = history;
  const isCount = (value: number, min: number) => Number.isSafeInteger(value) && value >= min;
  const isLimit = (value: number | 'all') => value === 'all' || isCount(value, 1);
  if (isLimit(retain) && isLimit(retainBytes) && isCount(snapshotEvery, 0)) return history;
  const message =
    '`retain` must be `all` or at least 1 commit, and `retainBytes` must be `all` or at least 1 byte; `snapshotEvery` must be a number of commits, or 0 for no snapshots.';
  throw new PqError('CONFIG_RETENTION', message, { retain, retainBytes, snapshotEvery });
}
