/** The JSON Schema of a kind of records. It is a member's own setting, and nothing about it is agreed. */
import { PqError } from '../common/errors.ts';
import { isJsonObject } from '../common/json.ts';
import { type DeclaredField, declaredFields } from './declared-fields.ts';
import { readJsonFile } from './json-file.ts';
import { hashOfJson } from './json-hash.ts';
import type { Mask } from './mask.ts';
import type { SchemaCheck } from './reader.ts';
import { asRequest } from './schema-openapi.ts';
import type { Data } from './values.ts';

const MAX_SCHEMA_BYTES = 1024 * 1024;

export interface RecordSchema {
  readonly document: Data;
  /** Only for a masked kind. This schema then describes the masked records, and `plain` those that clients send. */
  readonly mask?: Mask;
  readonly plain?: RecordSchema;
  /** In hex. It does not depend on the layout of the file. */
  readonly sha256: string;
  /** By path. The empty path stands for the record itself. */
  readonly fields: ReadonlyMap<string, DeclaredField>;
  /** The unknown formats of texts that have no pattern either. */
  readonly uncheckedFormats: readonly string[];
  /** Such as `amount must be a number`. It never quotes a value. */
  readonly breachOf: SchemaCheck;
  /** The first {@link breachOf}. A copy of the schema may have a stricter one, as for a mask or for negative amounts. */
  readonly breachOfDocument: SchemaCheck;
  /** The check of a single value against the part of the document at these steps. */
  readonly checkOfPart: (steps: readonly string[]) => (value: unknown) => boolean;
}

/** By kind. */
export type Schemas = ReadonlyMap<string, RecordSchema>;

/** Compiles a parsed schema. Throws `SCHEMA_INVALID`. */
export async function schemaOf(written: unknown): Promise<RecordSchema> {
  const form =
    'It must describe the data of a record, such as {"type": "object", "properties": {"amount": {"type": "number"}}}. pq schema writes one from a table.';
  if (!isJsonObject(written)) throw new PqError('SCHEMA_INVALID', form);
  const document = asRequest(written);
  const { compileSchema } = await import('./schema-check.ts');
  const checks = compileSchema(document);
  const fields = declaredFields(document);
  if (fields.size < 2 || !fields.get('')!.types.includes('object')) throw new PqError('SCHEMA_INVALID', form);
  return { document, sha256: hashOfJson('sha256', written), fields, ...checks, breachOfDocument: checks.breachOf };
}

/** Throws `SCHEMA_INVALID`, `MODEL_FILE_MISSING`, `FILE_TEXT`. */
export function readSchema(file: string): Promise<RecordSchema> {
  return readJsonFile(file, { code: 'SCHEMA_INVALID', subject: 'the schema', maxBytes: MAX_SCHEMA_BYTES }, schemaOf);
}

/** Reads the setting `schemas`. Throws as {@link readSchema}. */
export async function readSchemas(files: Readonly<Record<string, string>> = {}): Promise<Schemas> {
  const schemas = new Map<string, RecordSchema>();
  for (const [kind, file] of Object.entries(files)) schemas.set(kind, await readSchema(file));
  return schemas;
}
