/** Invented data, to show what a record may look like. */

import type { Json, JsonObject } from '../../app/record-format.ts';
import { type Field, WHOLE_RECORD } from '../../records/fields.ts';
import { type MutableObject, put, stepsOf } from '../../tables/row.ts';

const EXAMPLE_TIME = '2024-03-31T08:20:00Z';
const EXAMPLE_LENGTH = 8;

/** Data with a value in every field. `categories`: values that the model knows, by field. */
export function exampleData(fields: readonly Field[], categories: ReadonlyMap<string, Json>): JsonObject {
  const data: MutableObject = {};
  const paths = new Set(fields.map(({ path }) => path));
  // The last field of a path sets its value, so those that take any value come first.
  const sorted = fields.toSorted((a, b) => Number(b.wants === 'value') - Number(a.wants === 'value'));
  for (const { path, wants, use, categories: texts, shape = [] } of sorted) {
    const isTime = use === 'time' || /time|date|_at$/i.test(path);
    const text = texts?.[0] ?? (isTime ? EXAMPLE_TIME : path === 'origin' ? 'shop.example' : 'text');
    const value = wants === 'text' || (wants === 'value' && texts) ? text : Number(texts?.[0] ?? 1);
    const sizes = wants === 'value' ? shape : [];
    const whole = sizes.reduceRight<Json>((inner, size) => new Array(size ?? EXAMPLE_LENGTH).fill(inner), value);
    if (path !== WHOLE_RECORD) put(data, stepsOf(path, paths), categories.get(path) ?? whole);
  }
  return data;
}
