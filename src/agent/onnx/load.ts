/** Loads an ONNX file from an untrusted source. Every refusal is an error with a code, and says what to change. */
import { toBinary } from '@bufbuild/protobuf';
import { ModelProtoSchema } from 'onnx-buf';
import { readBounded } from '../../disk/read-bounded.ts';
import { MAX_MODEL_BYTES } from '../limits.ts';
import { type Card, type FoundCard, findCard, requireHash } from './card.ts';
import { classesOf } from './classes.ts';
import { scaledIntegerWarnings } from './element-types.ts';
import { inlineExternalData, ModelFolder } from './folder.ts';
import { type GraphFacts, graphFacts } from './graph.ts';
import { checkModel, parseModel } from './parse.ts';
import { rewriteGraph } from './rewrite.ts';
import { readTokenizer, TOKENS, type TokenizerFiles, tokenizerWarnings, withClassColumns } from './tokens.ts';
import { patternWarnings } from './vectorizers.ts';
import { Wiring } from './wiring.ts';

/** A model file that passed all checks that do not run it. */
export interface OnnxFile {
  readonly file: string;
  /** SHA-256 of the file on disk, in hex. If the model has external data or a tokenizer, it covers their files too. */
  readonly sha256: string;
  /** The names of these other files. */
  readonly besides: readonly string[];
  /** The bytes for the runtime: the file with its external data, changed by `rewriteGraph`. */
  readonly bytes: Uint8Array;
  readonly facts: GraphFacts;
  /** Names of the operators used, sorted. */
  readonly operators: readonly string[];
  readonly card: Card | null;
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
}

/**
 * Hashes and parses the file, checks its limits and operators, rewrites it for the runtime, and looks for its card. The card is
 * optional: without one, a file can still be inspected and run on raw tensors. Throws `MODEL_FILE_MISSING`, `MODEL_TOO_BIG`,
 * `MODEL_NOT_ONNX`, `MODEL_VERSION`, `MODEL_FUNCTIONS`, `MODEL_OPERATOR`, `MODEL_EXTERNAL_DATA`, `MODEL_CARD`, `MODEL_INPUT`,
 * `MODEL_HASH`.
 */
export async function loadOnnx(file: string, options: LoadOptions = {}): Promise<OnnxFile> {
  const raw = await readBounded(file, MAX_MODEL_BYTES);
  const model = parseModel(raw, file);
  const { operators, tensors } = checkModel(model, options.allowOperators ?? []);
  const folder = new ModelFolder(file, raw);
  const hasExternalData = await inlineExternalData(tensors, folder, raw.length);
  const exported = new Wiring(model.graph);
  const classes = classesOf(exported);
  const warnings = scaledIntegerWarnings(exported);
  const { isChanged, float16 } = rewriteGraph(model);
  const facts = graphFacts(model.graph, classes, float16);
  const found: FoundCard | null = options.card ? { card: options.card, source: 'given' } : await findCard(file, model);
  const written = found?.card ?? null;
  const tokenizer = written?.input === TOKENS ? await readTokenizer(written.parameters, folder) : null;
  const card = written && tokenizer ? await withClassColumns(written, folder) : written;
  const { sha256 } = folder;
  requireHash(card, sha256, file);
  const bytes = isChanged || hasExternalData ? toBinary(ModelProtoSchema, model) : raw;
  warnings.push(...patternWarnings(model.graph.node), ...(tokenizer ? tokenizerWarnings(tokenizer, facts.inputs) : []));
  const cardSource = found?.source ?? null;
  return { file, sha256, besides: folder.names, bytes, facts, operators, card, cardSource, tokenizer, warnings };
}
