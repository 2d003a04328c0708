/** The `config.json` of a Hugging Face classifier. It declares the classes and the scale, so such a model needs no card. */
import { PqError } from '../../common/errors.ts';
import { decodeText } from '../../common/text.ts';
import { harmfulColumns } from '../../records/class-names.ts';
import { listed } from '../../tables/problem.ts';
import { HUB_FILES, hubPlaceOf, modelFileOf } from '../card-paths.ts';
import { MAX_CARD_BYTES, MAX_TOKENS } from '../limits.ts';
import { type Card, parseModelJson } from './card.ts';
import { findMistakes } from './card-mistakes.ts';
import { ModelFolder } from './folder.ts';
import type { GraphFacts } from './graph.ts';
import type { LoadOptions } from './load.ts';
import { recordOf, TOKENS, type TokenizerFiles } from './tokens.ts';

export interface HubConfig {
  /** The names of the classes, by column. */
  readonly names: readonly string[];
  /** `score` if each label has a sigmoid of its own; undefined for a regression. */
  readonly scale: 'logits' | 'score' | undefined;
  /** A number of tokens for which the model surely has positions. */
  readonly maxTokens: number | undefined;
  /** True if it has only relative positions, so that it can read beyond `maxTokens`. */
  readonly isRelative: boolean;
}

const CONFIG = HUB_FILES.config;

/** Null without the file. Throws `MODEL_CARD`, and the errors of {@link ModelFolder}. */
export async function readConfig(folder: ModelFolder): Promise<HubConfig | null> {
  const bytes = await folder.read(CONFIG, MAX_CARD_BYTES, hubPlaceOf(folder.model, CONFIG));
  if (bytes === null) return null;
  const config = recordOf(parseModelJson(decodeText(bytes, CONFIG), CONFIG));
  // `transformers` leaves out the default names of two classes.
  const labels = recordOf(config.id2label ?? { 0: null, 1: null });
  const scale = config.problem_type === 'multi_label_classification' ? 'score' : 'logits';
  // RoBERTa declares 514 positions for 512 tokens.
  const positions = 2 ** Math.floor(Math.log2(Number(config.max_position_embeddings)));
  return {
    names: Object.keys(labels).map((_, column) => String(labels[column] ?? `LABEL_${column}`)),
    scale: config.problem_type === 'regression' ? undefined : scale,
    maxTokens: Math.min(positions, MAX_TOKENS) || undefined,
    isRelative: config.position_biased_input === false,
  };
}

/** The model's positions give the length of a text, unless the card or the tokenizer states one. */
export function withPositions(files: TokenizerFiles, config: HubConfig | null): TokenizerFiles {
  const literal = { overrides: {}, maxTokens: files.maxTokens ?? config?.maxTokens ?? null };
  const maxTokens = files.maxTokens ?? (config?.isRelative ? MAX_TOKENS : literal.maxTokens);
  const differs = maxTokens !== literal.maxTokens || Object.keys(files.overrides ?? {}).length > 0;
  return { ...files, maxTokens, ...(differs && { literal }) };
}

/** The names of the classes that these models declare. Opening a model reports a file that cannot be read. */
export async function classesOfModels(paths: readonly string[]): Promise<string[]> {
  const folders = paths.map((path) => new ModelFolder(modelFileOf(path), new Uint8Array()));
  const configs = await Promise.all(folders.map((folder) => readConfig(folder).catch(() => null)));
  return [...new Set(configs.flatMap((config) => config?.names ?? []))];
}

/** The single names in `reject`, spelt as in `names` where these have them. */
export function namesIn(reject: LoadOptions['reject'], names: readonly string[]): string[] {
  const find = (word: string): string | undefined =>
    names.includes(word) ? word : names.find((name) => name.toLowerCase() === word.trim().toLowerCase());
  return [reject ?? []]
    .flat()
    .map(String)
    .flatMap((entry) => find(entry) ?? entry.split(',').map((word) => find(word) ?? word));
}

