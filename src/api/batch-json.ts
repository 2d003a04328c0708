/**
 * Reads and writes the usual JSON messages of `ProposeMany` directly. The library makes an object for each value of each record, which takes
 * longer than parsing. Unusual and wrong messages are left to the library, so its results and errors stay.
 */

import { fromJson, type JsonObject, type MessageInitShape, toJson } from '@bufbuild/protobuf';
import { type Timestamp, TimestampSchema } from '@bufbuild/protobuf/wkt';
import {
  type ProposeManyRequest,
  ProposeManyRequestSchema,
  type ProposeManyResponseSchema,
  type Record as RecordMessage,
} from './gen/pq/v1/pq_pb.ts';

/** The request that the library would read; undefined if the library must read it. Throws the library's errors for the other fields. */
export function readBatch(json: unknown): ProposeManyRequest | undefined {
  if (!isObject(json)) return undefined;
  const { records, ...rest } = json;
  if (!Array.isArray(records)) return undefined;
  const messages = records.map(recordIn);
  if (!messages.every((message) => message !== undefined)) return undefined;
  return { ...fromJson(ProposeManyRequestSchema, rest), records: messages };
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

/** The JSON text that the library would write; undefined if the library must write it. */
export function batchText({ results = [] }: MessageInitShape<typeof ProposeManyResponseSchema>): string | undefined {
  if (results.length === 0 || results.some(({ proposal }) => proposal !== undefined)) return undefined;
  let last: { readonly time: Timestamp; readonly text: string } | undefined;
  const textOf = (time: Timestamp): string => {
    if (last?.time.seconds !== time.seconds || last.time.nanos !== time.nanos) {
      last = { time, text: toJson(TimestampSchema, time) as string };
    }
    return last.text;
  };
  const list = results.map(({ id, code, message, winner, salt, expireTime, status }) => ({
    id: id || undefined,
    code: code || undefined,
    message: message || undefined,
    winner: winner || undefined,
    salt: salt?.length ? btoa(String.fromCharCode.apply(null, salt as unknown as number[])) : undefined,
    expireTime: expireTime && textOf(expireTime as Timestamp),
    status: status || undefined,
  }));
  return JSON.stringify({ results: list });
}
