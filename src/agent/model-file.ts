import { isPqError, PqError } from '../common/errors.ts';
import { decodeText } from '../common/text.ts';
import { readBounded } from '../disk/read-bounded.ts';
import { exampleOr } from './example-file.ts';
import { MAX_CARD_BYTES } from './limits.ts';
import { LLMModel } from './llm/llm-model.ts';
import { NeuralModel } from './neural-model.ts';
import { parseModelJson } from './onnx/card.ts';
import { requireClasses } from './onnx/hub-config.ts';
import { OnnxModel, type OnnxModelOptions } from './onnx-model.ts';
import type { ModelPool } from './processes/pool.ts';
import { ServedModel } from './served/served-model.ts';
import { SimpleModel } from './simple-model.ts';
import { TreeModel } from './tree-model.ts';
import { treeFormOf } from './trees/forms.ts';

/** Any model that can be stored in a file. */
export type FileModel = OnnxModel | TreeModel | SimpleModel | NeuralModel | LLMModel | ServedModel;

export interface OpenModelOptions extends Omit<OnnxModelOptions, 'pool'> {
  /**
   * The pool for a model that runs in child processes, or a function that starts it when it is needed. Default: one pool that all
   * such models share.
   */
  readonly pool?: ModelPool | (() => Promise<ModelPool>);
}

/**
 * Opens a model's file. Files of LightGBM and XGBoost, and forests, are known by their content. The "type" in another `.json` file is `simple`
 * (default), `neural`, `llm` or `served`. Any other file, and a folder, is ONNX. Throws `MODEL_TYPE`, and the errors of the model.
 */
export async function openModel(path: string, { pool, ...options }: OpenModelOptions = {}): Promise<FileModel> {
  const file = exampleOr(path);
  const isTrees = (await treeFormOf(file)) !== undefined;
  if (isTrees || file.endsWith('.json')) await requireClasses(file, options);
  if (isTrees && typeof pool === 'function') return TreeModel.openWith(file, options, pool);
  if (isTrees || !file.endsWith('.json')) {
    const own = typeof pool === 'function' ? await pool() : pool;
    return (isTrees ? TreeModel : OnnxModel).open(file, { ...options, ...(own && { pool: own }) });
  }
  const value = parseModelJson(decodeText(await readBounded(file, MAX_CARD_BYTES), file), file);
  const { type = 'simple' } = (value ?? {}) as { readonly type?: unknown };
  const kinds = { simple: SimpleModel, neural: NeuralModel, llm: LLMModel, served: ServedModel } as const;
  const found = Object.hasOwn(kinds, String(type)) ? kinds[type as keyof typeof kinds] : undefined;
  if (found !== undefined) {
    // A model that only names its fields makes no call.
    return found.open(file, { plainHttp: options.isForFields || options.plainHttp }).catch((error: unknown) => {
      if (!isPqError(error) || error.message.includes(file)) throw error;
      throw new PqError(error.code, `${file}: ${error.message}`, error.data, error);
    });
  }
  const message = `${file} holds a model of type ${JSON.stringify(type)}: there are "simple", "neural", "llm" and "served". A forest must begin with its type.`;
  throw new PqError('MODEL_TYPE', message, { file, type });
}
