/** Loads an ONNX file from an untrusted source. Every refusal is an error with a code, and says what to change. */
import { toBinary } from '@bufbuild/protobuf';
import { ModelProtoSchema } from 'onnx-buf';
import { PqError } from '../../common/errors.ts';
import { readBounded } from '../../disk/read-bounded.ts';
import { isFolder, modelFileOf, onnxFilesIn } from '../card-paths.ts';
import { MAX_MODEL_BYTES } from '../limits.ts';
import { type Card, type FoundCard, findCard, requireHash } from './card.ts';
import { classesOf } from './classes.ts';
import { scaledIntegerWarnings } from './element-types.ts';
import { inlineExternalData, ModelFolder, SHRINK_ADVICE } from './folder.ts';
import { type GraphFacts, graphFacts } from './graph.ts';
import { completedCard, readConfig, withPositions } from './hub-config.ts';
import { checkModel, parseModel } from './parse.ts';
import { rewriteGraph } from './rewrite.ts';
import { readTokenizer, TOKENS, type TokenizerFiles, takesTokens, tokenizerWarnings } from './tokens.ts';
import { patternWarnings } from './vectorizers.ts';
import { Wiring } from './wiring.ts';

/** A model file that passed all checks that do not run it. */
export interface OnnxFile {
  readonly file: string;
  /** SHA-256 of the file on disk, in hex. If the model has external data or a tokenizer, it covers their files too. */
  readonly sha256: string;
  /** The paths of these other files, from the folder of `file`. */
  readonly besides: readonly string[];
  /** The bytes for the runtime: the file with its external data, changed by `rewriteGraph`. */
  readonly bytes: Uint8Array;
  readonly facts: GraphFacts;
  /** Names of the operators used, sorted. */
  readonly operators: readonly string[];
  /** A text model always has one, with the entries that were inferred. */
  readonly card: Card | null;
  /** True if `reject` or the names of the classes have chosen the card's classes. */
  readonly hasChosenClasses: boolean;
  /** Path of the card, `metadata`, or null. */
  readonly cardSource: string | null;
  /** Null unless the card's input is `tokens/1`. */
  readonly tokenizer: TokenizerFiles | null;
  /** Reasons why the graph may compute other scores than the model in Python. */
  readonly warnings: readonly string[];
}

export interface LoadOptions {
  /** Operators allowed beyond the list, e.g. `Loop`, `com.example.Thing`. */
  readonly allowOperators?: readonly string[];
  /** Used instead of a card beside the file. */
  readonly card?: Card;
  /** The classes of a Hugging Face text classifier that mean "reject", by their names in its `config.json`. A card's classes win. */
  readonly reject?: string | readonly string[] | undefined;
  /** Lets the key of a model's server go to another machine without TLS. Default: the variable `PQ_PLAIN_HTTP`. */
  readonly plainHttp?: boolean | undefined;
  /** The paths of all models that share `reject`. @internal */
  readonly rejectAmong?: readonly string[];
  /** True if the model will not judge, so that its classes do not matter. @internal */
  readonly isForFields?: boolean;
  /** True for a copy that only explains earlier votes, so it opens with the scale that it had then. @internal */
  readonly isKept?: boolean;
}

/**
 * Hashes and parses the file, checks its limits and operators, rewrites it for the runtime, and looks for its card. The card is
 * optional: without one, a file can still be inspected and run on raw tensors. Throws `MODEL_FILE_MISSING`, `MODEL_TOO_BIG`,
 * `MODEL_NOT_ONNX`, `MODEL_VERSION`, `MODEL_FUNCTIONS`, `MODEL_OPERATOR`, `MODEL_EXTERNAL_DATA`, `MODEL_CARD`, `MODEL_INPUT`,
 * `MODEL_CLASSES`, `MODEL_HASH`.
 */
export async function loadOnnx(path: string, options: LoadOptions = {}): Promise<OnnxFile> {
  const file = modelFileOf(path);
  if (isFolder(file)) throw noSingleModel(file);
  const raw = await readBounded(file, MAX_MODEL_BYTES, SHRINK_ADVICE);
  const model = parseModel(raw, file);
  const { operators, tensors } = checkModel(model, options.allowOperators ?? []);
  const folder = new ModelFolder(file, raw);
  const hasExternalData = await inlineExternalData(tensors, folder, raw.length);
  const exported = new Wiring(model.graph);
  const classes = classesOf(exported);
  const warnings = scaledIntegerWarnings(exported);
  const { isChanged, float16 } = rewriteGraph(model);
  const graph = graphFacts(model.graph, classes, float16);
  const found: FoundCard | null = options.card ? { card: options.card, source: 'given' } : await findCard(file, model);
  const written = found?.card ?? null;
  const isText = written?.input === undefined ? takesTokens(graph.inputs) : written.input === TOKENS;
  const files = isText ? await readTokenizer(written?.parameters, folder) : null;
  // A card may state a hash that covers only the files so far, as earlier releases computed it.
  const config = isText && written?.sha256 !== folder.sha256 ? await configFor(written, folder) : null;
  const tokenizer = files && withPositions(files, config);
  const facts = { ...graph, config };
  const card = isText ? completedCard(file, written, facts, options) : written;
  const hasChosenClasses = card?.output?.rejectClasses !== undefined && written?.output?.rejectClasses === undefined;
  const { sha256 } = folder;
  requireHash(card, sha256, file);
  const bytes = isChanged || hasExternalData ? toBinary(ModelProtoSchema, model) : raw;
  warnings.push(...patternWarnings(model.graph.node), ...(tokenizer ? tokenizerWarnings(tokenizer, facts.inputs) : []));
  const cardSource = found?.source ?? null;
  return {
    file,
    sha256,
    besides: folder.names,
    bytes,
    facts,
    operators,
    card,
    hasChosenClasses,
    cardSource,
    tokenizer,
    warnings,
  };
}

/** A card that states its columns and its scale does not depend on a `config.json` that cannot be read. */
function configFor(card: Card | null, folder: ModelFolder): ReturnType<typeof readConfig> {
  const isWhole = card?.output?.scale !== undefined && card.output.rejectClasses?.every(Number.isInteger);
  return readConfig(folder).catch((error: unknown) => (isWhole ? null : Promise.reject(error)));
}

function noSingleModel(folder: string): PqError {
  const files = onnxFilesIn(folder);
  const message =
    files.length > 0
      ? `The folder ${folder} has several models: name one of ${files.join(', ')}.`
      : `The folder ${folder} has no ONNX file that can be read: name a model's file, or make one with "optimum-cli export onnx".`;
  return new PqError('MODEL_FILE_MISSING', message, { file: folder, files });
}
