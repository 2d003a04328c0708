/** The network in plain TypeScript; the oracle of the core's `network` kernel. Both add numbers in the same order. */
import {
  badBatch,
  badWeights,
  checkBatch,
  checkWeights,
  NETWORK_LIMIT,
  parametersOf,
  rowsOf,
  widthsOf,
} from './checks.ts';
import type { NeuralNetworkKernel, NeuralNetworkOptions, TrainingBatch } from './learning.ts';
import { logisticLoss, probability } from './logistic-loss.ts';
import { areBounded } from './vector-sums.ts';

const { fround } = Math;

/** One dense layer. Its weights begin at `at` in the vector of all weights, its biases at `biasesAt`. */
interface Layer {
  readonly inputs: number;
  readonly outputs: number;
  readonly at: number;
  readonly biasesAt: number;
  /**
   * Inputs of the layer by row, and the gradient with respect to them. Both are empty for the first layer, whose inputs are the
   * batch.
   */
  readonly values: Float32Array;
  readonly gradients: Float32Array;
}

export class TwinNeuralNetwork implements NeuralNetworkKernel {
  readonly parameters: number;
  readonly #options: NeuralNetworkOptions;
  readonly #layers: readonly Layer[];

  constructor(options: NeuralNetworkOptions) {
    const widths = widthsOf(options);
    this.parameters = parametersOf(widths);
    this.#options = options;
    this.#layers = widths.slice(0, -1).map((inputs, i) => {
      const at = parametersOf(widths.slice(0, i + 1));
      const outputs = widths[i + 1]!;
      const room = i === 0 ? 0 : options.maxRows * inputs;
      const [values, gradients] = [new Float32Array(room), new Float32Array(room)];
      return { inputs, outputs, at, biasesAt: at + inputs * outputs, values, gradients };
    });
  }

  logits(weights: Float32Array, inputs: Float32Array): Float32Array {
    checkWeights(weights, this.parameters);
    const rows = rowsOf(inputs, this.#options);
    if (!areBounded(weights, NETWORK_LIMIT)) throw badWeights({});
    if (!areBounded(inputs, NETWORK_LIMIT)) throw badBatch({ rows });
    let values = inputs;
    for (const [i, layer] of this.#layers.entries()) {
      const next = this.#layers[i + 1];
      const out = next?.values ?? new Float32Array(rows);
      forward(layer, weights, values, rows, out);
      if (next !== undefined) rectify(out, rows * layer.outputs);
      values = out;
    }
    return values;
  }

  loss(weights: Float32Array, batch: TrainingBatch): number {
    return this.#judge(weights, batch).loss;
  }

  gradient(weights: Float32Array, batch: TrainingBatch): { loss: number; gradient: Float32Array } {
    const { loss, errors } = this.#judge(weights, batch);
    const gradient = new Float32Array(this.parameters);
    let byOutputs = errors;
    for (const [i, layer] of [...this.#layers.entries()].reverse()) {
      const values = i === 0 ? batch.inputs : layer.values;
      weightsGradient(layer, byOutputs, values, errors.length, gradient);
      if (i > 0) inputsGradient(layer, byOutputs, weights, errors.length);
      byOutputs = layer.gradients;
    }
    return { loss, gradient };
  }

  /** Computes the mean loss, and its gradient with respect to every logit. */
  #judge(weights: Float32Array, batch: TrainingBatch): { loss: number; errors: Float32Array } {
    checkBatch(batch, rowsOf(batch.inputs, this.#options));
    const logits = this.logits(weights, batch.inputs);
    const rows = logits.length;
    const errors = new Float32Array(rows);
    let sum = 0;
    for (let i = 0; i < rows; i++) {
      const importance = batch.importances?.[i] ?? 1;
      sum += importance * logisticLoss(logits[i]!, batch.targets[i]!);
      errors[i] = (importance * (probability(logits[i]!) - batch.targets[i]!)) / rows;
    }
    return { loss: sum / rows, errors };
  }
}

function forward(layer: Layer, weights: Float32Array, values: Float32Array, rows: number, out: Float32Array): void {
  const { inputs, outputs, at, biasesAt } = layer;
  for (let row = 0; row < rows; row++) {
    for (let output = 0; output < outputs; output++) {
      const sum = product(weights, at + output * inputs, values, row * inputs, inputs);
      out[row * outputs + output] = sum + weights[biasesAt + output]!;
    }
  }
}

/** ReLU without a branch, which the processor would mispredict for half of the values. */
function rectify(values: Float32Array, length: number): void {
  for (let i = 0; i < length; i++) values[i] = (values[i]! + Math.abs(values[i]!)) / 2;
}

/** Σ x[i] · y[i]. Number i is added in lane i mod 4; the lanes are added as (0 + 1) + (2 + 3). */
function product(x: Float32Array, xAt: number, y: Float32Array, yAt: number, length: number): number {
  let sum0 = 0;
  let sum1 = 0;
  let sum2 = 0;
  let sum3 = 0;
  const whole = length & ~3;
  let i = 0;
  for (; i < whole; i += 4) {
    sum0 = fround(sum0 + fround(x[xAt + i]! * y[yAt + i]!));
    sum1 = fround(sum1 + fround(x[xAt + i + 1]! * y[yAt + i + 1]!));
    sum2 = fround(sum2 + fround(x[xAt + i + 2]! * y[yAt + i + 2]!));
    sum3 = fround(sum3 + fround(x[xAt + i + 3]! * y[yAt + i + 3]!));
  }
  if (i < length) sum0 = fround(sum0 + fround(x[xAt + i]! * y[yAt + i]!));
  if (i + 1 < length) sum1 = fround(sum1 + fround(x[xAt + i + 1]! * y[yAt + i + 1]!));
  if (i + 2 < length) sum2 = fround(sum2 + fround(x[xAt + i + 2]! * y[yAt + i + 2]!));
  return fround(fround(sum0 + sum1) + fround(sum2 + sum3));
}

/** Gradient with respect to the weights and biases of a layer: the sum over the rows, in their order. */
function weightsGradient(
  { inputs, outputs, at, biasesAt }: Layer,
  byOutputs: Float32Array,
  values: Float32Array,
  rows: number,
  gradient: Float32Array,
): void {
  for (let row = 0; row < rows; row++) {
    for (let output = 0; output < outputs; output++) {
      const factor = byOutputs[row * outputs + output]!;
      // ReLU makes about half of the factors zero. Skipping them does not change the sum.
      if (factor === 0) continue;
      gradient[biasesAt + output]! += factor;
      addMultiple(factor, values, row * inputs, gradient, at + output * inputs, inputs);
    }
  }
}

/** Gradient with respect to the inputs of a layer, which come from a ReLU: the sum over the layer's outputs, in their order. */
function inputsGradient(layer: Layer, byOutputs: Float32Array, weights: Float32Array, rows: number): void {
  const { inputs, outputs, at, values, gradients } = layer;
  gradients.fill(0, 0, rows * inputs);
  for (let row = 0; row < rows; row++) {
    for (let output = 0; output < outputs; output++) {
      const factor = byOutputs[row * outputs + output]!;
      if (factor !== 0) addMultiple(factor, weights, at + output * inputs, gradients, row * inputs, inputs);
    }
    for (let i = row * inputs; i < (row + 1) * inputs; i++) if (values[i] === 0) gradients[i] = 0;
  }
}

function addMultiple(
  factor: number,
  from: Float32Array,
  fromAt: number,
  to: Float32Array,
  at: number,
  length: number,
): void {
  const end = at + length;
  for (; at + 3 < end; at += 4, fromAt += 4) {
    to[at]! += fround(factor * from[fromAt]!);
    to[at + 1]! += fround(factor * from[fromAt + 1]!);
    to[at + 2]! += fround(factor * from[fromAt + 2]!);
    to[at + 3]! += fround(factor * from[fromAt + 3]!);
  }
  for (; at < end; at++, fromAt++) to[at]! += fround(factor * from[fromAt]!);
}
