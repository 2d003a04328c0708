/**
 * Snapshots of a node: the state of consensus and application after one commit, in one file. With a snapshot, the next start is short.
 *
 * A snapshot depends only on the commits, so it has the same bytes on every validator.
 */
import { type StateSnapshot, taggedPiece } from '../../app/state-view.ts';
import { concatBytes, free } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import {
  COMMON_SNAPSHOT_EVERY,
  type ConsensusSnapshot,
  decodeSnapshot,
  encodeSnapshot,
} from '../../consensus/snapshot.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { SnapshotFiles } from '../../store/snapshot-files.ts';
import type { Store } from '../../store/store.ts';
import type { Archivist } from '../archive/archivist.ts';
import type { NodeApplication } from '../drive/application.ts';
import type { Log } from '../log.ts';

/** The first byte of a piece names the part that it belongs to. */
const CORE_PIECE = 1;
const APPLICATION_PIECE = 2;

/** Where snapshots are kept. */
export type SnapshotStore = Pick<SnapshotFiles, 'indexes' | 'write' | 'read' | 'readPart' | 'remove' | 'distrust'>;

/**
 * The snapshots that a node keeps and offers, of `indexes`, which has the newest first. Two are kept in case one is damaged. The newest one
 * that all validators write is kept too, because peers need equal offers.
 */
export function regularSnapshots(indexes: readonly number[]): number[] {
  const common = indexes.find((index) => index % COMMON_SNAPSHOT_EVERY === 0);
  return indexes.filter((index, i) => i < 2 || index === common);
}

export interface SnapshotsParts {
  readonly files: SnapshotStore;
  readonly store: Pick<Store, 'sync'>;
  readonly archive: Pick<Archivist, 'sync'>;
  readonly application: Pick<NodeApplication, 'snapshot'>;
  readonly log: Log;
  /** Called when a snapshot is durable. */
  readonly onWritten: () => void;
}

/** Writes the snapshots that the consensus hands out, one at a time and in the background. */
export class Snapshots {
  readonly #parts: SnapshotsParts;
  #writing: Promise<void> | undefined;
  #waiting: { readonly consensus: ConsensusSnapshot; readonly state: StateSnapshot } | undefined;
  /** The commit of the newest snapshot that waits or is being written. */
  #takenIndex = 0;
  #stopped = false;

  constructor(parts: SnapshotsParts) {
    this.#parts = parts;
  }

  /**
   * Starts to write a snapshot, unless a replay hands out an old one. While another is being written, the newest one waits: peers need
   * equal offers, and there may be no later one. `consensus`: its state after the commit that the application executed last.
   */
  take(consensus: ConsensusSnapshot): void {
    if (this.#stopped || consensus.commit.index <= Math.max(this.#takenIndex, this.#parts.files.indexes[0] ?? 0))
      return;
    this.#takenIndex = consensus.commit.index;
    this.#waiting?.state.close();
    this.#waiting = { consensus, state: this.#parts.application.snapshot() };
    this.#writing ??= this.#writeWaiting();
  }

  /** Resolves when no snapshot is being written. */
  async idle(): Promise<void> {
    await this.#writing;
  }

  /** Aborts the snapshot that is being written. Resolves when the write has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#writing;
  }

  async #writeWaiting(): Promise<void> {
    for (let next = this.#waiting; next !== undefined; next = this.#waiting) {
      this.#waiting = undefined;
      if (!this.#stopped) await this.#write(next.consensus, next.state);
      next.state.close();
    }
    [this.#writing, this.#takenIndex] = [undefined, 0];
  }

  /** Never rejects, because a missing snapshot only makes the next start longer. */
  async #write(consensus: ConsensusSnapshot, state: StateSnapshot): Promise<void> {
    const { store, archive, files, log, onWritten } = this.#parts;
    const { index } = consensus.commit;
    try {
      // The commits are synced first: a snapshot that is newer than the stored commits could not be used.
      await store.sync();
      // A start executes only the commits after the snapshot again, so it cannot restore earlier entries of the archive.
      await archive.sync();
      await files.write(index, this.#pieces(consensus, state));
      onWritten();
    } catch (error) {
      if (this.#stopped) return;
      const message = `No snapshot of commit ${index}: ${error instanceof Error ? error.message : String(error)}`;
      log({ level: 'warn', code: error instanceof PqError ? error.code : 'SNAPSHOT_FAILED', message, data: { index } });
    }
  }

  *#pieces(consensus: ConsensusSnapshot, state: StateSnapshot): Generator<Uint8Array> {
    for (const piece of snapshotPieces(consensus, state.pieces)) {
      if (this.#stopped) throw new PqError('NODE_STOPPED', 'The node is stopping, so the snapshot is not finished.');
      yield piece;
      free(piece);
    }
  }
}

/** The pieces of a file: those of the consensus, then those of the application. */
export function* snapshotPieces(consensus: ConsensusSnapshot, state: Iterable<Uint8Array>): Generator<Uint8Array> {
  for (const piece of encodeSnapshot(consensus)) yield concatBytes(Uint8Array.of(CORE_PIECE), piece);
  for (const piece of state) yield taggedPiece(APPLICATION_PIECE, piece);
}

/**
 * Reads the pieces of {@link snapshotPieces}: the consensus's part at once, the application's part when it is iterated. Throws
 * `SNAPSHOT_PIECE`, and the errors of {@link decodeSnapshot} and of `pieces`.
 */
export function readSnapshot(
  kernels: Kernels,
  pieces: Iterable<Uint8Array>,
): { readonly consensus: ConsensusSnapshot; readonly state: Iterable<Uint8Array> } {
  const all = pieces[Symbol.iterator]();
  let next = all.next();
  function* partOf(kind: number): Generator<Uint8Array> {
    for (; !next.done && next.value[0] === kind; next = all.next()) yield next.value.subarray(1);
  }
  function* rest(): Generator<Uint8Array> {
    yield* partOf(APPLICATION_PIECE);
    if (!next.done) throw new PqError('SNAPSHOT_PIECE', 'A snapshot has a piece of an unknown part.');
  }
  return { consensus: decodeSnapshot(kernels, [...partOf(CORE_PIECE)]), state: rest() };
}
