/**
 * The last-signed record keeps a validator from signing two blocks of one round. It is written to the log together with the block that it
 * names, so a signature costs one durable write. A copy in its own file survives the loss of the log. It is written before the signature too,
 * but nothing waits until it is durable.
 *
 * Record and block must be one write. If a crash kept the record and lost the block, the validator could sign nothing in that round. With
 * one more of four validators down, the others would wait for ever.
 *
 * The copy also tells an interrupted last frame of the log from a damaged one: if the copy is newer than the log, the frame was complete.
 *
 * A validator can still sign twice if the power fails within milliseconds of a signature, and the disk also damages the last frame of the
 * log. Only a second durable write before each signature would rule this out.
 */
import { PqError } from '../common/errors.ts';
import type { SignedRecord } from '../protocol/types.ts';
import { refuseRegression, type SignedRecordFile } from './signed-record.ts';
import type { BlockEntry, Store } from './store.ts';

/** Stands in place of a digest. A block of this round may have been signed, and this node does not know which. */
const UNKNOWN_BLOCK = new Uint8Array(32) as SignedRecord['digest'];

export class LastSigned {
  readonly #store: Pick<Store, 'addOwnBlock' | 'lastSigned' | 'sync'>;
  readonly #file: Pick<SignedRecordFile, 'read' | 'write' | 'revoke' | 'close'>;
  /** True if the log lacks a record that the file has. */
  readonly isLogLost: boolean;
  #record: SignedRecord | null;
  /** The newest write of the file. The next signature waits for it. */
  #copied: Promise<void> = Promise.resolve();

  constructor(
    store: Pick<Store, 'addOwnBlock' | 'lastSigned' | 'sync'>,
    file: Pick<SignedRecordFile, 'read' | 'write' | 'revoke' | 'close'>,
  ) {
    this.#store = store;
    this.#file = file;
    const [logged, copy] = [store.lastSigned(), file.read()];
    this.isLogLost = copy !== null && copy.round > 0 && (logged === null || isBefore(logged, copy));
    if (copy === null) this.#record = null;
    else if (this.isLogLost) this.#record = { ...copy, round: nextRound(copy), digest: UNKNOWN_BLOCK };
    else this.#record = logged ?? copy;
  }

  /**
   * The last-signed record. In its round and below, only the block that it names may be signed. Null if there is no file: this validator
   * must not sign.
   *
   * After a power loss, the file may be one block behind the log. So after the loss of the log, the record is one round above that of the
   * file, and names no block.
   */
  read(): SignedRecord | null {
    return this.#record;
  }

  /**
   * Resolves when `block`, the record that names it, and everything stored before are durable. Then the block may be signed. Rejects with
   * `SIGNED_RECORD_MISSING`, `SIGNED_RECORD_REGRESSION`, and the errors of the store and the file.
   */
  async write(block: BlockEntry, record: SignedRecord): Promise<void> {
    if (this.#record === null) {
      throw new PqError('SIGNED_RECORD_MISSING', 'This validator has no last-signed record and must not sign.', {
        round: record.round,
      });
    }
    refuseRegression(this.#record, record);
    this.#record = record;
    this.#store.addOwnBlock(block, record);
    await Promise.all([this.#store.sync(), this.#copied]);
    const before = this.#file.read();
    // The kernel has the copy before this method resolves. So after the death of the process, the file names every block that was signed.
    const copied = this.#file.write(record);
    // After a power loss, the file may be one block behind, but it must rule out the round of this block. If it does not, the signature
    // waits for the file.
    if (before === null || !isCovered(before, record)) return copied;
    this.#copied = copied;
    copied.catch(() => undefined); // The next write rejects with it.
  }

  /** This key has signed a block that the record does not know. Nothing is signed any more, also after later starts. */
  revoke(): Promise<void> {
    this.#record = null;
    return this.#file.revoke();
  }

  /** Resolves when the file is written and closed. */
  close(): Promise<void> {
    return this.#file.close();
  }
}

/** True if a node that has only `copy` would not sign in the round of `next`. */
function isCovered(copy: SignedRecord, next: SignedRecord): boolean {
  return copy.round > 0 && copy.epoch === next.epoch && next.round <= nextRound(copy);
}

function nextRound({ round }: SignedRecord): SignedRecord['round'] {
  return (round + 1) as SignedRecord['round'];
}

/** True if `a` was signed before `b`. */
export function isBefore(a: SignedRecord, b: SignedRecord): boolean {
  return a.epoch < b.epoch || (a.epoch === b.epoch && a.round < b.round);
}
