import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { batchOf, kernelsFor } from '../../src/app/learning/evidence.ts';
import { encodePart, PARTS } from '../../src/app/learning/model-parts.ts';
import { firstWeights, parseSpecs, weightsOf } from '../../src/app/learning/model-spec.ts';
import { SharedModel } from '../../src/app/learning/shared-model.ts';
import { toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { createTwinKernels } from '../../src/kernels/twin/kernels.ts';
import { bytesOf } from '../../src/protocol/proofs/model-state.ts';

const VECTORS = JSON.parse(readFileSync(new URL('../protocol/hidden-layers-vectors.json', import.meta.url), 'utf8'));
const wasm = loadKernels({ kind: 'wasm' });
const twin = createTwinKernels();
const INVALID = expect.objectContaining({ code: 'APP_STATE_INVALID' });

function specOf(inputs, hidden, weights) {
  const fields = Array.from({ length: inputs }, (_, i) => ({ name: `x${i}`, edges: [0, 1] }));
  const settings = { name: 'pair', kind: 'pair', intervalMs: 50, ratePerMille: 1000, rejectPercent: 50 };
  return parseSpecs({ models: [{ ...settings, features: { type: 'bins', fields }, hidden, weights }] })[0];
}

test.for(VECTORS)('the layers $hidden have the first weights and the order of the test vectors', (vector) => {
  const { row, hidden, weights, logit } = vector;
  expect(toHex(bytesOf(firstWeights(specOf(row.length, hidden))))).toBe(vector.firstWeights);
  const spec = specOf(row.length, hidden, weights);
  for (const kernels of [wasm, twin])
    expect(kernelsFor(kernels, spec, 1).network.logits(firstWeights(spec), Float32Array.from(row))[0]).toBe(logit);
});

test('a document has one or two whole layers, with at most 4 097 weights', () => {
  expect(weightsOf(specOf(2, [1024]))).toBe(4097);
  for (const hidden of [[1025], [], [0], [1.5], ['4'], [2, 2, 2], [2 ** 50, 2], 4, null])
    expect(() => specOf(2, hidden)).toThrow(INVALID);
});

test('the aggregator takes the gradient at the largest weights that a document may have', () => {
  const filled = (weight) => specOf(64, [61, 1], toHex(bytesOf(new Float32Array(4029).fill(weight))));
  expect(() => filled(1025)).toThrow(INVALID);
  const spec = filled(1024);
  const { network, aggregator } = kernelsFor(wasm, spec, 1);
  const { gradient } = network.gradient(
    firstWeights(spec),
    batchOf(spec, [{ source: Array(64).fill(1), reject: false }]),
  );
  expect(Math.max(...aggregator.aggregate([gradient], 0))).toBeGreaterThan(2 ** 31);
});

test('published labels referee a liar, with equal bits on the twin through a snapshot, an adoption and a rollback', () => {
  const spec = specOf(2, [16, 8]);
  const rows = [0, 1, 2, 3].map((i) => ({ source: [i & 1, i >> 1], reject: i === 1 || i === 2 }));
  const batch = batchOf(spec, rows);
  const { network, aggregator } = kernelsFor(wasm, spec, rows.length);
  const roots = [wasm, twin].map((kernels) => {
    let model = new SharedModel(wasm, spec);
    const first = model.inForce;
    for (let i = 0; i < 384; i++) model.takeExample({ author: i >> 7, proposal: Uint8Array.of(i), ...rows[i % 4] });
    for (let round = 1; round <= 100; round++) {
      if (round === 5)
        model = new SharedModel(
          kernels,
          spec,
          PARTS.map((part) => encodePart(model.parts, part)),
        );
      const { gradient } = network.gradient(model.head.state.weights, batch);
      for (const [author, factor] of [1, 1, 1, -10].entries())
        model.takeGradient(author, model.head.hash, aggregator.encode(gradient.map((value) => factor * value)));
      model.endRound(50 * round, 1);
    }
    expect(Math.hypot(...model.parts.reference)).toBeGreaterThan(0);
    model.adopt(model.candidate.hash);
    expect(network.loss(model.inForce.state.weights, batch)).toBeLessThan(0.05);
    model.rollBack(first.hash);
    expect(model.head.state.weights).toEqual(first.state.weights);
    return model.root();
  });
  expect(roots[0]).toEqual(roots[1]);
});
