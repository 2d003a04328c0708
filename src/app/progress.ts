import { equalBytes, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { ApplicationInfo } from './application.ts';
import { refuseSnapshot } from './snapshot-error.ts';

const MAGIC = utf8('pq/app/1');
const NAME_BYTES = 16;
const CHAIN_ID_BYTES = 32;
const INDEX_AT = MAGIC.length + NAME_BYTES + CHAIN_ID_BYTES;
const ELEMENTS_AT = INDEX_AT + 8;
const STATE_AT = ELEMENTS_AT + 8;

/** The content of the first piece of a snapshot. */
export interface SnapshotHead {
  readonly index: number;
  readonly elements: number;
  readonly state: Uint8Array;
}

/** The progress of an application: its last executed commit. */
export class Progress {
  #executed: ApplicationInfo;

  constructor(stateRoot: Uint8Array, lastIndex = 0) {
    this.#executed = { lastIndex, stateRoot };
  }

  get last(): ApplicationInfo {
    return this.#executed;
  }

  /** Throws `APP_INDEX_ORDER` unless `index` is higher than what was executed before. */
  begin(index: number): void {
    const last = this.#executed.lastIndex;
    if (Number.isSafeInteger(index) && index > last) return;
    const message = `Commit ${index} comes after ${last}: execute commits in order, each once`;
    throw new PqError('APP_INDEX_ORDER', message, { index, last });
  }

  executed(lastIndex: number, stateRoot: Uint8Array): void {
    this.#executed = { lastIndex, stateRoot };
  }

  /**
   * The first piece of a snapshot: magic ‖ application's name, padded ‖ chain id ‖ index of the last executed commit u64 ‖ number
   * of elements in the other pieces u64 ‖ `state`.
   */
  head(name: string, chainId: Uint8Array, elements: number, state: Uint8Array = new Uint8Array(0)): Uint8Array {
    const bytes = new Uint8Array(STATE_AT + state.length);
    bytes.set(MAGIC);
    bytes.set(utf8(name), MAGIC.length);
    bytes.set(chainId, MAGIC.length + NAME_BYTES);
    const view = new DataView(bytes.buffer);
    view.setBigUint64(INDEX_AT, BigInt(this.#executed.lastIndex), true);
    view.setBigUint64(ELEMENTS_AT, BigInt(elements), true);
    bytes.set(state, STATE_AT);
    return bytes;
  }

  /** Reads the {@link head}. Throws `APP_SNAPSHOT_INVALID` if it is missing, or belongs to another application or chain. */
  static open(name: string, chainId: Uint8Array, pieces: Iterator<Uint8Array>): SnapshotHead {
    const first = pieces.next();
    const bytes = first.done ? new Uint8Array(0) : first.value;
    if (bytes.length < STATE_AT) refuseSnapshot('length');
    const expected = new Progress(new Uint8Array(0)).head(name, chainId, 0);
    if (!equalBytes(bytes.subarray(0, INDEX_AT), expected.subarray(0, INDEX_AT)))
      refuseSnapshot('application or chain');
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const index = Number(view.getBigUint64(INDEX_AT, true));
    const elements = Number(view.getBigUint64(ELEMENTS_AT, true));
    if (!Number.isSafeInteger(index)) refuseSnapshot('index');
    return { index, elements, state: bytes.subarray(STATE_AT) };
  }

  /** Throws `APP_SNAPSHOT_INVALID` unless the snapshot has the expected commit index and root. */
  require(expected: ApplicationInfo | undefined): void {
    if (expected === undefined) return;
    if (this.#executed.lastIndex !== expected.lastIndex) refuseSnapshot('commit');
    if (!equalBytes(this.#executed.stateRoot, expected.stateRoot)) refuseSnapshot('root');
  }
}
