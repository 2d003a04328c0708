/**
 * The history that a node keeps: all of it, or only what is newer than a snapshot from which the node can start.
 */

import { PqError } from '../../common/errors.ts';
import { COMMON_SNAPSHOT_EVERY, type ConsensusSnapshot } from '../../consensus/snapshot.ts';
import type { Store } from '../../store/store.ts';
import { Bodies, type BodiesParts } from './bodies.ts';
import { Pruner, type PrunerParts } from './pruner.ts';
import { regularSnapshots, Snapshots, type SnapshotsParts } from './snapshots.ts';
import { Steps } from './steps.ts';
import { Pins } from './transfer/pins.ts';

/** Keys of the history before an installed snapshot that are removed at once: a millisecond or two of the event loop. */
const KEYS_PER_STEP = 256;
/** A proposal can be open for a day, and a repeated call must find its decision. Milliseconds. */
export const MIN_KEEP_DECISIONS_MS = 24 * 60 * 60_000;

export interface HistoryOptions {
  /** Number of commits that the block log keeps, with their blocks and certificates. `all`: it deletes nothing. */
  readonly retain: number | 'all';
  /**
   * Bytes of disk for the block log. The oldest history is removed beyond it, but never the part that a restart needs. `all`:
   * no limit.
   */
  readonly retainBytes: number | 'all';
  /** Commits from one snapshot of the state to the next. 0: no snapshots, and then no history is deleted either. */
  readonly snapshotEvery: number;
  /** Commit time for which the archive keeps decisions, in milliseconds; at least a day. Approved keys stay for ever. */
  readonly keepDecisions: number | 'all';
  /** Commits in a segment of the archive. Only tests and simulations set it, and all validators need the same value. @internal */
  readonly segmentCommits?: number;
}

/** Enough history for peers that come back after an outage, on a disk that does not fill up. After a longer one, they fetch a snapshot. */
export const DEFAULT_HISTORY: HistoryOptions = {
  retain: 1_000_000,
  retainBytes: 32 * 1024 ** 3,
  snapshotEvery: COMMON_SNAPSHOT_EVERY,
  keepDecisions: 'all',
};

export interface HistoryParts
  extends Omit<SnapshotsParts, 'onWritten' | 'store' | 'archive'>,
    Omit<PrunerParts, 'snapshots' | 'store' | 'archive'>,
    Omit<BodiesParts, 'store'> {
  readonly store: Store;
  readonly archive: SnapshotsParts['archive'] & PrunerParts['archive'];
}

export class History {
  /** The snapshots that peers use. They and the history after them are not deleted. */
  readonly pins: Pins;
  readonly #parts: HistoryParts;
  readonly #snapshots: Snapshots;
  readonly #pruner: Pruner;
  readonly #bodies: Bodies;
  /** Removes the history before an installed snapshot. */
  readonly #leftovers: Steps;

  constructor(parts: HistoryParts) {
    const { files, store, clock, onFailed } = parts;
    this.#parts = parts;
    this.#pruner = new Pruner({ ...parts, snapshots: () => files.indexes });
    this.#bodies = new Bodies(parts);
    this.#snapshots = new Snapshots({ ...parts, onWritten: () => this.#trim() });
    this.pins = new Pins(clock, () => this.#trim());
    this.#leftovers = new Steps({ clock, onFailed, step: () => store.prune(store.installedStart!, KEYS_PER_STEP) });
  }

  /** Call it after recovery, also from an installed snapshot. Continues to delete history that was due before. */
  start(): void {
    const { files, store } = this.#parts;
    // A crash interrupted the install of such a snapshot.
    for (const index of files.indexes) if (index > store.lastCommitIndex) files.remove(index);
    this.#trim();
    this.#bodies.wake();
    if (store.installedStart !== undefined) this.#leftovers.wake();
  }

  /** Resolves when no snapshot is being written. */
  idle(): Promise<void> {
    return this.#snapshots.idle();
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
    this.#leftovers.stop();
    this.pins.stop();
    return this.#snapshots.stop();
  }

  /** Deletes the snapshots that nobody needs, and then the history before the oldest one that is left. */
  #trim(): void {
    const { files, store, onFailed } = this.#parts;
    const held = files.indexes.filter((index) => index <= store.lastCommitIndex);
    const regular = regularSnapshots(held.filter((index) => index >= store.firstCommitIndex));
    try {
      for (const index of held) if (!regular.includes(index) && !this.pins.has(index)) files.remove(index);
    } catch (error) {
      return onFailed(error);
    }
    this.#pruner.wake();
  }
}

/** Fills in the defaults. A node that retains all commits has no limit in bytes unless one is given. Throws `CONFIG_RETENTION`. */
export function historyOptions(options: Partial<HistoryOptions> = {}): HistoryOptions {
  const isArchive = options.retain === 'all' && options.retainBytes === undefined;
  const history: HistoryOptions = { ...DEFAULT_HISTORY, ...(isArchive && { retainBytes: 'all' }), ...options };
  const { retain, retainBytes, snapshotEvery, keepDecisions } = history;
  const isCount = (value: number, min: number) => Number.isSafeInteger(value) && value >= min;
  const isLimit = (value: number | 'all') => value === 'all' || isCount(value, 1);
  if (keepDecisions !== 'all' && !isCount(keepDecisions, MIN_KEEP_DECISIONS_MS)) {
    const message = `\`keepDecisions\` must be \`all\` or at least a day (${MIN_KEEP_DECISIONS_MS} ms).`;
    throw new PqError('CONFIG_RETENTION', message, { keepDecisions });
  }
  if (isLimit(retain) && isLimit(retainBytes) && isCount(snapshotEvery, 0)) return history;
  const message =
    '`retain` must be `all` or at least 1 commit, and `retainBytes` must be `all` or at least 1 byte; `snapshotEvery` must be a number of commits, or 0 for no snapshots.';
  throw new PqError('CONFIG_RETENTION', message, { retain, retainBytes, snapshotEvery });
}
