import { concatBytes } from '../../common/bytes.ts';
import type { SnapshotStore } from '../../node/history/snapshots.ts';

/** Snapshots of one simulated validator. Each is written whole and at once, and survives every crash, like a file that was renamed. */
export class SimSnapshots implements SnapshotStore {
  readonly #held = new Map<number, readonly Uint8Array[]>();
  readonly #onWritten: (index: number, pieces: readonly Uint8Array[]) => void;
  /** Changes what is read, as the disk of a liar would. */
  falsify = (pieces: readonly Uint8Array[]): readonly Uint8Array[] => pieces;

  constructor(onWritten: (index: number, pieces: readonly Uint8Array[]) => void = () => undefined) {
    this.#onWritten = onWritten;
  }

  get indexes(): readonly number[] {
    return [...this.#held.keys()].sort((a, b) => b - a);
  }

  async write(index: number, pieces: Iterable<Uint8Array>): Promise<void> {
    this.#held.set(
      index,
      Array.from(pieces, (piece) => piece.slice()),
    );
    for (const other of this.indexes) if (other > index) this.#held.delete(other);
    this.#onWritten(index, this.#held.get(index)!);
  }

  *read(index: number): Generator<Uint8Array> {
    const pieces = this.#held.get(index);
    if (pieces) yield* this.falsify(pieces);
  }

  readPart(index: number, _piece: number, offset: number, length: number): Uint8Array {
    return concatBytes(...this.read(index)).slice(offset, offset + length);
  }

  remove(index: number): void {
    this.#held.delete(index);
  }

  distrust(index: number): void {
    this.#held.delete(index);
  }
}
