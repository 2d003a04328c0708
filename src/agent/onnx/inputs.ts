/** Decides which feature of a card goes into which input of a graph. */
import { PqError } from '../../common/errors.ts';
import { WHOLE_RECORD } from '../../records/fields.ts';
import { exportedName } from '../../records/spellings.ts';
import { isTextDefault, numberFeature, TRANSFORMATION_CALL, textFeature } from '../features/feature.ts';
import { findMistakes } from './card-mistakes.ts';
import type { OnnxFile } from './load.ts';
import { type TensorFacts, widthOf } from './tensor-facts.ts';
import { takesTokens } from './tokens.ts';

export interface MatchedInputs {
  /** The name of a feature extractor, or the features in the order of `inputs`. */
  readonly input: string | readonly string[];
  /** The inputs that get features. */
  readonly inputs: readonly TensorFacts[];
  /** Properties that the card does not state and that were inferred, as text. */
  readonly inferred: readonly string[];
}

/** True if the graph has one input for each column, as scikit-learn exports a pipeline that reads a data frame. */
export const hasColumnInputs = (inputs: readonly TensorFacts[]): boolean =>
  !takesTokens(inputs) && inputs.every((input) => widthOf(input) === 1);

/** Without a card's `input`, the names of the graph's inputs are taken as fields. Throws `MODEL_NO_CARD`, `MODEL_INPUT`. */
export function matchInputs(file: OnnxFile): MatchedInputs {
  const { inputs: all, unusedInputs } = file.facts;
  const stated = file.card?.input;
  if (typeof stated === 'string' || !hasColumnInputs(all))
    return { input: stated ?? refuseWithoutCard(file), inputs: all, inferred: [] };
  const isUsed = ({ name }: TensorFacts): boolean => !unusedInputs.includes(name) || unusedInputs.length === all.length;
  const inputs = all.filter(isUsed);
  const inferred = inputs.length < all.length ? [`the graph does not use its inputs ${unusedInputs.join(', ')}`] : [];
  if (stated === undefined) {
    const input = inputs.map(({ name }) => name);
    return { input, inputs, inferred: ['the inputs of the graph bear the names of fields', ...inferred] };
  }
  // A card may list the unused inputs or leave them out. Any other number of features is refused later.
  const listed = stated.length === all.length ? all : inputs;
  if (stated.length !== listed.length) return { input: stated, inputs, inferred };
  const ordered = inOrderOf(listed, stated, file.card?.parameters);
  if (ordered !== stated) inferred.push('each feature goes into the input with the name of its field');
  return { input: ordered.filter((_, i) => isUsed(listed[i]!)), inputs, inferred };
}

/** The name that an exporter gives to the input of a feature, in lower case; null if the feature has several fields. */
function inputNameOf(feature: string, parameters: unknown): string | null {
  if (!TRANSFORMATION_CALL.test(feature) || feature === WHOLE_RECORD) return exportedName(feature).toLowerCase();
  const [field, other] = (isTextDefault(feature) ? textFeature(feature) : numberFeature(feature, parameters)).fields;
  return field === undefined || other !== undefined ? null : exportedName(field.path).toLowerCase();
}

/** The features stay in their order, unless one of them has the name of another input. Throws `MODEL_INPUT`. */
function inOrderOf(
  inputs: readonly TensorFacts[],
  features: readonly string[],
  parameters: unknown,
): readonly string[] {
  const wanted = inputs.map(({ name }) => exportedName(name).toLowerCase());
  const given = features.map((feature) => inputNameOf(feature, parameters));
  const isUnmatched = (i: number): boolean => given[i] !== wanted[i];
  const strays = [...given.keys()].filter(
    (i) => isUnmatched(i) && wanted.some((each, j) => each === given[i] && isUnmatched(j)),
  );
  if (strays.length === 0) return features;
  const places = wanted.map((name) => given.indexOf(name));
  if (!places.includes(-1) && new Set(places).size === places.length) return places.map((place) => features[place]!);
  // A computed feature may have an input of its own, such as has_fee for present(fee).
  const stray = strays.find((i) => !TRANSFORMATION_CALL.test(features[i]!) || features[i]!.startsWith('default('));
  if (stray === undefined) return features;
  const names = inputs.map(({ name }) => name);
  throw new PqError(
    'MODEL_INPUT',
    `The feature "${features[stray]}" would go into the input "${names[stray]}", although the model has an input "${names[wanted.indexOf(given[stray]!)]}": list the features in the order ${names.join(', ')}.`,
    { features, inputs },
  );
}

function refuseWithoutCard({ card, facts: { inputs }, file }: OnnxFile): never {
  const widths = inputs.map((input) => `"${input.name}" takes ${widthOf(input) ?? 'several'}`).join(', ');
  const mistakes = card === null ? [] : findMistakes(card).mistakes;
  throw new PqError(
    'MODEL_NO_CARD',
    `The file does not name the fields that the model reads (${widths}): list them as "input", in the order of training, in ${file}.json. "pq model check" prints a card to start from.${mistakes.map((mistake) => ` ${mistake}`).join('')}`,
    { file, inputs },
  );
}
