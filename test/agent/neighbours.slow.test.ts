/** No record changes the score of another. */
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { write } from './fixtures.ts';

test('an LSTM that takes the rows of a batch for its steps is refused, although its sample agrees', async () => {
  const opening = OnnxModel.open(`${import.meta.dirname}/fixtures/batches/steps.onnx`);
  await expect(opening).rejects.toMatchObject({ code: 'MODEL_PROBE' });
});

/** Its score is the sigmoid of the mean of all rows of a batch, after a scaler. */
function mixing(width, scale) {
  const bytes = writeModel({
    inputs: [valueInfo('x', 'float32', ['N', width])],
    outputs: [valueInfo('probability', 'float32', ['N', 1])],
    constants: [
      tensor('weights', new Float32Array(width).with(0, scale), [width, 1]),
      tensor('zero', Float32Array.of(0), [1]),
    ],
    nodes: [
      node('MatMul', ['x', 'weights'], ['own']),
      node('ReduceMean', ['own'], ['mean']),
      node('Mul', ['own', 'zero'], ['zeros']),
      node('Add', ['zeros', 'mean'], ['z']),
      node('Sigmoid', ['z'], ['probability']),
    ],
  });
  return write(bytes, { kind: 'order', input: Array.from({ length: width }, (_, i) => `x${i}`) });
}

test.for([1, 4, 5, 10])('a model of %i features that mixes its rows is refused', async (width) => {
  await expect(OnnxModel.open(mixing(width, 1))).rejects.toMatchObject({ code: 'MODEL_PROBE' });
});

test('the sample shows that a model mixes its rows, if a scaler hides that from the probe', async () => {
  const file = mixing(1, 1e-5);
  writeFileSync(`${file}.sample.csv`, 'x0,python_p\n200000,0.5\n-200000,0.5\n');
  await expect(OnnxModel.open(file)).rejects.toMatchObject({ code: 'MODEL_SAMPLE' });
});
