/** One gradient of DP-SGD: a Poisson sample of the rows, each row's gradient clipped, and Gaussian noise on the sum. */
import { randomFillSync } from 'node:crypto';
import { sigmoid } from '../../../agent/calibration.ts';
import { type FeatureSpec, JOINED_BINS, rowLength, writeRow } from '../../../app/learning/agreed-features.ts';
import { STEPS, scaleOf } from '../../../app/learning/column-features.ts';
import { batchOf } from '../../../app/learning/evidence.ts';
import type { SharedModelSpec } from '../../../app/learning/model-spec.ts';
import type { NeuralNetworkKernel } from '../../../kernels/learning/learning.ts';
import type { LabelledRow } from '../private-labels.ts';
import { SAMPLING_RATE } from './accountant.ts';

/** Returns uniform numbers in [0, 1). */
export type Random = () => number;

/** The longest gradient of one row in a model with hidden layers. It is fixed, so it reveals nothing. */
export const LAYERED_CLIP = 3;

const words = new Uint32Array(1024);
let used = words.length;

/** 53 bits from the system's secure generator. Others must not be able to predict the sample or the noise. */
export function secureRandom(): number {
  if (used === words.length) {
    randomFillSync(words);
    used = 0;
  }
  return (words[used++]! * 2 ** 21 + (words[used++]! >>> 11)) / 2 ** 53;
}

/** The longest gradient of one row: half the typical norm of a row. It follows from the public features alone, so it reveals nothing. */
export function clippingNorm(features: FeatureSpec): number {
  // The bias adds a 1 to every row.
  return Math.sqrt(1 + typicalSquare(features)) / 2;
}

function typicalSquare(features: FeatureSpec): number {
  switch (features.type) {
    case 'joined':
      return features.parts.reduce(
        (sum, part) => sum + typicalSquare(part) * (part.type === 'bins' ? JOINED_BINS ** 2 : 1),
        0,
      );
    case 'ngrams':
      return 1;
    case 'bins':
      return (2 / 3) * rowLength(features);
    default:
      return (
        features.centres.reduce((sum, centre) => sum + centre * (STEPS - centre), 0) * (scaleOf(features) / STEPS) ** 2
      );
  }
}

/** The noisy sum of the gradients of a sample of `rows`, at `weights`. `noise`: the noise multiplier. */
export function noisySum(
  features: FeatureSpec,
  rows: readonly LabelledRow[],
  weights: Float32Array,
  noise: number,
  random: Random,
): Float64Array {
  const clip = clippingNorm(features);
  const sum = Float64Array.from(weights, () => noise * clip * gaussian(random));
  const row = new Float32Array(weights.length);
  for (const { source, reject } of rows) {
    if (random() >= SAMPLING_RATE) continue;
    writeRow(features, source, row.fill(0), 0);
    row[row.length - 1] = 1;
    let [logit, square] = [0, 0];
    for (let i = 0; i < row.length; i++) {
      logit += row[i]! * weights[i]!;
      square += row[i]! * row[i]!;
    }
    // The gradient of a logistic regression is the row times the error.
    const most = clip / Math.sqrt(square);
    const error = Math.max(-most, Math.min(most, sigmoid(logit) - Number(reject)));
    for (let i = 0; i < row.length; i++) sum[i]! += error * row[i]!;
  }
  return sum;
}

/** As {@link noisySum}, for a model with hidden layers. A row's gradient is clipped as a whole, across all layers. */
export function noisyLayeredSum(
  { spec, network }: { readonly spec: SharedModelSpec; readonly network: NeuralNetworkKernel },
  rows: readonly LabelledRow[],
  weights: Float32Array,
  noise: number,
  random: Random,
): Float64Array {
  const sum = Float64Array.from(weights, () => noise * LAYERED_CLIP * gaussian(random));
  for (const row of rows) {
    if (random() >= SAMPLING_RATE) continue;
    const { gradient } = network.gradient(weights, batchOf(spec, [row]));
    let square = 0;
    for (let i = 0; i < sum.length; i++) square += gradient[i]! * gradient[i]!;
    const factor = Math.min(1, LAYERED_CLIP / Math.sqrt(square));
    for (let i = 0; i < sum.length; i++) sum[i]! += factor * gradient[i]!;
  }
  return sum;
}

/** Box–Muller transform. */
function gaussian(random: Random): number {
  return Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
}
