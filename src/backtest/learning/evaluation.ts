import { sigmoid } from '../../agent/calibration.ts';
import { batchOf, kernelsFor } from '../../app/learning/evidence.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { PrivateLabels, type TrainingItem } from '../../member/learning/private-labels.ts';
import { areaUnderCurve, type Judgement } from '../statistics.ts';

/** Rows that are judged at once. */
const BATCH = 500;

/** A record's probability of being bad, and whether it is. */
export type Scored = Pick<Judgement, 'score' | 'positive'>;

/** Measures the quality of model states on items that no member learned from. */
export class Evaluation {
  readonly #network: ReturnType<typeof kernelsFor>['network'];
  readonly #batches: readonly ReturnType<typeof batchOf>[];

  constructor(kernels: Kernels, spec: SharedModelSpec, items: readonly TrainingItem[]) {
    const labels = new PrivateLabels(spec);
    for (const item of items) labels.add(item);
    const rows = [...labels.learn, ...labels.judge];
    this.#network = kernelsFor(kernels, spec, BATCH).network;
    this.#batches = Array.from({ length: Math.ceil(rows.length / BATCH) }, (_, i) =>
      batchOf(spec, rows.slice(i * BATCH, (i + 1) * BATCH)),
    );
  }

  /** The probability that an item to reject scores above an item to approve: 1 is perfect, 0.5 is guessing. NaN without both kinds. */
  auc(weights: Float32Array): number {
    return areaUnderCurve(this.#logits(weights)) ?? Number.NaN;
  }

  scores(weights: Float32Array): Scored[] {
    return this.#logits(weights).map(({ score, positive }) => ({ score: sigmoid(score), positive }));
  }

  #logits(weights: Float32Array): Scored[] {
    return this.#batches.flatMap(({ inputs, targets }) =>
      Array.from(this.#network.logits(weights, inputs), (score, i) => ({ score, positive: targets[i] === 1 })),
    );
  }
}
