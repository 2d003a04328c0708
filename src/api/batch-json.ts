/**
 * Reads the usual JSON messages of `Propose`, `ProposeMany` and `Mask` directly. The library makes an object for each value of each record, which takes
 * longer than parsing. Unusual and wrong messages are left to the library, so its results and errors stay.
 */

import { fromJson, type JsonObject } from '@bufbuild/protobuf';
import {
  type MaskRequest,
  type MaskRequestSchema,
  type ProposeManyRequest,
  ProposeManyRequestSchema,
  type ProposeRequest,
  ProposeRequestSchema,
  type Record as RecordMessage,
} from './gen/pq/v1/pq_pb.ts';

/** The request that the library would read; undefined if the library must read it. Throws the library's errors for the other fields. */
export function readBatch(
  json: unknown,
  schema: typeof ProposeManyRequestSchema | typeof MaskRequestSchema = ProposeManyRequestSchema,
): ProposeManyRequest | MaskRequest | undefined {
  if (!isObject(json)) return undefined;
  const { records, ...rest } = json;
  if (!Array.isArray(records)) return undefined;
  const messages = records.map(recordIn);
  if (!messages.every((message) => message !== undefined)) return undefined;
  return { ...fromJson(schema, rest), records: messages };
}

/** As {@link readBatch}, for `Propose`. */
export function readSingle(json: unknown): ProposeRequest | undefined {
  if (!isObject(json)) return undefined;
  const { record, ...rest } = json;
  const message = recordIn(record);
  return message && { ...fromJson(ProposeRequestSchema, rest), record: message };
}

function recordIn(json: unknown): RecordMessage | undefined {
  if (!isObject(json)) return undefined;
  for (const name in json) if (name !== 'kind' && name !== 'key' && name !== 'data') return undefined;
  const { kind, key = '', data } = json;
  return isText(kind) && isText(key) && isObject(data) ? { $typeName: 'pq.v1.Record', kind, key, data } : undefined;
}

function isObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

function isText(json: unknown): json is string {
  return typeof json === 'string' && json.isWellFormed();
}
