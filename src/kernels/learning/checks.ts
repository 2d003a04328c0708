/** Argument checks of the learning kernels, shared by the core's wrappers and the twins. */
import { PqError } from '../../common/errors.ts';
import { MAX_AUTHORS } from '../checks.ts';
import type { AggregatorOptions, LearningRate, NeuralNetworkOptions, TrainingBatch } from './learning.ts';

/** Largest width of a layer. LIMIT of assembly/network.ts relies on it. */
const MAX_WIDTH = 4096;
const MAX_ROWS = 4096;
const MAX_HIDDEN = 2;
const MAX_PARAMETERS = 2 ** 20;
const MAX_RATE = 1024;

/** Largest absolute value of the weights and inputs of a network. Larger ones are refused. */
export const NETWORK_LIMIT = 2 ** 20;
/** Largest absolute value of the numbers that an aggregator takes. Larger ones are refused. */
export const GRADIENT_LIMIT = 2 ** 40;

/** Numbers of an encoded gradient that share one exponent byte. */
export const BLOCK = 32;

function isFrom(least: number, greatest: number, value: number): boolean {
  return Number.isInteger(value) && value >= least && value <= greatest;
}

/**
 * Widths of a network: the number of inputs, then the number of outputs of each layer. Throws `KERNEL_OPTIONS` on bad options.
 */
export function widthsOf({ inputs, hidden, maxRows }: NeuralNetworkOptions): readonly number[] {
  const widths = [inputs, ...hidden, 1];
  const isSane = widths.every((width) => isFrom(1, MAX_WIDTH, width)) && hidden.length <= MAX_HIDDEN;
  if (isSane && isFrom(1, MAX_ROWS, maxRows) && parametersOf(widths) <= MAX_PARAMETERS) return widths;
  const message =
    'give a network at most two hidden layers, widths and maxRows of 1 … 4096, at most 2^20 weights in all';
  throw new PqError('KERNEL_OPTIONS', message, { inputs, hidden, maxRows });
}

/** Number of weights and biases of a network with these widths. */
export function parametersOf(widths: readonly number[]): number {
  let sum = 0;
  for (let layer = 0; layer + 1 < widths.length; layer++) sum += (widths[layer]! + 1) * widths[layer + 1]!;
  return sum;
}

/** Throws `KERNEL_OPTIONS` on bad options. */
export function checkAggregatorOptions({ parameters, maxGradients }: AggregatorOptions): void {
  if (isFrom(1, MAX_PARAMETERS, parameters) && isFrom(1, MAX_AUTHORS, maxGradients)) return;
  const message = 'parameters must be 1 … 2^20, maxGradients 1 … 128';
  throw new PqError('KERNEL_OPTIONS', message, { parameters, maxGradients });
}

export function badWeights(data: Record<string, unknown>): PqError {
  return new PqError('LEARN_BAD_WEIGHTS', 'pass one finite and bounded weight for each parameter', data);
}

/** Throws `LEARN_BAD_WEIGHTS` unless the length is right. */
export function checkWeights(weights: Float32Array, parameters: number): void {
  if (weights.length !== parameters) throw badWeights({ length: weights.length, parameters });
}

export function badBatch(data: Record<string, unknown>): PqError {
  const message = 'give whole rows, 1 … maxRows of them, finite and bounded, with targets and importances of 0 … 1';
  return new PqError('LEARN_BAD_BATCH', message, data);
}

/** Number of rows in `inputs`. Throws `LEARN_BAD_BATCH` unless it is an integer, 1 … maxRows. */
export function rowsOf(inputs: Float32Array, { inputs: width, maxRows }: NeuralNetworkOptions): number {
  const rows = inputs.length / width;
  if (!isFrom(1, maxRows, rows)) throw badBatch({ rows, maxRows });
  return rows;
}

/** Throws `LEARN_BAD_BATCH` unless every row has a target and an importance of 0 … 1. */
export function checkBatch({ targets, importances }: TrainingBatch, rows: number): void {
  for (const values of [targets, importances ?? targets]) {
    if (values.length !== rows) throw badBatch({ rows, given: values.length });
    for (let i = 0; i < rows; i++)
      if (!(values[i]! >= 0 && values[i]! <= 1)) throw badBatch({ row: i, value: values[i] });
  }
}

export function badGradient(data: Record<string, unknown>): PqError {
  const message =
    'leave out gradients that have a wrong length or encoding, or numbers that are not finite or too large';
  return new PqError('LEARN_BAD_GRADIENT', message, data);
}

/** Throws `LEARN_BAD_GRADIENT` unless the length is right. */
export function checkGradient(gradient: Float32Array, parameters: number, index = 0): void {
  if (gradient.length !== parameters) throw badGradient({ index, length: gradient.length, parameters });
}

/**
 * Throws `LEARN_TOO_FEW` unless there are more than 2 · faulty gradients, `LEARN_BAD_GRADIENT` for too many or for a wrong
 * length.
 */
export function checkGradients(gradients: readonly Float32Array[], faulty: number, options: AggregatorOptions): void {
  const { length: count } = gradients;
  if (!isFrom(0, MAX_AUTHORS, faulty) || count <= 2 * faulty) {
    throw new PqError('LEARN_TOO_FEW', 'skip the round: more than 2 × faulty gradients are needed', {
      count,
      faulty,
    });
  }
  if (count > options.maxGradients) throw badGradient({ count, maxGradients: options.maxGradients });
  for (const [index, gradient] of gradients.entries()) checkGradient(gradient, options.parameters, index);
}

/** Throws `LEARN_BAD_STEP` on a rate out of its range. */
export function checkLearningRate({ rate, momentum, longest }: LearningRate): void {
  const isSane = rate > 0 && rate <= MAX_RATE && momentum >= 0 && Math.fround(momentum) < 1 && longest > 0;
  if (isSane && Number.isFinite(longest)) return;
  const message = 'rate must be above 0 and at most 1024, momentum 0 … 1 without 1, longest above 0';
  throw new PqError('LEARN_BAD_STEP', message, { rate, momentum, longest });
}

/** Number of blocks in an encoded gradient. */
export function blocksOf(parameters: number): number {
  return Math.ceil(parameters / BLOCK);
}

/** Throws `LEARN_BAD_GRADIENT` unless the encoded gradient has the right length. */
export function checkCode(code: Uint8Array, codeBytes: number): void {
  if (code.length !== codeBytes) throw badGradient({ length: code.length, codeBytes });
}
