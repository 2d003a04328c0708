/** A small neural network with seeded weights, as a function and as an ONNX file. */
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { SeededRandom } from '../../src/sim/random.ts';

export const FIELDS = Array.from({ length: 10 }, (_, i) => `x${i}`);
const HIDDEN = 16;

const random = new SeededRandom(1);
const first = Float32Array.from({ length: FIELDS.length * HIDDEN }, () => random.between(-0.001, 0.001));
const second = Float32Array.from({ length: HIDDEN }, () => random.between(-1, 1));

export function scoreOf(row: readonly number[]): number {
  let sum = 0;
  for (let unit = 0; unit < HIDDEN; unit++) {
    let input = 0;
    for (let i = 0; i < row.length; i++) input += row[i]! * first[i * HIDDEN + unit]!;
    sum += Math.max(0, input) * second[unit]!;
  }
  return 1 / (1 + Math.exp(-sum));
}

export function onnxBytes(): Uint8Array {
  return writeModel({
    inputs: [valueInfo('rows', 'float32', ['batch', FIELDS.length])],
    outputs: [valueInfo('p', 'float32', ['batch', 1])],
    constants: [tensor('first', first, [FIELDS.length, HIDDEN]), tensor('second', second, [HIDDEN, 1])],
    nodes: [
      node('MatMul', ['rows', 'first'], ['inputs']),
      node('Relu', ['inputs'], ['hidden']),
      node('MatMul', ['hidden', 'second'], ['sum']),
      node('Sigmoid', ['sum'], ['p']),
    ],
  });
}
