/**
 * Pooling: combines the probabilities of several models into one. Some of the models may be wrong on purpose. This folder holds
 * the pooling rule, the track record of each model on labelled proposals, and the models that consist of other models.
 *
 * The log-odds are clipped at ± 8. If all models agree, the limit is 8 beyond the least certain one.
 *
 * Of n models, ⌊(n − 1)/3⌋ may be wrong on purpose, so the mean leaves out the highest and the lowest scores.
 *
 * The models of each list are averaged with those of the whole record. With at most four lists, each combination of lists is averaged too.
 */
import { logit, sigmoid } from '../calibration.ts';

/**
 * Largest absolute log-odds of a voice, so that no voice outweighs the others. If all voices lean to one side, it counts from the least
 * certain of them: where bad records are rare, every threshold lies beyond it.
 */
const MAX_LOGIT = 8;
/** Largest weight of one voice, as a multiple of an equal share. For each voice that may be hostile, this much is trimmed at both ends. */
const MOST_SHARES = 1.4;
/** Smallest weight of one voice before the others are capped, so that no weight vanishes. */
const LEAST_WEIGHT = 1e-12;

export interface Voice {
  /** P(should be rejected); NaN abstains. */
  readonly p: number;
  /** Sum of past Brier scores, where older ones count less. */
  readonly loss: number;
}

/**
 * The weighted mean of the voices' log-odds, trimmed at both ends. Of n voices, ⌊(n − 1)/3⌋ may be hostile, and as much weight as
 * they can have is trimmed at each end. NaN if all abstain.
 */
export function pooledOpinion(voices: readonly Voice[]): number {
  const heard = voices.filter(({ p }) => Number.isFinite(p));
  if (heard.length < 2) return heard[0]?.p ?? Number.NaN;
  const weights = weightsOf(heard.map(({ loss }) => loss));
  const trimmed = (MOST_SHARES * Math.floor((heard.length - 1) / 3)) / heard.length;
  const all = heard.map(({ p }) => logit(p));
  const [least, most] = [Math.min(0, Math.max(...all)) - MAX_LOGIT, Math.max(0, Math.min(...all)) + MAX_LOGIT];
  const sorted = all
    .map((odds, i) => ({ odds: Math.max(least, Math.min(most, odds)), weight: weights[i]! }))
    .sort((a, b) => a.odds - b.odds);
  let [below, sum] = [0, 0];
  for (const { odds, weight } of sorted) {
    const kept = Math.min(below + weight, 1 - trimmed) - Math.max(below, trimmed);
    if (kept > 0) sum += kept * odds;
    below += weight;
  }
  return sigmoid(sum / (1 - 2 * trimmed));
}

/** Weights that add up to 1: proportional to e^−loss, and at most {@link MOST_SHARES} equal shares each. */
export function weightsOf(losses: readonly number[]): number[] {
  const least = Math.min(...losses);
  const free = losses.map((loss) => Math.max(LEAST_WEIGHT, Math.exp(least - loss)));
  const most = MOST_SHARES / losses.length;
  const capped = new Set<number>();
  for (;;) {
    const sum = free.reduce((total, weight, i) => (capped.has(i) ? total : total + weight), 0);
    const share = (1 - capped.size * most) / sum;
    const over = free.findIndex((weight, i) => !capped.has(i) && weight * share > most);
    if (over < 0) return free.map((weight, i) => (capped.has(i) ? most : weight * share));
    capped.add(over);
  }
}
