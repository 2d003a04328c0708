/** Turns ids into numbers, so that windows keep no texts. */
import { randomInt } from 'node:crypto';

/** Nobody knows them before the run, so no table can be made to have two ids with one fingerprint. */
const SEEDS = Int32Array.from({ length: 3 }, () => randomInt(2 ** 32));

/** Writes 96 bits for the cells at `places`, as two whole numbers below 2^48. The first is NaN unless all these cells are texts. */
export function writeFingerprint(
  cells: readonly unknown[],
  places: readonly number[],
  into: Float64Array,
  at: number,
): void {
  let a = SEEDS[0]!;
  let b = SEEDS[1]!;
  let c = SEEDS[2]!;
  into[at] = Number.NaN;
  for (const place of places) {
    const text = cells[place];
    if (typeof text !== 'string') return;
    // Three steps behind the text mark its end, and spread its last character over all bits.
    for (let i = 0; i < text.length + 3; i++) {
      a = mixed(a + c + (i < text.length ? text.charCodeAt(i) : -1), 0x85ebca6b);
      b = mixed(b + a, 0xc2b2ae35);
      c = mixed(c + b, 0x9e3779b1);
    }
  }
  into[at] = (a >>> 0) * 0x10000 + (c >>> 16);
  into[at + 1] = (b >>> 0) * 0x10000 + (c & 0xffff);
}

function mixed(word: number, factor: number): number {
  const product = Math.imul(word, factor);
  return product ^ (product >>> 15);
}
