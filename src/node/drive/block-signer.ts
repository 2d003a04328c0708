/** Gets the signatures of this validator's blocks from a signer that may be away for a while. */
import type { SignerStats } from '../../client/events.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Signer } from '../../crypto/identity.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { HEADER_CONTEXT, headerPreimage } from '../../protocol/blocks/block.ts';
import type { Block } from '../../protocol/types.ts';
import type { Clock } from '../clock.ts';
import type { Log } from '../log.ts';

const RETRY_MS = 200;
/** Time between two checks of a signer in another process. An idle validator signs no block, and would not notice that it is gone. */
const CHECK_MS = 1_000;
/** Least time between two log lines about a signer that stays away. */
const LOG_AGAIN_MS = 30_000;

export interface BlockSignerParts {
  readonly kernels: Kernels;
  readonly signer: Omit<Signer, 'publicKey'>;
  readonly clock: Clock;
  readonly log: Log;
}

export class BlockSigner {
  readonly #parts: BlockSignerParts;
  #signatures = 0;
  #totalMs = 0;
  #failures = 0;
  /** When the present failure was logged last; undefined while the signer works. */
  #loggedMs: number | undefined;
  #isSigning = false;
  #isStopped = false;
  #cancelCheck: (() => void) | undefined;
  #endPause: (() => void) | undefined;

  constructor(parts: BlockSignerParts) {
    this.#parts = parts;
    if (parts.signer.check !== undefined) this.#checkLater();
  }

  /** True from a failure of the signer until its next answer. */
  get isUnreachable(): boolean {
    return this.#loggedMs !== undefined;
  }

  stats(): SignerStats {
    return {
      isReachable: !this.isUnreachable,
      failures: this.#failures,
      signatures: this.#signatures,
      totalMs: this.#totalMs,
    };
  }

  /** Asks for the same block until it is signed. Rejects only with `SIGNER_REFUSED`, and with `SEAL_STOPPED` after {@link stop}. */
  async sign(block: Block): Promise<Uint8Array> {
    const { kernels, signer, clock } = this.#parts;
    this.#isSigning = true;
    while (!this.#isStopped) {
      const beginMs = clock.now();
      try {
        const signature = await (signer.signHeader?.(headerPreimage(kernels, block)) ??
          signer.sign(block.ref.digest, HEADER_CONTEXT));
        this.#isSigning = false;
        this.#signatures += 1;
        this.#totalMs += clock.now() - beginMs;
        this.#answered();
        return signature;
      } catch (error) {
        if (isPqError(error, 'SIGNER_REFUSED')) throw error;
        this.#failed(error);
      }
      if (!this.#isStopped) await this.#pause();
    }
    throw new PqError('SEAL_STOPPED', 'The node is stopping.');
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
    this.#endPause?.();
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#parts.clock.after(RETRY_MS, resolve);
      this.#endPause = () => {
        cancel();
        resolve();
      };
    });
  }

  #checkLater(): void {
    if (!this.#isStopped) this.#cancelCheck = this.#parts.clock.after(CHECK_MS, () => void this.#check());
  }

  /** While a block waits, only its signature shows that the signer works. */
  async #check(): Promise<void> {
    try {
      if (!this.#isSigning) await this.#parts.signer.check?.();
      if (!this.#isSigning) this.#answered();
    } catch (error) {
      this.#failed(error);
    }
    this.#checkLater();
  }

  #answered(): void {
    if (!this.isUnreachable || this.#isStopped) return;
    this.#loggedMs = undefined;
    this.#parts.log({ level: 'info', code: 'SIGNER_BACK', message: 'The signer answers again.' });
  }

  #failed(error: unknown): void {
    const nowMs = this.#parts.clock.now();
    this.#failures += 1;
    if (this.#isStopped || nowMs < (this.#loggedMs ?? Number.NEGATIVE_INFINITY) + LOG_AGAIN_MS) return;
    this.#loggedMs = nowMs;
    const message = `This validator waits for its signer: ${error instanceof Error ? error.message : String(error)}`;
    this.#parts.log({ level: 'warn', code: 'SIGNER_UNREACHABLE', message });
  }
}
