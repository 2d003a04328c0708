import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { highBits, lowBits } from '../../src/kernels/twin/mldsa.ts';
import { addProduct, inverseNtt, ntt, residue, times, unpack } from '../../src/kernels/twin/mldsa-ring.ts';

const Q = 8380417;
const N = 256;
const GAMMA2 = (Q - 1) / 32;
const HALF = (Q - 1) / 2;

function modQ(x) {
  return Number(((x % BigInt(Q)) + BigInt(Q)) % BigInt(Q));
}

function expectProduct(a, b) {
  const product = times(a, b);
  expect(Math.abs(product), `${a} · ${b}`).toBeLessThanOrEqual(Q / 2 + 8);
  expect(residue(product), `${a} · ${b}`).toBe(modQ(BigInt(a) * BigInt(b)));
}

/** The product mod X²⁵⁶ + 1, coefficient by coefficient. */
function schoolbook(a, b) {
  const sums = new Array(N).fill(0n);
  for (let i = 0; i < N; i++) {
    for (let j = 0; j < N; j++) sums[(i + j) % N] += BigInt(i + j < N ? a[i] : -a[i]) * BigInt(b[j]);
  }
  return sums;
}

test('a product mod q equals that of BigInt at the edges of its range', () => {
  const small = [0, 1, 2, 1753, HALF, HALF + 1, Q - 2, Q - 1];
  const large = [...small, Q, Q + 1, 6 * Q, 255 * Q + HALF, 255 * Q + HALF + 1, 256 * Q, 2 ** 31 - 1];
  for (const a of small) {
    for (const b of large) {
      expectProduct(a, b);
      expectProduct(a, -b);
      expectProduct(-a, b);
    }
  }
  expectProduct(Q - 1, -(2 ** 31));
  expectProduct(6 * Q, -6 * Q + 1);
});

test('a product mod q equals that of BigInt for any residue and any 32-bit number', async () => {
  await fc.assert(fc.property(fc.integer({ min: 0, max: Q - 1 }), fc.integer(), expectProduct), {
    seed: 1,
    numRuns: 2000,
  });
});

test.each([
  ['q − 1', () => Q - 1],
  ['1 − q', () => 1 - Q],
  ['q/2', () => HALF],
  ['alternating ±(q − 1)', (j) => (j % 2 === 0 ? Q - 1 : 1 - Q)],
])('six products of polynomials with coefficients of %s add up as with BigInt', (_name, coefficient) => {
  const a = Int32Array.from({ length: N }, (_, j) => coefficient(j));
  const aHat = ntt(a.slice());
  const sum = new Int32Array(N);
  for (let i = 0; i < 6; i++) addProduct(sum, aHat, aHat);
  expect([...inverseNtt(sum)]).toEqual(schoolbook(a, a).map((x) => modQ(6n * x)));
});

// The last two values are ±q/2 after the scaling by 1/256, so their sums are the largest possible.
test.each([2 ** 31 - 1, -(2 ** 31), 256 * HALF, -256 * HALF])(
  'the inverse NTT of 256 times %i is that constant',
  (x) => {
    expect([...inverseNtt(new Int32Array(N).fill(x))]).toEqual([modQ(BigInt(x)), ...new Array(N - 1).fill(0)]);
  },
);

test('high and low bits follow Decompose of FIPS 204 for every residue', () => {
  const wrong = [];
  for (let r = 0; r < Q && wrong.length < 10; r++) {
    const rest = r % (2 * GAMMA2);
    const low = rest > GAMMA2 ? rest - 2 * GAMMA2 : rest;
    const wraps = r - low === Q - 1;
    if (highBits(r) !== (wraps ? 0 : (r - low) / (2 * GAMMA2))) wrong.push(r);
    if (lowBits(r) !== (wraps ? low - 1 : low)) wrong.push(r);
  }
  expect(wrong).toEqual([]);
});

test.each([4, 10, 13, 20])('fields of %i bits are those of one little-endian BigInt', (bits) => {
  const ones = new Uint8Array(32 * bits).fill(255);
  for (const bytes of [ones, ones.map((_, i) => i * 167 + 13)]) {
    const all = bytes.reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
    const fields = Array.from({ length: N }, (_, j) => 7 - Number(BigInt.asUintN(bits, all >> BigInt(j * bits))));
    expect([...unpack(bytes, bits, 7)]).toEqual(fields);
  }
});
