/** A model's card: what it judges, which features it reads, how its output becomes P(should be rejected), and where it comes from. */
import type { ModelProto } from 'onnx-buf';
import { isPqError, PqError } from '../../common/errors.ts';
import { isJsonObject, parseJson } from '../../common/json.ts';
import { decodeText } from '../../common/text.ts';
import { readBounded } from '../../disk/read-bounded.ts';
import { ANY_KIND, KIND_NAME, PROTOCOL_DATA } from '../../records/proposals.ts';
import { type Calibration, type OutputScale, parseCalibration } from '../calibration.ts';
import { cardPathsOf, onnxCardPathsOf } from '../card-paths.ts';
import { MAX_CARD_BYTES } from '../limits.ts';
import { treeFormOf } from '../trees/forms.ts';

/** - `classifier`: probabilities or a logit; `anomaly`: a score of its own scale; `autoencoder`: the input, rebuilt. */
export type Task = 'classifier' | 'anomaly' | 'autoencoder';
export const TASKS: readonly Task[] = ['classifier', 'anomaly', 'autoencoder'];

/**
 * The parts of a card that the loader reads. All are optional: a missing part is inferred, or the model is refused. Other fields
 * are kept as `facts`.
 */
export interface Card {
  /** Kind of the records that it judges; `*` for payments and records of every kind. */
  readonly kind?: string;
  /** Name of a feature extractor, or features in order. */
  readonly input?: string | readonly string[];
  readonly parameters?: unknown;
  readonly output?: {
    readonly tensor?: string;
    readonly task?: Task;
    /** `logits`: the softmax makes probabilities of the columns. */
    readonly scale?: OutputScale | 'logits';
    /** Columns, or class labels, whose probabilities add up to P(should be rejected). */
    readonly rejectClasses?: readonly (number | string)[];
  };
  /** Other fields inside of `output`. They are most likely misspelt or misplaced. @internal */
  readonly outputFacts?: Readonly<Record<string, unknown>>;
  readonly calibration?: Calibration;
  readonly sha256?: string | undefined;
  /** Licence, data, split, metrics and whatever else the card says, for people. */
  readonly facts: Readonly<Record<string, unknown>>;
}

/** A card and where it was found. */
export interface FoundCard {
  readonly card: Card;
  readonly source: string;
}

/** Keys of a file's metadata that make its card. `rejectClasses` does not belong there, and is read to report that. */
const FIELDS = ['kind', 'input', 'parameters', 'output', 'calibration', 'sha256', 'rejectClasses'] as const;

function refuse(field: string, wanted: string, value: unknown): never {
  throw new PqError('MODEL_CARD', `The card's "${field}" must be ${wanted}.`, { field, value });
}

const isStrings = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((entry) => typeof entry === 'string');

function parseOutput(value: unknown): Pick<Card, 'output' | 'outputFacts'> {
  if (!isJsonObject(value)) refuse('output', 'an object', value);
  const { tensor, task, scale, rejectClasses, ...outputFacts } = value;
  if (tensor !== undefined && typeof tensor !== 'string') refuse('output.tensor', 'the name of an output', tensor);
  const knownTask = TASKS.find((name) => name === task);
  if (task !== undefined && knownTask === undefined) refuse('output.task', `one of ${TASKS.join(', ')}`, task);
  if (scale !== undefined && scale !== 'probability' && scale !== 'logits' && scale !== 'score')
    refuse('output.scale', '"probability", "logits" or "score"', scale);
  const isClasses = Array.isArray(rejectClasses) && rejectClasses.length > 0;
  if (
    rejectClasses !== undefined &&
    !(isClasses && rejectClasses.every((entry) => typeof entry === 'string' || Number.isInteger(entry)))
  ) {
    refuse('output.rejectClasses', 'a list of column numbers or class labels', rejectClasses);
  }
  const output: Card['output'] = {
    ...(tensor !== undefined && { tensor }),
    ...(knownTask && { task: knownTask }),
    ...(scale !== undefined && { scale }),
    ...(isClasses && { rejectClasses: rejectClasses as (number | string)[] }),
  };
  return { output, ...(Object.keys(outputFacts).length > 0 && { outputFacts }) };
}

const PROTOCOL_KINDS: readonly unknown[] = Object.values(PROTOCOL_DATA);

