import { hash } from 'node:crypto';
import { MAX_CARD_BYTES } from '../../agent/limits.ts';
import type { Model } from '../../agent/model.ts';
import type { FileModel, OpenModelOptions } from '../../agent/model-file.ts';
import type { ModelSource } from '../../agent/model-source.ts';
import { parseModelJson } from '../../agent/onnx/card.ts';
import { parseThresholds, type Thresholds } from '../../agent/thresholds.ts';
import { treeFormOf } from '../../agent/trees/forms.ts';
import { firstWeights, parseSpecs, type SharedModelSpec } from '../../app/learning/model-spec.ts';
import { toHex } from '../../common/bytes.ts';
import { decodeText } from '../../common/text.ts';
import { readBounded } from '../../disk/read-bounded.ts';
import { loadKernels } from '../../kernels/load.ts';
import { bytesOf } from '../../protocol/proofs/model-state.ts';
import type { FieldReader } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { SharedScorer } from './shared-scorer.ts';

/** The content of a learned model's file. Without its thresholds, it describes a shared model that begins with these weights. */
export function modelFile(
  spec: SharedModelSpec,
  weights: Float32Array,
  thresholds?: Thresholds,
  publicColumns?: readonly string[],
): string {
  return `${JSON.stringify({ thresholds, public: publicColumns, ...spec, weights: toHex(bytesOf(weights)) }, null, 2)}\n`;
}

interface ModelFile {
  readonly spec: SharedModelSpec;
  /** Each member may choose others, so they stay out of a genesis document. */
  readonly thresholds: Thresholds | undefined;
  /** The columns whose texts the user has agreed to publish. */
  readonly publicColumns: readonly unknown[];
}

/** Checks the content of a learned model's file. Throws `APP_STATE_INVALID`, `THRESHOLDS_INVALID`. */
export function parseModelFile(content: unknown): ModelFile {
  const { thresholds, public: named, ...spec } = (content ?? {}) as Readonly<Record<string, unknown>>;
  return {
    spec: parseSpecs({ models: [spec] })[0]!,
    thresholds: thresholds === undefined ? undefined : parseThresholds(thresholds, '"thresholds" of the model'),
    publicColumns: Array.isArray(named) ? named : [],
  };
}

/** A model that members have trained together, read from a file. It judges records outside of their network, like other models. */
export class LearnedModel implements Model {
  readonly name: string;
  readonly sha256: string;
  readonly reader: FieldReader;
  readonly thresholds: Thresholds | undefined;
  /** @internal */
  readonly source: ModelSource;
  /** @internal */
  readonly spec: SharedModelSpec;
  readonly #weights: Float32Array;
  readonly #scorer: SharedScorer;

  private constructor(name: string, bytes: Uint8Array, { spec, thresholds }: ModelFile) {
    this.name = name;
    this.thresholds = thresholds;
    this.sha256 = hash('sha256', bytes);
    this.source = { file: () => bytes };
    this.#scorer = new SharedScorer(loadKernels(), spec);
    this.reader = this.#scorer.sources.reader;
    this.spec = spec;
    this.#weights = firstWeights(spec);
  }

  /** Reads a model's file; null if it is a model of another type. Throws `MODEL_FILE_MISSING`, `MODEL_TOO_BIG`, `MODEL_CARD`, `APP_STATE_INVALID`. */
  static async open(file: string): Promise<LearnedModel | null> {
    const bytes = await readBounded(file, MAX_CARD_BYTES);
    const content = parseModelJson(decodeText(bytes, file), file) as Partial<SharedModelSpec> | null;
    if (typeof content?.features !== 'object') return null;
    return new LearnedModel(file, bytes, parseModelFile(content));
  }

  get kind(): string {
    return this.spec.kind;
  }

  score(items: readonly ProposalData[]): Promise<Float64Array> {
    return this.#scorer.score(this.#weights, items);
  }

  /** @internal */
  isPartial(item: ProposalData): boolean {
    return this.#scorer.sources.isPartial(item);
  }

  /** @internal */
  absentIn(item: ProposalData): string[] {
    return this.#scorer.sources.absentIn(item);
  }

  /** True if a shared model begins with these weights. @internal */
  isFirstOf({ weights }: SharedModelSpec): boolean {
    return weights === this.spec.weights;
  }

  problem(): string | null {
    return this.reader.problem();
  }
}

/** Opens the file of a learned model, or of any model that `openModel` knows. */
export async function openModelFile(file: string, options: OpenModelOptions): Promise<FileModel | LearnedModel> {
  const { openModel } = await import('../../agent/model-file.ts');
  return (await openLearned(file)) ?? openModel(file, options);
}

/** The learned model in a file; null if the file holds a model of another type. */
async function openLearned(file: string): Promise<LearnedModel | null> {
  return file.endsWith('.json') && (await treeFormOf(file)) === undefined ? LearnedModel.open(file) : null;
}
