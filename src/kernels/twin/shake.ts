/** SHAKE128 and SHAKE256 (FIPS 202 §6.2) in plain JavaScript: as many bytes as asked for, or a stream of them. */
import { checkOutputBytes } from '../checks.ts';
import { keccakF } from './keccak.ts';
import { absorb, RATE, SUFFIX, squeeze } from './sponge.ts';

const state = new Int32Array(50);

/** SHAKE of the concatenation of the parts. Throws `KERNEL_ARGUMENT` unless `outputBytes` is 0 … 2²⁸. */
export function shake(strength: keyof typeof RATE, outputBytes: number, parts: readonly Uint8Array[]): Uint8Array {
  checkOutputBytes(outputBytes);
  absorb(state, RATE[strength], SUFFIX.SHAKE, parts);
  const output = new Uint8Array(outputBytes);
  squeeze(state, RATE[strength], output);
  return output;
}

/** The output of SHAKE over the concatenation of the parts, read from its beginning. */
export class Shake {
  readonly #state = new Int32Array(50);
  readonly #block: Uint8Array;
  #at = 0;

  constructor(strength: keyof typeof RATE, ...parts: readonly Uint8Array[]) {
    this.#block = new Uint8Array(RATE[strength]);
    absorb(this.#state, RATE[strength], SUFFIX.SHAKE, parts);
    squeeze(this.#state, RATE[strength], this.#block);
  }

  /** The next `count` bytes. */
  read(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.next();
    return bytes;
  }

  /** The next byte. */
  next(): number {
    if (this.#at === this.#block.length) {
      keccakF(this.#state);
      squeeze(this.#state, this.#block.length, this.#block);
      this.#at = 0;
    }
    return this.#block[this.#at++]!;
  }
}
