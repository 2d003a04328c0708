import { sigmoid } from '../../agent/calibration.ts';
import { rowLength } from '../../app/learning/agreed-features.ts';
import { batchOf } from '../../app/learning/evidence.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { NeuralNetworkKernel } from '../../kernels/learning/learning.ts';
import type { Row } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { SourceReader } from './source-reader.ts';

/** Rows that the kernels get at once. */
const ROWS = 128;

/** Scores records with the features of a shared model. */
export class SharedScorer {
  readonly #spec: SharedModelSpec;
  readonly sources: SourceReader;
  readonly #network: NeuralNetworkKernel;

  constructor(kernels: Kernels, spec: SharedModelSpec) {
    this.#spec = spec;
    this.sources = new SourceReader(spec.features);
    this.#network = kernels.createNetwork({
      inputs: rowLength(spec.features),
      hidden: spec.hidden ?? [],
      maxRows: ROWS,
    });
  }

  /** P(should be rejected) of each item at `weights`; NaN for an item that the model cannot read. */
  async score(weights: Float32Array, items: readonly ProposalData[]): Promise<Float64Array> {
    return (await this.sources.reader.score(items, async (rows) => this.#scoresOf(weights, rows.rows())))!;
  }

  #scoresOf(weights: Float32Array, rows: readonly Row[]): Float64Array {
    const p = new Float64Array(rows.length).fill(Number.NaN);
    const known = rows.flatMap((values, place) => {
      const source = this.sources.sourceOf(values);
      return source === null ? [] : [{ place, source, reject: false }];
    });
    for (let from = 0; from < known.length; from += ROWS) {
      const some = known.slice(from, from + ROWS);
      const logits = this.#network.logits(weights, batchOf(this.#spec, some).inputs);
      for (const [i, { place }] of some.entries()) p[place] = sigmoid(logits[i]!);
    }
    return p;
  }
}
