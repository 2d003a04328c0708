/**
 * Polynomials of ML-DSA (FIPS 204 §2.3, §7.5): 256 coefficients mod q in an Int32Array. Sums are not reduced while they fit into
 * 32 bits, so a coefficient in the NTT domain can be negative or above q. No branch depends on a coefficient.
 */
import { PARAMETERS } from './mldsa-parameters.ts';

const { Q, N } = PARAMETERS;
const INVERSE_Q = 1 / Q;
/** A root of X²⁵⁶ + 1 (FIPS 204, table 1). */
const ZETA = 1753;
/** 256⁻¹ mod q (algorithm 42). */
const SCALE = 8347681;

/** Entry k is ζ^BitRev₈(k) mod q (FIPS 204, appendix B). */
const ZETAS = zetaPowers();

function zetaPowers(): Int32Array {
  const inOrder = new Int32Array(N);
  for (let i = 0, power = 1; i < N; i++, power = times(power, ZETA)) inOrder[i] = power;
  return Int32Array.from({ length: N }, (_, k) => {
    let reversed = 0;
    for (let bit = 0; bit < 8; bit++) reversed |= ((k >> bit) & 1) << (7 - bit);
    return inOrder[reversed]!;
  });
}

/**
 * a · b mod q, at most q/2 + 8 away from 0. The product must lie within ±2³¹q. Doubles estimate the quotient, and the lowest 32 bits
 * then give the exact remainder. `%` of doubles would be a call into the C library.
 */
export function times(a: number, b: number): number {
  const quotient = Math.floor(a * INVERSE_Q * b + 0.5);
  return (Math.imul(a, b) - Math.imul(quotient, Q)) | 0;
}

/** The residue of a number between −q and q. */
export function residue(x: number): number {
  return x + ((x >> 31) & Q);
}

/** NTT (algorithm 41), in place. It takes coefficients within ±q, and gives them within ±6q. */
export function ntt(w: Int32Array): Int32Array {
  let m = 0;
  for (let length = 128; length >= 1; length >>= 1) {
    for (let start = 0; start < N; start += 2 * length) {
      const zeta = ZETAS[++m]!;
      for (let j = start; j < start + length; j++) {
        const t = times(zeta, w[j + length]!);
        w[j + length] = w[j]! - t;
        w[j]! += t;
      }
    }
  }
  return w;
}

/** NTT⁻¹ (algorithm 42), in place. It takes any coefficients, and gives residues: 0 … q − 1. */
export function inverseNtt(w: Int32Array): Int32Array {
  // Scaling comes first because it also reduces, so that a sum of all 256 coefficients fits into 32 bits.
  for (let j = 0; j < N; j++) w[j] = times(SCALE, w[j]!);
  let m = N;
  for (let length = 1; length < N; length <<= 1) {
    for (let start = 0; start < N; start += 2 * length) {
      const zeta = ZETAS[--m]!;
      for (let j = start; j < start + length; j++) {
        const t = w[j]!;
        const u = w[j + length]!;
        w[j] = t + u;
        w[j + length] = times(zeta, u - t);
      }
    }
  }
  for (let j = 0; j < N; j++) w[j] = residue(times(1, w[j]!));
  return w;
}

/** Adds a ∘ b (algorithm 45) to `sum`. */
export function addProduct(sum: Int32Array, a: Int32Array, b: Int32Array): void {
  for (let j = 0; j < N; j++) sum[j]! += times(a[j]!, b[j]!);
}

/** Unpacks 256 little-endian fields of at most 24 bits, and subtracts each from `largest` (BitUnpack, algorithm 19). */
export function unpack(
  bytes: Uint8Array,
  bits: number,
  largest: number,
  into: Int32Array = new Int32Array(N),
): Int32Array {
  let held = 0;
  let heldBits = 0;
  for (let j = 0, at = 0; j < N; j++) {
    for (; heldBits < bits; heldBits += 8) held |= bytes[at++]! << heldBits;
    into[j] = largest - (held & ((1 << bits) - 1));
    held >>= bits;
    heldBits -= bits;
  }
  return into;
}
