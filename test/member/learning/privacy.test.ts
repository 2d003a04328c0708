import { expect, test } from 'vitest';
import { generator } from '../../../src/agent/training/random.ts';
import { batchOf, kernelsFor } from '../../../src/app/learning/evidence.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { epsilonOf, noiseFor, parsePrivacy, totalEpsilon } from '../../../src/member/learning/privacy/accountant.ts';
import {
  clippingNorm,
  LAYERED_CLIP,
  noisyLayeredSum,
  noisySum,
  secureRandom,
} from '../../../src/member/learning/privacy/noisy-gradient.ts';

// Outputs of Google's dp-accounting 0.6.0 at delta 1e-5, for SelfComposedDpEvent(PoissonSampledDpEvent(rate, GaussianDpEvent(noise)), rounds).
// First RdpAccountant with the orders 2 to 256, then the tighter PLDAccountant with value_discretization_interval 1e-3.
test.each([
  [0.84, 0.05, 200, 7.847205512519982, 6.898],
  [1.38, 0.05, 200, 2.982422752692295, 2.675],
  [0.5, 0.05, 200, 35.27605648126389, 24.742],
  [3, 0.05, 200, 1.0302562121728298, 0.935],
  [25, 0.05, 200, 0.09634201271326523, 0.088],
  [1.1, 0.01, 6000, 4.264088370675495, 3.902],
  [2, 0.5, 10, 4.368779849046152, 3.959],
])(
  'noise %f at the rate %f for %i rounds has the epsilon that dp-accounting gives',
  (noise, rate, rounds, renyi, tight) => {
    expect(epsilonOf(noise, rate, rounds)).toBeCloseTo(renyi, 8);
    expect(epsilonOf(noise, rate, rounds)).toBeGreaterThan(tight);
  },
);

test.each([0.1, 8, 50])('the noise for epsilon %f stays within it, and wastes little', (epsilon) => {
  const spent = epsilonOf(noiseFor({ epsilon }), 0.05, 200);
  expect(spent).toBeLessThanOrEqual(epsilon);
  expect(spent).toBeGreaterThan(0.98 * epsilon);
});

test.each([
  8,
  true,
  null,
  {},
  { epsilon: 0 },
  { epsilon: '8' },
  { epsilon: Number.NaN },
  { epsilon: 51 },
  { epsilon: 8, delta: 0.1 },
])('the setting %j is refused', (value) =>
  expect(() => parsePrivacy(value)).toThrow(expect.objectContaining({ code: 'CONFIG_PRIVACY' })),
);

test('two whole budgets of epsilon 8 add up to the figure in the manual', () => {
  expect(Math.ceil(totalEpsilon({ epsilon: 8 }, 200))).toBe(12);
});

const features = { type: 'ngrams', field: 'origin', size: 63, lengths: [2, 3] };
const always = () => 0;

test("a row's gradient is that of the kernels, and is never longer than the clipping norm", () => {
  const random = generator(1);
  const { network } = kernelsFor(loadKernels(), { features }, 1);
  const clipped = new Set();
  for (let i = 0; i < 50; i++) {
    const rows = [{ source: [`origin-${i}`], reject: i % 2 === 0 }];
    const weights = Float32Array.from({ length: 64 }, () => 6 * random() - 3);
    const { gradient } = network.gradient(weights, batchOf({ features }, rows));
    const factor = Math.min(1, clippingNorm(features) / Math.hypot(...gradient));
    clipped.add(factor < 1);
    expect([...noisySum(features, rows, weights, 0, always)]).toEqual(
      [...gradient].map((value) => expect.closeTo(factor * value, 5)),
    );
  }
  expect(clipped.size).toBe(2);
});

test('with hidden layers, a sampled row is clipped across all layers, and the noise fits that norm', () => {
  const random = generator(1);
  const spec = { features, hidden: [8, 4] };
  const model = { spec, network: kernelsFor(loadKernels(), spec, 1).network };
  const weights = Float32Array.from({ length: model.network.parameters }, () => 6 * random() - 3);
  const rows = Array.from({ length: 50 }, (_, i) => ({ source: [`origin-${i}`], reject: i % 2 === 0 }));
  const norms = rows.map((row) => Math.hypot(...noisyLayeredSum(model, [row], weights, 0, always)));
  expect(Math.max(...norms)).toBeCloseTo(LAYERED_CLIP, 9);
  expect(Math.hypot(...noisyLayeredSum(model, rows, weights, 0, () => 0.05))).toBe(0);
  const deviation = Math.hypot(...noisyLayeredSum(model, [], weights, 2, random)) / Math.sqrt(weights.length);
  expect(deviation / (2 * LAYERED_CLIP)).toBeCloseTo(1, 1);
});

test('one row in twenty is sampled, and the noise is Gaussian with the promised deviation', () => {
  const weights = new Float32Array(64);
  const rows = Array(40_000).fill({ source: ['a'], reject: false });
  const one = noisySum(features, rows.slice(0, 1), weights, 0, always).at(-1);
  // All limits are more than six standard errors wide.
  expect(Math.abs(noisySum(features, rows, weights, 0, secureRandom).at(-1) / one - 2000)).toBeLessThan(300);
  const draws = Array.from({ length: 1000 }, () => [...noisySum(features, [], weights, 2, secureRandom)]).flat();
  const moment = (power) =>
    draws.reduce((sum, draw) => sum + (draw / (2 * clippingNorm(features))) ** power, 0) / draws.length;
  expect([moment(1), moment(2), moment(4)]).toEqual([expect.closeTo(0, 1), expect.closeTo(1, 1), expect.closeTo(3, 0)]);
});
