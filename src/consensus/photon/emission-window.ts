import type { ReasonName } from '../../protocol/types.ts';
import { EMISSION_SAMPLE, EMISSION_START, MAX_EMISSION_WINDOW, MIN_EMISSION_WINDOW } from '../limits.ts';

/**
 * Limits how many own proposals may be in blocks and undecided. Overloaded models judge nothing in time. So when more than a quarter of the
 * own proposals expire without enough votes, the limit is halved, and further proposals wait in the mempool. Up to f validators that never
 * vote do not cause this: without them, only proposals expire on which the others disagree.
 */
export class EmissionWindow {
  #limit = EMISSION_START;
  /** The decisions in the current sample, and how many of them were timeouts. */
  #decided = 0;
  #unjudged = 0;
  /** True if the limit has held back a proposal since the last sample. */
  #reached = false;
  /** The number of decisions to ignore after the limit was cut: these proposals were sent under the old limit. */
  #outdated = 0;

  /** The number of proposals that may still be sent. `out`: the number that is in blocks and undecided. */
  room(out: number): number {
    return Math.max(0, this.#limit - out);
  }

  /** Records that the limit holds back a proposal. */
  reached(): void {
    this.#reached = true;
  }

  /** An own proposal was decided. `out`: the number that is still in blocks and undecided. */
  decided(reason: ReasonName, out: number): void {
    if (this.#outdated > 0) {
      this.#outdated -= 1;
      return;
    }
    this.#decided += 1;
    if (reason === 'TIMEOUT') this.#unjudged += 1;
    if (this.#decided < Math.min(this.#limit, EMISSION_SAMPLE)) return;
    if (4 * this.#unjudged > this.#decided) {
      this.#limit = Math.max(MIN_EMISSION_WINDOW, Math.floor(Math.min(this.#limit, this.#decided + out) / 2));
      this.#outdated = out;
    } else if (this.#reached) this.#limit = Math.min(MAX_EMISSION_WINDOW, this.#limit + Math.ceil(this.#limit / 2));
    this.#decided = 0;
    this.#unjudged = 0;
    this.#reached = false;
  }
}
