/**
 * The sponge of FIPS 202 §4 over bytes, in plain JavaScript. SHA3 and SHAKE differ only in the rate and the suffix. A state is 50
 * words, as in `keccak.ts`.
 */
import { keccakF } from './keccak.ts';

/** Domain bits and the first bit of the padding: 01 for SHA3, 1111 for SHAKE (FIPS 202 §6.1, §6.2, appendix B.2). */
export const SUFFIX = { SHA3: 0x06, SHAKE: 0x1f } as const;
/** Rates in bytes: 1600 bits less twice the strength (FIPS 202 §6). */
export const RATE = { 128: 168, 256: 136 } as const;

const block = new Uint8Array(RATE[128]);
const blockView = new DataView(block.buffer);

/** Exchanges the bits of `word` that `mask` selects with the bits `distance` places above them. */
function swapBits(word: number, mask: number, distance: number): number {
  const difference = (word ^ (word >>> distance)) & mask;
  return word ^ difference ^ (difference << distance);
}

/** Gathers the even bits of a word in its lower half, and the odd bits in its upper half. */
function unzip(word: number): number {
  return swapBits(swapBits(swapBits(swapBits(word, 0x22222222, 1), 0x0c0c0c0c, 2), 0x00f000f0, 4), 0x0000ff00, 8);
}

/** The inverse of {@link unzip}. */
function zip(word: number): number {
  return swapBits(swapBits(swapBits(swapBits(word, 0x0000ff00, 8), 0x00f000f0, 4), 0x0c0c0c0c, 2), 0x22222222, 1);
}

function absorbBlock(state: Int32Array, rate: number): void {
  for (let word = 0; word < rate >> 2; word += 2) {
    const low = unzip(blockView.getInt32(4 * word, true));
    const high = unzip(blockView.getInt32(4 * word + 4, true));
    state[word]! ^= (low & 0xffff) | (high << 16);
    state[word + 1]! ^= (low >>> 16) | (high & ~0xffff);
  }
  keccakF(state);
}

/** Resets `state`, and absorbs the concatenation of the parts and its padding. The state then holds the first block of output. */
export function absorb(state: Int32Array, rate: number, suffix: number, parts: readonly Uint8Array[]): void {
  state.fill(0);
  let held = 0;
  for (const part of parts) {
    for (let at = 0; at < part.length;) {
      const count = Math.min(rate - held, part.length - at);
      block.set(count === part.length ? part : part.subarray(at, at + count), held);
      at += count;
      held = (held + count) % rate;
      if (held === 0) absorbBlock(state, rate);
    }
  }
  // The last bit of pad10*1 ends the block (FIPS 202 §5.1).
  block.fill(0, held, rate);
  block[held] = suffix;
  block[rate - 1]! |= 0x80;
  absorbBlock(state, rate);
}

/** Fills `output`, permuting between blocks. */
export function squeeze(state: Int32Array, rate: number, output: Uint8Array): void {
  for (let at = 0; at < output.length;) {
    const count = Math.min(rate, output.length - at);
    for (let word = 0; 4 * word < count; word += 2) {
      const even = state[word]!;
      const odd = state[word + 1]!;
      blockView.setInt32(4 * word, zip((even & 0xffff) | (odd << 16)), true);
      blockView.setInt32(4 * word + 4, zip((even >>> 16) | (odd & ~0xffff)), true);
    }
    for (let i = 0; i < count; i++) output[at + i] = block[i]!;
    at += count;
    if (at < output.length) keccakF(state);
  }
}