/** Throws `MODEL_CLASSES` for a name that no model has, because the texts of a misspelt class would be approved. */
export async function requireClasses(path: string, { reject, rejectAmong = [path] }: LoadOptions): Promise<void> {
  const names = reject?.length ? await classesOfModels(rejectAmong) : [];
  const unknown = namesIn(reject, names).find((name) => !names.includes(name));
  if (unknown === undefined) return;
  const advice =
    names.length > 0
      ? `The classes are: ${listed(names)}`
      : 'Other models name theirs in a card, as "output": {"rejectClasses": […]}';
  const message = `${JSON.stringify(unknown)} is to be rejected, but no text classifier has this class in its ${CONFIG}. ${advice}.`;
  throw new PqError('MODEL_CLASSES', message, { name: unknown, names });
}

/** The columns that `reject` names. */
export function namedColumns({ config }: Pick<GraphFacts, 'config'>, { reject }: LoadOptions): number[] {
  const names = config?.names ?? [];
  const named = namesIn(reject, names);
  return [...names.keys()].filter((column) => named.includes(names[column]!));
}

/** The card of a text model, with the entries that it leaves to `config.json` and to `reject`. A kept copy opens with this card alone. */
export function completedCard(file: string, written: Card | null, facts: GraphFacts, options: LoadOptions): Card {
  const card: Card = { facts: {}, ...written, input: TOKENS };
  const { config } = facts;
  if (!config) return card;
  if (card.output?.rejectClasses) return withClasses(card, card.output.rejectClasses, config);
  const isOneColumn = facts.outputs.some(({ dims }) => dims.length < 2 || dims[1] === 1);
  // A whole card for one column needs no classes. Misplaced classes are reported with the head.
  if ((written?.input && isOneColumn) || findMistakes(card).meant.output?.rejectClasses) return card;
  const columns = chosenColumns(file, config, facts, options);
  return withClasses(card, config.names.length === 1 ? ['1'] : columns, config);
}

/** The columns that reject, for a model whose card names none. Throws `MODEL_OUTPUT`, `MODEL_CLASSES`. */
function chosenColumns(file: string, config: HubConfig, { outputs }: GraphFacts, options: LoadOptions): number[] {
  const { names } = config;
  if (!outputs.some(({ dims }) => dims.length === 2 && (dims[1] ?? names.length) === names.length)) {
    const message = `${file} does not give a text one score for each class of its ${CONFIG}: use a model for the task text-classification.`;
    throw new PqError('MODEL_OUTPUT', message, { outputs });
  }
  const named = namedColumns({ config }, options);
  // Names that were written for another model must not make this one approve a harmful class.
  const isOwn = named.length > 0 && namesIn(options.reject, names).every((name) => names.includes(name));
  const columns = isOwn ? named : [...new Set([...harmfulColumns(names), ...named])];
  if (columns.length > 0) return columns;
  if (options.isForFields) return [0];
  const message = `Name the classes of ${file} that mean "reject", with --reject or the setting reject. Its classes are: ${listed(names)}.`;
  throw new PqError('MODEL_CLASSES', message, { names });
}

/** The card with these classes as columns, because the graph has no names. Throws `MODEL_CARD`. */
function withClasses(card: Card, classes: readonly (number | string)[], { names }: HubConfig): Card {
  const rejectClasses = classes.map((entry) => {
    // The only column of a model is about class 1, whatever its name is.
    if (names.length < 2) return entry === names[0] && entry !== '0' ? '1' : entry;
    if (typeof entry === 'number') return entry;
    if (names.includes(entry)) return names.indexOf(entry);
    const message = `"rejectClasses" names ${JSON.stringify(entry)}, which is not in the "id2label" of ${CONFIG}: use one of ${JSON.stringify(names)}, or a column number.`;
    throw new PqError('MODEL_CARD', message, { field: 'output.rejectClasses', value: entry });
  });
  return { ...card, output: { ...card.output, rejectClasses } };
}
