/** The size and the first weights of a shared model with hidden layers. docs/protocol.md, section 11, has the rules. */
import { parametersOf } from '../../kernels/learning/checks.ts';
import { type FeatureSpec, inverseRoot, MAX_ROW, rowLength } from './agreed-features.ts';

/** Most weights of a shared model, biases included. */
export const MAX_WEIGHTS = MAX_ROW + 1;

/** In a longer row of bins, full steps can switch off all units of a layer for good. */
const MANY_BINS = 128;

/** A step size that suits hidden layers, in 1/1000. Joined features have smaller numbers, so they need longer steps. It is no agreed rule. */
export function layeredRate(features: FeatureSpec): number {
  if (features.type === 'joined') return 2000;
  return features.type === 'bins' && rowLength(features) > MANY_BINS ? 700 : 1000;
}

/** True for a list of one or two positive integers. */
export function isLayers(layers: unknown): layers is readonly number[] {
  const isShort = Array.isArray(layers) && layers.length >= 1 && layers.length <= 2;
  return isShort && layers.every((units) => Number.isSafeInteger(units) && units >= 1);
}

/** The length of the longest row that fits beside these layers; 0 if none does. */
export function longestRow(hidden: readonly number[]): number {
  return Math.max(0, Math.floor((MAX_WEIGHTS - parametersOf([0, ...hidden, 1])) / hidden[0]!));
}

/** These layers, with the widest ones narrowed until they fit a row of this length. Undefined if even single units are too many. */
export function fittingLayers(row: number, hidden: readonly number[]): number[] | undefined {
  for (let most = Math.min(MAX_ROW, Math.max(...hidden)); most >= 1; most--) {
    const layers = hidden.map((units) => Math.min(units, most));
    if (longestRow(layers) >= row) return layers;
  }
  return undefined;
}

/**
 * The weights that a model begins with if its document has none. Hidden units must differ, or they would all learn the same. The output's
 * weights are zeros, so the model has no opinion before it has learned. Single precision holds each value exactly.
 */
export function seededWeights(row: number, hidden: readonly number[]): Float32Array {
  const widths = [row, ...hidden, 1];
  const weights = new Float32Array(parametersOf(widths));
  let state = 0;
  for (const [layer, units] of hidden.entries()) {
    const inputs = widths[layer]!;
    const at = parametersOf(widths.slice(0, layer + 1));
    const unit = inverseRoot(inputs + units) / 2 ** 22;
    for (let i = 0; i < inputs * units; i++) {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      weights[at + i] = (2 * (state >>> 24) - 255) * unit;
    }
  }
  return weights;
}
