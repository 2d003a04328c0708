/**
 * Differential privacy for a member's gradients (DP-SGD). This folder holds the accounting, the noise, and the record of spent budgets.
 * This file computes how much noise an ε needs.
 *
 * Tests check the accounting against Google's dp-accounting.
 */
import { PqError } from '../../../common/errors.ts';

/** The setting `privacy`. */
export interface Privacy {
  /** The ε of each record that a shared model learns from, with δ = 10⁻⁵: 0.1 … 50. A smaller one hides more, and costs more quality. */
  readonly epsilon: number;
}

export const DELTA = 1e-5;
/** The probability that a row is part of a gradient. */
export const SAMPLING_RATE = 0.05;
/** Gradients that a row may be sampled for. After these, its budget is spent. */
export const PRIVATE_ROUNDS = 200;
const [MIN_EPSILON, MAX_EPSILON] = [0.1, 50];
const MAX_ORDER = 256;
/** Noise multipliers whose ε lies beyond the allowed range, and the precision of the search between them. */
const [LEAST_NOISE, MOST_NOISE, NOISE_PRECISION] = [0.25, 32, 0.001];

/** Checks the setting. Throws `CONFIG_PRIVACY`. */
export function parsePrivacy(value: unknown): Privacy {
  const { epsilon, ...others } = (value ?? {}) as Readonly<Record<string, unknown>>;
  const isInRange = typeof epsilon === 'number' && epsilon >= MIN_EPSILON && epsilon <= MAX_EPSILON;
  if (isInRange && Object.keys(others).length === 0) return { epsilon };
  const message = `Privacy has just one number, epsilon, from ${MIN_EPSILON} to ${MAX_EPSILON}. Try 8: a smaller one hides more, and costs more quality.`;
  throw new PqError('CONFIG_PRIVACY', message);
}

/** The least noise multiplier with which {@link PRIVATE_ROUNDS} gradients stay within `epsilon`. */
export function noiseFor({ epsilon }: Privacy): number {
  let [low, high] = [LEAST_NOISE, MOST_NOISE];
  while (high - low > NOISE_PRECISION) {
    const middle = (low + high) / 2;
    if (epsilonOf(middle, SAMPLING_RATE, PRIVATE_ROUNDS) <= epsilon) high = middle;
    else low = middle;
  }
  return high;
}

/** The ε of a record that is in `earlierRounds` gradients elsewhere, and then spends a whole budget with the same noise. */
export function totalEpsilon(privacy: Privacy, earlierRounds: number): number {
  return epsilonOf(noiseFor(privacy), SAMPLING_RATE, earlierRounds + PRIVATE_ROUNDS);
}

/**
 * The ε of so many `rounds` of the Gaussian mechanism on Poisson samples, at {@link DELTA}. `noise`: the standard deviation, divided by
 * the clipping norm. Rényi divergences of whole orders add up over the rounds, and the order that gives the least ε counts.
 */
export function epsilonOf(noise: number, samplingRate: number, rounds: number): number {
  let least = Number.POSITIVE_INFINITY;
  for (let order = 2; order <= MAX_ORDER; order++) {
    const divergence = (rounds * logMoment(order, noise, samplingRate)) / (order - 1);
    least = Math.min(least, divergence + Math.log1p(-1 / order) - Math.log(DELTA * order) / (order - 1));
  }
  return least;
}

/** ln Σ C(order, k) · qᵏ · (1 − q)^(order − k) · e^((k² − k) / 2σ²). The terms overflow, so they are kept as logarithms. */
function logMoment(order: number, noise: number, q: number): number {
  const terms: number[] = [];
  for (let k = 0, logBinomial = 0; k <= order; k++) {
    terms.push(logBinomial + k * Math.log(q) + (order - k) * Math.log1p(-q) + (k * k - k) / (2 * noise * noise));
    logBinomial += Math.log((order - k) / (k + 1));
  }
  const largest = Math.max(...terms);
  return largest + Math.log(terms.reduce((sum, term) => sum + Math.exp(term - largest), 0));
}
