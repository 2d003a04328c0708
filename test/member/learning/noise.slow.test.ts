import { expect, test } from 'vitest';
import { NeuralModel } from '../../../src/agent/neural-model.ts';
import { rowLength } from '../../../src/app/learning/agreed-features.ts';
import { batchOf, kernelsFor } from '../../../src/app/learning/evidence.ts';
import { seededWeights } from '../../../src/app/learning/hidden-layers.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { PrivateGradients } from '../../../src/member/learning/private-gradients.ts';

const kernels = loadKernels();
const { spec } = NeuralModel.untrained({ kind: 'k', input: ['a', 'b'], ranges: { a: [0, 1], b: [0, 1] } });
const { network } = kernelsFor(kernels, spec, 400);
const first = seededWeights(rowLength(spec.features), spec.hidden);

/** Each member trains on its own records. Returns how many of them would adopt their result. */
function adopting(members, isBad) {
  let state = 7;
  const random = () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
  return Array.from({ length: members }, () => new PrivateGradients(kernels, spec)).filter((member) => {
    for (let i = 0; i < 400; i++) {
      const data = { a: random(), b: random() };
      member.labels.add({ kind: 'k', data, reject: isBad(data, random()) });
    }
    const batch = batchOf(spec, member.labels.learn);
    let weights = first;
    for (let round = 0; round < 100; round++) {
      const { gradient } = network.gradient(weights, batch);
      weights = weights.map((weight, i) => weight - gradient[i]);
    }
    return member.isAdoptable(weights, first);
  }).length;
}

test('hidden layers that have learned only how rare bad records are seldom convince a member', () => {
  expect(adopting(200, (_, chance) => chance < 0.1)).toBeLessThan(20);
});

test('hidden layers that have learned an uncertain rule convince every member', () => {
  expect(adopting(40, ({ a }, chance) => chance < (a > 0.8 ? 0.5 : 0.02))).toBe(40);
});
