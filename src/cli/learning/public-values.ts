/** A model with categories names texts of its training table. A genesis document, or an amendment, shows them to everybody for ever. */
import type { CategoryFeatures } from '../../app/learning/column-features.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { UsageError } from '../../common/errors.ts';

export function categoriesIn({ features }: SharedModelSpec): CategoryFeatures[] {
  return (features.type === 'joined' ? features.parts : [features]).filter((part) => part.type === 'categories');
}

/** One line for each column, with all texts that the model names. */
export function publicValuesOf(spec: SharedModelSpec): string[] {
  return categoriesIn(spec).map(
    ({ field, values }) =>
      `The model publishes these values of ${field}: ${values.map((value) => JSON.stringify(value)).join(', ')}`,
  );
}

/** Throws `MODEL_VALUES` if the model names texts of a column that is not among the public ones. */
export function requirePublic(spec: SharedModelSpec, publicColumns: readonly unknown[], file: string): void {
  const all = categoriesIn(spec);
  const hidden = all.filter(({ field }) => !publicColumns.includes(field));
  if (hidden.length === 0) return;
  const examples = hidden.map(({ field, values }) => `${field}, such as ${JSON.stringify(values[0])}`).join('; ');
  const line = `"public": ${JSON.stringify(all.map(({ field }) => field))}`;
  const message = `${file} names values of its table, and the network would publish them: ${examples}. Run pq learn again, which leaves them out. If all of them may be public, add ${line} to the file.`;
  throw new UsageError('MODEL_VALUES', message, { file });
}
