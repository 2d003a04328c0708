import type { Kernels } from '../../../kernels/kernels.ts';
import type { Committee } from '../../../protocol/committee/committee.ts';
import type { VerifySignature } from '../../../protocol/proofs/certificate.ts';
import type { TrustedCheckpoint } from '../../../protocol/proofs/checkpoint.ts';
import { decodeEpochChain, verifyEpochLink } from '../../../protocol/proofs/epoch-chain.ts';
import type { Epochs } from '../epochs.ts';

export interface NewestCommitteeParts {
  readonly kernels: Kernels;
  readonly epochs: Pick<Epochs, 'close' | 'link'>;
  /** The committee of the epoch that the consensus is in. */
  readonly current: () => Committee;
  readonly committeeOf: (epoch: number) => Committee | undefined;
  readonly verifySignature: VerifySignature;
  readonly checkpoint: TrustedCheckpoint | undefined;
  /** Called with a committee that is later than the current one. */
  readonly onLater: (committee: Committee) => void;
}

/** The newest committee that closing certificates prove. It is ahead of the consensus while this node is in an earlier epoch than its peers. */
export class NewestCommittee {
  readonly #parts: NewestCommitteeParts;
  #later: Committee | undefined;

  constructor(parts: NewestCommitteeParts) {
    this.#parts = parts;
  }

  get committee(): Committee {
    const current = this.#parts.current();
    return this.#later && this.#later.epoch > current.epoch ? this.#later : current;
  }

  /** Call it after recovery. Follows the certificates that an earlier run has stored. */
  start(): void {
    const { epochs, committeeOf, onLater } = this.#parts;
    let { epoch } = this.committee;
    while (epochs.link(epoch) !== undefined) epoch += 1;
    if (epoch === this.committee.epoch) return;
    this.#later = committeeOf(epoch)!;
    onLater(this.#later);
  }

  /**
   * Verifies and stores the links of an encoded chain that lead beyond the newest committee. Returns true if there were any. Throws
   * `CHECKPOINT_CONFLICT` and the codes of {@link decodeEpochChain} and {@link verifyEpochLink}; the links before the wrong one are kept.
   */
  async follow(chain: Uint8Array): Promise<boolean> {
    const { kernels, epochs, verifySignature, checkpoint, onLater } = this.#parts;
    const before = this.committee.epoch;
    try {
      for (const link of decodeEpochChain(chain)) {
        const { committee } = this;
        if ((link.certificate.commits[0]?.epoch ?? committee.epoch) < committee.epoch) continue;
        const next = await verifyEpochLink(kernels, committee, link, verifySignature);
        checkpoint?.requireConsistent(link.certificate.commits[0]!, next.origin.digest);
        if (next.epoch <= this.committee.epoch) continue;
        epochs.close(link);
        this.#later = next;
      }
    } finally {
      if (this.committee.epoch > before) onLater(this.committee);
    }
    return this.committee.epoch > before;
  }
}
