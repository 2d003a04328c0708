import { at } from '../../records/vector.ts';
import type { Extractor, FeatureArray } from './extractor.ts';

/** The `extract` of an extractor whose only field is a text. `write` fills one row, and returns false if the text gives no features. */
export function eachText(
  write: (text: string, row: number, out: readonly FeatureArray[]) => boolean,
): Extractor['extract'] {
  return ({ length, vectors: [texts] }, out) =>
    new Uint8Array(length).map((_, row) => Number(!write(at(texts!, row) as string, row, out)));
}
