import { setImmediate as nextTurn } from 'node:timers/promises';
import { PqError } from '../../common/errors.ts';
import type { NeuralNetworkKernel, TrainingBatch } from '../../kernels/learning/learning.ts';
import { loadKernels } from '../../kernels/load.ts';
import { unreadText } from '../../records/fields.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import { sigmoid } from '../calibration.ts';
import { NUMERIC_ROWS, NumericInput } from '../features/numeric-input.ts';
import { type LabelledRecord, labelledItem } from './labelled-records.ts';
import { generator, shuffle } from './random.ts';

/** Options of `train`: the records and the fields that a model learns from. */
export interface TrainingOptions {
  /** The kind of records that the model will judge; others are left out. Default: every kind. */
  readonly kind?: string;
  /** Numeric features such as `log1p(amount)`, or `text-ngrams/1` with its parameters: docs/models.md. */
  readonly input: string | readonly string[];
  readonly parameters?: unknown;
  /** The same records and seed give the same model. Default: 1. */
  readonly seed?: number;
}

/** Results of the training, which the card states. */
export interface TrainingMetrics {
  /** Mean squared error of p on the records that were held out. */
  readonly brier: number;
  readonly heldOut: number;
  readonly trained: number;
}

interface Fitted {
  readonly weights: Float32Array;
  readonly mean: readonly number[];
  readonly scale: readonly number[];
  readonly metrics: TrainingMetrics;
}

/** Minimum number of labelled records for each label. */
const MIN_LABELLED = 20;
/** Maximum number of values in all rows together: 256 MB. */
const MAX_NUMBERS = 2 ** 26;
/** One of this many records is held out, to stop the training in time and for the metrics. */
const HELD_OUT = 5;
/** Rows are kept in single precision, where a larger number would become infinite. */
const LARGEST_FLOAT32 = 3.4e38;
const BATCH = 64;
const MAX_EPOCHS = 200;
/** Epochs without a better loss on the held-out records before the training ends. */
const PATIENCE = 10;
/** Settings of Adam (Kingma and Ba 2015) with decoupled weight decay (Loshchilov and Hutter 2019). */
const [RATE, MEAN_DECAY, SQUARE_DECAY, WEIGHT_DECAY] = [0.01, 0.9, 0.999, 0.01];

interface Row {
  readonly numbers: Float32Array;
  readonly reject: boolean;
}

/**
 * Fits a network with these hidden layers; without one it is a logistic regression. Returns the weights with the least loss on
 * the held-out records. Throws `MODEL_LABELS` with fewer than 20 usable records of a label, `MODEL_BIG`, and the errors of the
 * input.
 */
export async function fitNetwork(
  records: readonly LabelledRecord[],
  hidden: readonly number[],
  { kind = ANY_KIND, input, parameters, seed = 1 }: TrainingOptions,
): Promise<Fitted> {
  const numeric = new NumericInput({ input, parameters, facts: {} }, LARGEST_FLOAT32);
  const rows = rowsOf(records, kind, numeric);
  const random = generator(seed);
  shuffle(rows, random);
  const heldOut = rows.filter((_, i) => i % HELD_OUT === 0);
  const learned = rows.filter((_, i) => i % HELD_OUT !== 0);
  // N-grams are not scaled: they have one size already, and a rare one would become huge.
  const { mean, scale } = typeof input === 'string' ? plain(numeric.width) : standardOf(learned, numeric.width);
  const network = loadKernels().createNetwork({ inputs: numeric.width, hidden, maxRows: BATCH });
  for (const { numbers } of rows) for (const [i, x] of numbers.entries()) numbers[i] = (x - mean[i]!) / scale[i]!;
  const judges = batches(heldOut).map(batchOf);
  const descent = new Adam(firstWeights([numeric.width, ...hidden, 1], random));
  let best = { loss: Number.POSITIVE_INFINITY, weights: descent.weights, epoch: 0 };
  for (let epoch = 0; epoch < MAX_EPOCHS && epoch - best.epoch <= PATIENCE; epoch += 1) {
    shuffle(learned, random);
    for (const some of batches(learned)) {
      descent.step(network.gradient(descent.weights, batchOf(some)).gradient);
      // Lets the program do other work between two steps.
      await nextTurn();
    }
    const loss = meanOf(judges, (batch) => network.loss(descent.weights, batch));
    if (loss < best.loss) best = { loss, weights: descent.weights.slice(), epoch };
  }
  const brier = meanOf(judges, (batch) => brierOf(network, best.weights, batch));
  const metrics = { brier: Number(brier.toFixed(4)), heldOut: heldOut.length, trained: learned.length };
  return { weights: best.weights, mean, scale, metrics };
}

