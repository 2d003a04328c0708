import { PqError } from '../../common/errors.ts';
import type { Block, BlockDigest, SignedRecord } from '../../protocol/types.ts';
import type { LastSigned } from '../../store/last-signed.ts';
import { mark } from '../marks.ts';
import type { NodeMetrics } from '../metrics/metrics.ts';
import type { BlockSigner } from './block-signer.ts';

export interface SealerParts {
  /** Null: this node has no record (it follows, or its record is lost) and never signs. */
  readonly lastSigned: Pick<LastSigned, 'write'> | null;
  readonly signer: Pick<BlockSigner, 'sign' | 'stop'>;
  readonly metrics: Pick<NodeMetrics, 'startTimer'>;
  readonly onSealed: (digest: BlockDigest, signature: Uint8Array) => void;
  /** Called once; nothing is signed afterwards. */
  readonly onFailed: (error: unknown) => void;
}

/**
 * Signs the blocks of this validator; nothing else does. It never signs two different blocks of one round, even if the process dies at any
 * instruction. The order of the steps ensures this. First, one write makes the unsigned block, the record that names it and its history
 * durable. Then the block is signed.
 *
 * After a crash before the write, nobody knows the block. After a crash behind it, a restart finds record and block, and signs exactly that
 * block again.
 *
 * Writing and signing at once would save little time. `pq signer` could then sign a block that the node loses in a crash, and would rightly
 * refuse another block of that round.
 */
export class Sealer {
  readonly #parts: SealerParts;
  #busy = false;
  #stopped = false;
  #work: Promise<void> = Promise.resolve();

  constructor(parts: SealerParts) {
    this.#parts = parts;
  }

  /** False for a node that follows and never signs, and after signing has failed or stopped. Proposals that such a node takes enter no block. */
  get maySign(): boolean {
    return this.#parts.lastSigned !== null && !this.#stopped;
  }

  /** Signs `block`; the answer comes through `onSealed` or `onFailed`. A second call before the answer is refused. */
  seal(block: Block, record: SignedRecord): void {
    if (this.#stopped) return;
    if (this.#busy) {
      return this.#fail(
        new PqError(
          'SEAL_BUSY',
          'Two blocks of this validator are being signed at once. This is a bug of the consensus: report it.',
          {
            round: block.ref.round,
          },
        ),
      );
    }
    this.#busy = true;
    this.#work = this.#seal(block, record).then(
      (signature) => {
        this.#busy = false;
        if (!this.#stopped) this.#parts.onSealed(block.ref.digest, signature);
      },
      (error: unknown) => this.#fail(error),
    );
  }

  /** Ends signing. A signature that is being made is not handed out. */
  stop(): void {
    this.#stopped = true;
    this.#parts.signer.stop();
  }

  /** Resolves when the write or signature in progress has ended. */
  async settled(): Promise<void> {
    await this.#work;
  }

  async #seal(block: Block, record: SignedRecord): Promise<Uint8Array> {
    const { lastSigned, signer, metrics } = this.#parts;
    if (lastSigned === null) {
      throw new PqError('SEAL_NO_RECORD', 'This node has no last-signed record and must not sign.', {
        round: block.ref.round,
      });
    }
    const { round, author, digest } = block.ref;
    const endSync = metrics.startTimer('disk_sync_seconds');
    await lastSigned.write({ epoch: block.header.epoch, round, author, digest, bytes: block.bytes }, record);
    endSync();
    this.#requireRunning();
    mark(() => ({ point: 'durable', digest }));
    const endSigning = metrics.startTimer('signing_seconds');
    const signature = await signer.sign(block);
    endSigning();
    mark(() => ({ point: 'signed', digest }));
    return signature;
  }

  #requireRunning(): void {
    if (this.#stopped) throw new PqError('SEAL_STOPPED', 'The node is stopping.');
  }

  #fail(error: unknown): void {
    if (this.#stopped) return;
    this.stop();
    this.#parts.onFailed(error);
  }
}
