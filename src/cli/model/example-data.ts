/** Invented data, to show what a record may look like. */

import type { Json, JsonObject } from '../../app/record-format.ts';
import { stepsOfPointer } from '../../records/declared-fields.ts';
import { type Field, WHOLE_RECORD } from '../../records/fields.ts';
import type { RecordSchema } from '../../records/schema.ts';
import { type MutableObject, put, stepsOf } from '../../tables/row.ts';

export const EXAMPLE_TIME = '2024-03-31T08:20:00Z';
/** Values of the usual types and formats. */
const USUAL_VALUES = [1, 'text', true, EXAMPLE_TIME, '2024-03-31', 'a@shop.example', crypto.randomUUID(), [], null];
/** A schema may refer to itself. */
const MAX_DEPTH = 8;

/** Data with a value in every field. `categories`: values that the model knows, by field. */
export function exampleData(fields: readonly Field[], categories: ReadonlyMap<string, Json>): JsonObject {
  const data: MutableObject = {};
  const paths = new Set(fields.map(({ path }) => path));
  // The last field of a path sets its value, so those that take any value come first.
  const sorted = fields.toSorted((a, b) => Number(b.wants === 'value') - Number(a.wants === 'value'));
  for (const { path, wants, use, categories: texts } of sorted) {
    const isTime = use === 'time' || /time|date|_at$/i.test(path);
    const text = texts?.[0] ?? (isTime ? EXAMPLE_TIME : path === 'origin' ? 'shop.example' : 'text');
    const value = wants === 'text' || (wants === 'value' && texts) ? text : Number(texts?.[0] ?? 1);
    if (path !== WHOLE_RECORD) put(data, stepsOf(path, paths), categories.get(path) ?? value);
  }
  return data;
}

/** Changes and completes a value for the part of a schema at `steps`. The result may still break it, for example a pattern. */
export function fittedTo(
  schema: RecordSchema,
  value: Json | undefined,
  steps: readonly string[] = [],
  depth = 0,
): Json {
  if (depth > MAX_DEPTH) return null;
  const part = steps.reduce((outer, step) => Object(outer[step]), schema.document) as JsonObject;
  if (typeof part.$ref === 'string') return fittedTo(schema, value, stepsOfPointer(part.$ref), depth + 1);
  if (part.properties) {
    const given = value as JsonObject | undefined;
    const data: MutableObject = part.additionalProperties === false ? {} : { ...given };
    for (const name of Object.keys(part.properties))
      if (given?.[name] !== undefined || [part.required].flat().includes(name))
        put(data, [name], fittedTo(schema, given?.[name], [...steps, 'properties', name], depth + 1));
    return data;
  }
  if (part.anyOf) return fittedTo(schema, value, [...steps, 'anyOf', '0'], depth + 1);
  const named = [part.const, part.enum, part.examples, part.default, part.minimum, part.maximum].flat();
  const candidates = [value, ...named, ...USUAL_VALUES].filter((each) => each !== undefined);
  return candidates.find(schema.checkOfPart(steps)) ?? null;
}
