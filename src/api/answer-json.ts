/**
 * Writes the JSON of the frequent answers directly. The library first copies a message, and then reads each field by reflection. The
 * result is the same, for messages without maps and oneofs.
 */
import {
  create,
  type DescField,
  type DescMessage,
  type JsonObject,
  type JsonValue,
  ScalarType,
  toJson,
} from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence, StructSchema, type Timestamp, TimestampSchema } from '@bufbuild/protobuf/wkt';

const sortedFields = new Map<DescMessage, readonly DescField[]>();

export function answerJson(schema: DescMessage, message: object): JsonValue {
  if (schema === StructSchema) return message as JsonObject;
  if (schema === TimestampSchema) return timeOf(message as Timestamp);
  if (!sortedFields.has(schema))
    sortedFields.set(
      schema,
      schema.fields.toSorted((a, b) => a.number - b.number),
    );
  const json: JsonObject = {};
  const fields = sortedFields.get(schema)!;
  for (let i = 0; i < fields.length; i++) {
    const field = fields[i]!;
    const value = (message as Record<string, unknown>)[field.localName];
    if (value === undefined || (field.presence === FeatureSet_FieldPresence.IMPLICIT && isEmpty(value))) continue;
    json[field.jsonName] = Array.isArray(value) ? listOf(field, value) : jsonOf(field, value);
  }
  return json;
}

function isEmpty(value: unknown): boolean {
  return !value || (value as ArrayLike<unknown>).length === 0;
}

function listOf(field: DescField, items: readonly unknown[]): JsonValue {
  return items.map((item) => jsonOf(field, item));
}

function jsonOf(field: DescField, value: unknown): JsonValue {
  if (field.message !== undefined) return answerJson(field.message, value as object);
  if (field.enum !== undefined) return field.enum.value[value as number]!.name;
  if (field.scalar === ScalarType.BYTES) return (value as Uint8Array).toBase64();
  return typeof value === 'bigint' ? String(value) : (value as JsonValue);
}

/** The records of a batch mostly have the same time. */
let last: { readonly time: Timestamp; readonly text: JsonValue } | undefined;

function timeOf(time: Timestamp): JsonValue {
  if (last?.time.seconds !== time.seconds || last.time.nanos !== time.nanos) {
    last = { time, text: toJson(TimestampSchema, create(TimestampSchema, time)) };
  }
  return last.text;
}
