/**
 * ML-DSA-65 signing (FIPS 204, algorithm 7) in plain TypeScript. Its running time depends on the secret key, so it is for
 * tests and measurements only.
 */
import { checkSecretKey, checkSigning, type SigningKernel } from '../signer.ts';
import {
  CHALLENGE_BYTES,
  encodeHigh,
  HINT_AT,
  highBits,
  isShort,
  lowBits,
  sampleInBall,
  sampleUniform,
  unpackZ,
  Z_BYTES,
} from './mldsa.ts';
import { PARAMETERS } from './mldsa-parameters.ts';
import { addProduct, inverseNtt, ntt, residue, unpack } from './mldsa-ring.ts';
import { shake } from './shake.ts';

const { Q, N, K, L, D, GAMMA1, GAMMA2, BETA, OMEGA } = PARAMETERS;
const ETA = 4;
/** Bytes of a polynomial of s₁ and s₂, and of t₀. */
const SMALL_BYTES = 128;
const T0_BYTES = 416;
/** Offset of s₁ in an encoded key (algorithm 24), after ρ, K and tr. */
const S1_AT = 128;
const S2_AT = S1_AT + L * SMALL_BYTES;
const T0_AT = S2_AT + K * SMALL_BYTES;

/** The expanded key that an attempt needs: K, Â by row and column, and three vectors in the NTT domain. */
interface ExpandedKey {
  readonly seed: Uint8Array;
  readonly matrix: readonly (readonly Int32Array[])[];
  readonly s1: readonly Int32Array[];
  readonly s2: readonly Int32Array[];
  readonly t0: readonly Int32Array[];
}

export class TwinSigner implements SigningKernel {
  #key: ExpandedKey | undefined;

  constructor(secretKey: Uint8Array) {
    checkSecretKey(secretKey);
    this.#key = expand(secretKey);
  }

  sign(messageHash: Uint8Array, random: Uint8Array): Uint8Array {
    checkSigning(messageHash, random, this.#key === undefined);
    const key = this.#key!;
    const maskSeed = shake(256, 64, [key.seed, random, messageHash]);
    for (let kappa = 0; ; kappa += L) {
      const signature = attempt(key, messageHash, maskSeed, kappa);
      if (signature !== undefined) return signature;
    }
  }

  close(): void {
    for (const vector of [this.#key?.s1, this.#key?.s2]) vector?.forEach((polynomial) => void polynomial.fill(0));
    this.#key?.seed.fill(0);
    this.#key = undefined;
  }
}

/** skDecode (algorithm 25) and lines 1 to 5 of algorithm 7. */
function expand(secretKey: Uint8Array): ExpandedKey {
  const vector = (length: number, at: number, bytes: number, bits: number, largest: number): Int32Array[] =>
    Array.from({ length }, (_, i) => ntt(unpack(secretKey.subarray(at + i * bytes), bits, largest)));
  return {
    seed: secretKey.slice(32, 64),
    matrix: Array.from({ length: K }, (_, r) =>
      Array.from({ length: L }, (_unused, s) => sampleUniform(secretKey.subarray(0, 32), s, r)),
    ),
    s1: vector(L, S1_AT, SMALL_BYTES, 4, ETA),
    s2: vector(K, S2_AT, SMALL_BYTES, 4, ETA),
    t0: vector(K, T0_AT, T0_BYTES, D, 2 ** (D - 1)),
  };
}

/** One iteration of the loop in algorithm 7. Returns undefined when the signature is rejected. */
function attempt(key: ExpandedKey, mu: Uint8Array, maskSeed: Uint8Array, kappa: number): Uint8Array | undefined {
  const y = Array.from({ length: L }, (_, s) => {
    const nonce = kappa + s;
    return unpackZ(shake(256, Z_BYTES, [maskSeed, Uint8Array.of(nonce & 255, nonce >> 8)]));
  });
  const yHat = y.map((polynomial) => ntt(polynomial.slice()));
  const w = key.matrix.map((row) => {
    const sum = new Int32Array(N);
    for (const [s, entry] of row.entries()) addProduct(sum, entry, yHat[s]!);
    return inverseNtt(sum);
  });
  const scratch = new Int32Array(N);
  const encoded = w.map((polynomial) => {
    for (let j = 0; j < N; j++) scratch[j] = highBits(polynomial[j]!);
    return encodeHigh(scratch);
  });
  const challenge = shake(256, CHALLENGE_BYTES, [mu, ...encoded]);
  const c = ntt(sampleInBall(challenge));
  const timesC = (polynomial: Int32Array): Int32Array => {
    addProduct(scratch.fill(0), polynomial, c);
    return inverseNtt(scratch);
  };
  const z = y.map((polynomial, s) => {
    const product = timesC(key.s1[s]!);
    for (let j = 0; j < N; j++) polynomial[j]! += centred(product[j]!);
    return polynomial;
  });
  const rest = w.map((polynomial, r) => {
    const product = timesC(key.s2[r]!);
    for (let j = 0; j < N; j++) polynomial[j] = residue(polynomial[j]! - product[j]!);
    return polynomial;
  });
  if (!z.every(isShort) || !rest.every(hasShortLowBits)) return undefined;
  const hint = encodeHint(rest.map((polynomial, r) => hintPlaces(polynomial, timesC(key.t0[r]!))));
  if (hint === undefined) return undefined;
  const signature = new Uint8Array(HINT_AT + OMEGA + K);
  signature.set(challenge);
  for (const [s, polynomial] of z.entries()) signature.set(packZ(polynomial), CHALLENGE_BYTES + s * Z_BYTES);
  signature.set(hint, HINT_AT);
  return signature;
}

/** The residue nearest to 0. */
function centred(x: number): number {
  return x - ((((Q >> 1) - x) >> 31) & Q);
}

function hasShortLowBits(polynomial: Int32Array): boolean {
  for (let j = 0; j < N; j++) if (Math.abs(lowBits(polynomial[j]!)) >= GAMMA2 - BETA) return false;
  return true;
}

/** MakeHint (algorithm 39): the positions at which adding `change` alters the high bits. */
function hintPlaces(polynomial: Int32Array, change: Int32Array): number[] {
  const places: number[] = [];
  for (let j = 0; j < N; j++) {
    if (highBits(polynomial[j]!) !== highBits((polynomial[j]! + change[j]!) % Q)) places.push(j);
  }
  return places;
}

/**
 * HintBitPack (algorithm 20). `places` has the positions of the ones in each polynomial. Returns undefined when there are more
 * than ω.
 */
function encodeHint(places: readonly (readonly number[])[]): Uint8Array | undefined {
  const all = places.flat();
  if (all.length > OMEGA) return undefined;
  const encoded = new Uint8Array(OMEGA + K);
  encoded.set(all);
  let end = 0;
  for (const [r, { length }] of places.entries()) encoded[OMEGA + r] = end += length;
  return encoded;
}

/** BitPack (algorithm 17) with γ₁: two coefficients of 20 bits in five bytes. */
function packZ(polynomial: Int32Array): Uint8Array {
  const bytes = new Uint8Array(Z_BYTES);
  for (let j = 0; j < N; j += 2) {
    const [a, b] = [GAMMA1 - polynomial[j]!, GAMMA1 - polynomial[j + 1]!];
    bytes.set([a, a >> 8, (a >> 16) | (b << 4), b >> 4, b >> 12], (j / 2) * 5);
  }
  return bytes;
}