function isKind(kind: unknown): kind is string {
  if (kind === ANY_KIND || PROTOCOL_KINDS.includes(kind)) return true;
  return typeof kind === 'string' && KIND_NAME.test(kind);
}

/** Checks a card. Throws `MODEL_CARD` with what to change. */
export function parseCard(value: unknown): Card {
  if (!isJsonObject(value)) refuse('(whole)', 'a JSON object', value);
  const { kind, input, parameters, output, calibration, sha256, ...facts } = value;
  if (kind !== undefined && !isKind(kind))
    refuse('kind', 'the kind of the records that it judges, such as "loan", or "*" for every kind', kind);
  if (input !== undefined && typeof input !== 'string' && !isStrings(input))
    refuse('input', 'the name of a feature extractor or a list of features', input);
  if (sha256 !== undefined && !(typeof sha256 === 'string' && /^[0-9a-f]{64}$/.test(sha256)))
    refuse('sha256', '64 lower-case hex digits', sha256);
  return {
    ...(kind !== undefined && { kind }),
    ...(input !== undefined && { input }),
    ...(parameters !== undefined && { parameters }),
    ...(output !== undefined && parseOutput(output)),
    ...(calibration !== undefined && { calibration: parseCalibration(calibration) }),
    ...(typeof sha256 === 'string' && { sha256 }),
    facts,
  };
}

/** Parses JSON text of `source`. Throws `MODEL_CARD`. */
export function parseModelJson(text: string, source: string): unknown {
  try {
    // Released cards may repeat a name, as people do for comments.
    return parseJson(text);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new PqError('MODEL_CARD', `${source} is not JSON: ${reason}.`, { source }, error);
  }
}

/** Reads a card's file. An error names the file. Throws `MODEL_CARD`. */
function cardIn(path: string, bytes: Uint8Array): Card {
  const value = parseModelJson(decodeText(bytes, path), path);
  try {
    return parseCard(value);
  } catch (error) {
    if (!isPqError(error)) throw error;
    throw new PqError(error.code, `${path}: ${error.message}`, error.data, error);
  }
}

/** Reads a card from the model file's own metadata. Values that look like JSON are parsed, the others are strings. */
function cardOfMetadata(model: ModelProto): Card | null {
  const fields: Record<string, unknown> = {};
  for (const { key, value } of model.metadataProps) {
    if ((FIELDS as readonly string[]).includes(key))
      fields[key] = /^[[{]/.test(value) ? parseModelJson(value, `metadata "${key}"`) : value;
  }
  return Object.keys(fields).length === 0 ? null : parseCard(fields);
}

/** Looks for a card beside the file, then in the file's metadata. Returns null if there is none. Throws `MODEL_CARD`. */
export async function findCard(file: string, model: ModelProto): Promise<FoundCard | null> {
  const found = await firstCardOf(onnxCardPathsOf(file));
  const card = found === null ? cardOfMetadata(model) : null;
  return card === null ? found : { card, source: 'metadata' };
}

/** The card of a file of trees. Throws `MODEL_CARD`. */
export function cardBeside(file: string): Promise<FoundCard | null> {
  return firstCardOf(cardPathsOf(file));
}

/** A model of XGBoost is no card. */
async function firstCardOf(paths: readonly string[]): Promise<FoundCard | null> {
  for (const path of paths) {
    if ((await treeFormOf(path)) !== undefined) continue;
    const bytes = await readBounded(path, MAX_CARD_BYTES).catch((error: unknown) => {
      if (isPqError(error, 'MODEL_FILE_MISSING')) return null;
      throw error;
    });
    if (bytes !== null) return { card: cardIn(path, bytes), source: path };
  }
  return null;
}

/** Throws `MODEL_HASH` if the card names another hash than that of the model's file. */
export function requireHash(card: Card | null | undefined, hash: string, file: string): void {
  if (card?.sha256 === undefined || card.sha256 === hash) return;
  const message = `${file} is not the file its card describes: get the right one, or write its hash ${hash} into the card.`;
  throw new PqError('MODEL_HASH', message, { file, expected: card.sha256, hash });
}

/** The Brier score on held-out records that a card states in `metrics.brier`. */
export function brierOfCard({ facts }: Pick<Card, 'facts'>): number | undefined {
  const { brier } = isJsonObject(facts.metrics) ? facts.metrics : {};
  return typeof brier === 'number' && brier >= 0 && brier <= 1 ? brier : undefined;
}
