const Q = 8380417;

/**
 * The numbers of ML-DSA-65 (FIPS 204, table 1). Each module copies them into constants of its own, because V8 reads an exported
 * constant from memory at every use. That would double the time of the NTT.
 */
export const PARAMETERS = {
  Q,
  N: 256,
  K: 6,
  L: 5,
  D: 13,
  TAU: 49,
  GAMMA1: 2 ** 19,
  GAMMA2: (Q - 1) / 32,
  BETA: 196,
  OMEGA: 55,
} as const;
