import { isPqError } from '../../common/errors.ts';
import { decodeCommit } from '../../protocol/blocks/commit.ts';
import { isRecoveryCommit } from '../../protocol/proofs/recovery.ts';
import type { HistoryStart } from '../../store/prune.ts';
import type { Store } from '../../store/store.ts';
import type { Archivist } from '../archive/archivist.ts';
import type { Log } from '../log.ts';
import { storedGcRound } from '../stored-gc-round.ts';
import { Steps, type StepsParts } from './steps.ts';

/** Keys removed at once: a millisecond or two of the event loop. */
const KEYS_PER_STEP = 256;

export interface PrunerParts extends Omit<StepsParts, 'step'> {
  readonly store: Pick<Store, 'prune' | 'commit' | 'firstCommitIndex' | 'lastCommitIndex' | 'stats'>;
  /** Least number of commits to keep; `all`: nothing is ever removed. */
  readonly retain: number | 'all';
  /** Size that the history may have on disk; `all`: any. */
  readonly retainBytes: number | 'all';
  /** Commits that have a snapshot, newest first. */
  readonly snapshots: () => readonly number[];
  readonly certifiedIndex: () => number;
  readonly archive: Pick<Archivist, 'neededFrom' | 'release'>;
  readonly log: Log;
}

/**
 * Deletes the old part of the block log, so that it does not fill the disk. Keeps everything that a start from the older of two snapshots
 * needs, all commits that are not certified, and those that the archive does not have yet.
 */
export class Pruner {
  readonly #parts: PrunerParts;
  readonly #steps: Steps;
  #start: HistoryStart | undefined;
  /** True while the archive prepares a removal. */
  #isReleasing = false;
  /** The number of flushes of the store after which the history that was removed last takes no space any more. */
  #freedAtFlush = 0;

  constructor(parts: PrunerParts) {
    this.#parts = parts;
    this.#steps = new Steps({ ...parts, step: () => this.#step() });
  }

  /** Call it when there may be more history to delete. */
  wake(): void {
    const start = this.#isReleasing ? undefined : this.#find();
    if (start === undefined || start.commit <= (this.#start?.commit ?? 0)) return;
    this.#isReleasing = true;
    this.#parts.archive.release(start.commit).then(
      () => {
        this.#isReleasing = false;
        this.#start = start;
        this.#steps.wake();
        // More may have become due meanwhile.
        this.wake();
      },
      (error: unknown) => isPqError(error, 'NODE_STOPPED') || this.#parts.onFailed(error),
    );
  }

  stop(): void {
    this.#steps.stop();
  }

  /** The point from which history is kept; undefined if there is nothing to delete. */
  #find(): HistoryStart | undefined {
    const { store, retain, snapshots, certifiedIndex, archive } = this.#parts;
    const held = snapshots();
    // Two snapshots are needed, in case one of them is damaged.
    if (held.length < 2 || this.#endsWithRecovery()) return undefined;
    const oldest = held.at(-1)!;
    const wanted = Math.max(retain === 'all' ? 0 : store.lastCommitIndex - retain + 1, this.#firstThatFits());
    const commit = Math.min(wanted, oldest, certifiedIndex(), archive.neededFrom);
    const before = commit > store.firstCommitIndex ? store.commit(commit - 1) : undefined;
    if (before === undefined) return undefined;
    const { epoch } = decodeCommit(before.commit);
    const round = storedGcRound(store, before.index);
    // If the kept commits span too little time, the blocks before them could never be removed. So more commits are kept first.
    return round === undefined ? undefined : { commit, epoch, round };
  }

  /** A recovery plan counts on the log as it was. Until the network commits again, too little stake may have a snapshot to offer. */
  #endsWithRecovery(): boolean {
    const { store } = this.#parts;
    const last = store.commit(store.lastCommitIndex);
    return last !== undefined && isRecoveryCommit(decodeCommit(last.commit));
  }

  /** The oldest commit that can be kept within `retainBytes`, if all commits have the same size. 0: all can be kept. */
  #firstThatFits(): number {
    const { store, retainBytes } = this.#parts;
    if (retainBytes === 'all') return 0;
    const { usedBytes, flushes } = store.stats();
    const { firstCommitIndex: first, lastCommitIndex: last } = store;
    if (usedBytes <= retainBytes || flushes < this.#freedAtFlush) return 0;
    return first + Math.ceil((last - first + 1) * (1 - retainBytes / usedBytes));
  }

  #step(): boolean {
    if (this.#start === undefined) return false;
    if (this.#parts.store.prune(this.#start, KEYS_PER_STEP)) return true;
    const first = this.#start.commit;
    this.#start = undefined;
    // The flush that is running may have begun before the last removal.
    this.#freedAtFlush = this.#parts.store.stats().flushes + 2;
    const message = `Commits before ${first} were removed from the block log. Their decisions stay in the archive.`;
    this.#parts.log({ level: 'info', code: 'PRUNED', message, data: { first } });
    return false;
  }
}
