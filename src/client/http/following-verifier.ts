import { isPqError } from '../../common/errors.ts';
import type { Verifier } from '../../protocol/proofs/verifier.ts';

/** The encoded chain of closing certificates from the committee of an epoch on, from any node. */
export type EpochsFrom = (epoch: number) => Promise<Uint8Array>;

/** Checks proofs of later epochs too: it follows the changes of the committee when it meets one. */
export class FollowingVerifier<Checks extends Verifier = Verifier> {
  readonly #verifier: Checks;
  #following: Promise<void> | null = null;

  constructor(verifier: Checks) {
    this.#verifier = verifier;
  }

  async check<Shown>(verify: (verifier: Checks) => Promise<Shown>, epochsFrom: EpochsFrom): Promise<Shown> {
    for (;;) {
      const { epoch } = this.#verifier;
      try {
        return await verify(this.#verifier);
      } catch (error) {
        if (!isPqError(error, 'CERTIFICATE_EPOCH')) throw error;
        // One at a time: the verifier takes the links in order.
        this.#following ??= epochsFrom(epoch)
          .then((chain) => this.#verifier.follow(chain))
          .finally(() => {
            this.#following = null;
          });
        await this.#following;
        if (this.#verifier.epoch === epoch) throw error;
      }
    }
  }
}
