/** Hashed character n-grams of one text, as numbers for models that are trained by this project. */
import { ngramPlaces } from '../../app/learning/agreed-features.ts';
import { PqError } from '../../common/errors.ts';
import { eachText } from './each-text.ts';
import type { Extractor } from './extractor.ts';
import { partialIf } from './long-text.ts';

const SIZES = { least: 16, most: 4096 };
const MAX_LENGTH = 8;
/** Characters of a text that are read, in UTF-16 code units. */
const MAX_TEXT = 1024;

export interface NgramParameters {
  readonly field: string;
  /** Numbers in a row. */
  readonly size: number;
  /** Shortest and longest n-gram. */
  readonly lengths: readonly [number, number];
}

export function ngramParametersOf(parameters: unknown): NgramParameters {
  const given = (typeof parameters === 'object' && parameters !== null ? parameters : {}) as Record<string, unknown>;
  const { field, size = 512, lengths = [3, 5] } = given;
  const isWithin = (value: unknown, least: number, most: number): value is number =>
    Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
  const [shortest, longest] = Array.isArray(lengths) && lengths.length === 2 ? (lengths as unknown[]) : [];
  const hasLengths = isWithin(shortest, 1, MAX_LENGTH) && isWithin(longest, shortest, MAX_LENGTH);
  if (typeof field === 'string' && field !== '' && isWithin(size, SIZES.least, SIZES.most) && hasLengths)
    return { field, size, lengths: [shortest, longest] };
  throw new PqError(
    'MODEL_INPUT',
    `"text-ngrams/1" takes {"field": name, "size": ${SIZES.least} to ${SIZES.most}, "lengths": [shortest, longest]}, lengths up to ${MAX_LENGTH}.`,
    { parameters },
  );
}

/**
 * `text-ngrams/1`: float64 `[rows, size]`. The ends of the text are marked. Each n-gram that occurs gets the value 1 / √(number
 * of different n-grams).
 */
export function textNgrams(parameters: unknown): Extractor {
  const { field, size, lengths } = ngramParametersOf(parameters);
  const [shortest] = lengths;
  const read = { path: field, wants: 'text', isOptional: false } as const;
  return {
    fields: [read],
    tensors: [{ type: 'float64', width: size }],
    ...partialIf((text) => text.length > MAX_TEXT, parameters),
    extract: eachText((text, row, out) => {
      const found = ngramPlaces(text.slice(0, MAX_TEXT), size, lengths);
      const target = out[0] as Float64Array;
      for (const id of found) target[row * size + id] = 1 / Math.sqrt(found.size);
      return found.size > 0;
    }),
    refusal: ([text]) => (`<${text}>`.length < shortest ? { ...read, problem: 'is too short for the model' } : null),
  };
}