function rowsOf(records: readonly LabelledRecord[], kind: string, numeric: NumericInput): Row[] {
  if (records.length * numeric.width > MAX_NUMBERS) {
    const message = `${records.length} records of ${numeric.width} numbers are too many: train on a part of them.`;
    throw new PqError('MODEL_BIG', message, { limit: MAX_NUMBERS });
  }
  let unread = '';
  const { reader, width } = numeric;
  const labelled = records.map(labelledItem).filter(({ item }) => kind === ANY_KIND || item.kind === kind);
  const rows: Row[] = [];
  for (let from = 0; from < labelled.length; from += NUMERIC_ROWS) {
    const some = labelled.slice(from, from + NUMERIC_ROWS);
    const read = reader.readAll(some.map(({ item }) => item));
    const { numbers, lacks } = numeric.numbersOf(read.rows);
    let next = 0;
    for (const [place, { item, reject }] of some.entries()) {
      const row = read.places[next] === place ? next++ : undefined;
      if (row === undefined || lacks[row] === 1) unread ||= reader.missing(item).map(unreadText).join('; ');
      else rows.push({ numbers: new Float32Array(numbers.subarray(row * width, (row + 1) * width)), reject });
    }
  }
  const rejected = rows.filter(({ reject }) => reject).length;
  if (Math.min(rejected, rows.length - rejected) >= MIN_LABELLED) return rows;
  const message = `${rejected} records to reject and ${rows.length - rejected} to approve are of this kind and have all fields: a model needs ${MIN_LABELLED} of each.${unread && ` In the first record that was left out, ${unread}.`}`;
  throw new PqError('MODEL_LABELS', message, { records: records.length, rejected, approved: rows.length - rejected });
}

const plain = (width: number) => ({ mean: new Array<number>(width).fill(0), scale: new Array<number>(width).fill(1) });

function standardOf(rows: readonly Row[], width: number): Pick<Fitted, 'mean' | 'scale'> {
  const columns = Array.from({ length: width }, (_, i) => rows.map(({ numbers }) => numbers[i]!));
  const mean = columns.map((column) => column.reduce((sum, x) => sum + x, 0) / rows.length);
  const scale = columns.map((column, i) => {
    return Math.sqrt(column.reduce((sum, x) => sum + (x - mean[i]!) ** 2, 0) / rows.length) || 1;
  });
  return { mean, scale };
}

function batchOf(rows: readonly Row[]): TrainingBatch {
  const width = rows[0]!.numbers.length;
  const inputs = new Float32Array(rows.length * width);
  for (const [i, { numbers }] of rows.entries()) inputs.set(numbers, i * width);
  return { inputs, targets: Float32Array.from(rows, ({ reject }) => Number(reject)) };
}

function batches(rows: readonly Row[]): Row[][] {
  return Array.from({ length: Math.ceil(rows.length / BATCH) }, (_, i) => rows.slice(i * BATCH, (i + 1) * BATCH));
}

/** Mean of a measure over all rows. */
function meanOf(all: readonly TrainingBatch[], measure: (batch: TrainingBatch) => number): number {
  const rows = all.reduce((sum, { targets }) => sum + targets.length, 0);
  return all.reduce((sum, batch) => sum + measure(batch) * batch.targets.length, 0) / rows;
}

function brierOf(network: NeuralNetworkKernel, weights: Float32Array, { inputs, targets }: TrainingBatch): number {
  const logits = network.logits(weights, inputs);
  return logits.reduce((sum, z, i) => sum + (sigmoid(z) - targets[i]!) ** 2, 0) / targets.length;
}

/**
 * Initial weights: uniform, with a range that depends on the number of inputs of each layer (He et al. 2015). Biases start at 0,
 * and so does logistic regression.
 */
function firstWeights(widths: readonly number[], random: () => number): Float32Array {
  const weights: number[] = [];
  for (let layer = 0; layer + 1 < widths.length; layer += 1) {
    const [inputs, outputs] = [widths[layer]!, widths[layer + 1]!];
    const range = widths.length === 2 ? 0 : Math.sqrt(6 / inputs);
    for (let i = 0; i < inputs * outputs; i += 1) weights.push(range * (2 * random() - 1));
    for (let i = 0; i < outputs; i += 1) weights.push(0);
  }
  return Float32Array.from(weights);
}

class Adam {
  readonly weights: Float32Array;
  readonly #means: Float64Array;
  readonly #squares: Float64Array;
  #steps = 0;

  constructor(weights: Float32Array) {
    this.weights = weights;
    this.#means = new Float64Array(weights.length);
    this.#squares = new Float64Array(weights.length);
  }

  step(gradient: Float32Array): void {
    this.#steps += 1;
    const [meanShare, squareShare] = [1 - MEAN_DECAY ** this.#steps, 1 - SQUARE_DECAY ** this.#steps];
    for (let i = 0; i < gradient.length; i += 1) {
      const g = gradient[i]!;
      const mean = MEAN_DECAY * this.#means[i]! + (1 - MEAN_DECAY) * g;
      const square = SQUARE_DECAY * this.#squares[i]! + (1 - SQUARE_DECAY) * g * g;
      this.#means[i] = mean;
      this.#squares[i] = square;
      const move = mean / meanShare / (Math.sqrt(square / squareShare) + 1e-8);
      this.weights[i]! -= RATE * (move + WEIGHT_DECAY * this.weights[i]!);
    }
  }
}
