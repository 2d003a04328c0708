import { randomInt } from 'node:crypto';
import { batchOf, kernelsFor } from '../../app/learning/evidence.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { type LabelledRow, PrivateLabels } from './private-labels.ts';

/** Rows of one gradient. Larger batches reveal less of each row. */
const BATCH = 128;
/** Share of its earlier gradients that a member's momentum keeps. */
const MOMENTUM = 0.9;

/** A member's own labels for one shared model, and the gradients that it computes of them. */
export class PrivateGradients {
  readonly labels: PrivateLabels;
  readonly #spec: SharedModelSpec;
  readonly #kernels: ReturnType<typeof kernelsFor>;
  #momentum: Float32Array;

  constructor(kernels: Kernels, spec: SharedModelSpec) {
    this.labels = new PrivateLabels(spec);
    this.#spec = spec;
    this.#kernels = kernelsFor(kernels, spec, BATCH);
    this.#momentum = new Float32Array(this.#kernels.network.parameters);
  }

  /**
   * Adds the gradient of a random batch at `weights` to the member's momentum. Returns the momentum times `factor`, encoded for a proposal.
   * There must be labels.
   */
  next(weights: Float32Array, factor = 1): Uint8Array {
    const { learn } = this.labels;
    const rows = Array.from({ length: BATCH }, () => learn[randomInt(learn.length)]!);
    const { gradient } = this.#kernels.network.gradient(weights, batchOf(this.#spec, rows));
    this.#momentum = this.#momentum.map((value, i) => MOMENTUM * value + (1 - MOMENTUM) * gradient[i]!);
    return this.#kernels.aggregator.encode(
      factor === 1 ? this.#momentum : this.#momentum.map((value) => factor * value),
    );
  }

  /** The share of the rows that `weights` judge right, 0 … 1. */
  right(weights: Float32Array, rows: readonly LabelledRow[]): number {
    const some = rows.slice(-BATCH);
    const logits = this.#kernels.network.logits(weights, batchOf(this.#spec, some).inputs);
    // A state that has learned nothing returns 0 for every row, which counts as half right.
    const right = logits.reduce(
      (sum, logit, i) => sum + (logit === 0 ? 0.5 : Number(logit > 0 === some[i]!.reject)),
      0,
    );
    return right / some.length;
  }

  /** Mean loss of rows at `weights`. */
  loss(weights: Float32Array, rows: readonly LabelledRow[]): number {
    let sum = 0;
    for (let from = 0; from < rows.length; from += BATCH) {
      const some = rows.slice(from, from + BATCH);
      sum += this.#kernels.network.loss(weights, batchOf(this.#spec, some)) * some.length;
    }
    return sum / rows.length;
  }
}
