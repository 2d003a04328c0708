/**
 * Reads and writes the usual JSON messages of `ProposeMany` directly. The library makes an object for each value of each record, which takes
 * longer than parsing. Unusual and wrong messages are left to the library, so its results and errors stay.
 */

import { fromJson, type JsonObject, type MessageInitShape, toJson } from '@bufbuild/protobuf';
import { type Timestamp, TimestampSchema } from '@bufbuild/protobuf/wkt';
import { MAX_RECORD_DEPTH } from '../app/record-format.ts';
import { parseJson } from '../json.ts';
import {
  type ProposeManyRequest,
  ProposeManyRequestSchema,
  type ProposeManyResponseSchema,
  type Record as RecordMessage,
} from './gen/pq/v1/pq_pb.ts';

const [QUOTE, COLON, LIST, BACKSLASH, LIST_END, OBJECT, OBJECT_END] = [0x22, 0x3a, 0x5b, 0x5c, 0x5d, 0x7b, 0x7d];
/** The message, its list and a record lie around the data. */
const MAX_LEVELS = MAX_RECORD_DEPTH + 3;
const TOO_DEEP = -1;

/** The request that the library would read; undefined if the library must read it. `text` is `bytes`, decoded. */
export function readBatch(bytes: Uint8Array, text: string): ProposeManyRequest | undefined {
  const written = membersInText(bytes);
  if (written === TOO_DEEP) return undefined;
  try {
    const json = parseJson(text) as JsonObject;
    const { records, ...rest } = json;
    // JSON.parse keeps only the last of two members with one name. Another program may have read the first.
    if (!Array.isArray(records) || membersIn(json) !== written) return undefined;
    const messages = records.map(recordIn);
    if (!messages.every((message) => message !== undefined)) return undefined;
    return { ...fromJson(ProposeManyRequestSchema, rest), records: messages };
  } catch {
    return undefined;
  }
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

/** The number of members of all objects in a JSON text, or {@link TOO_DEEP}. */
function membersInText(bytes: Uint8Array): number {
  let [members, levels] = [0, 0];
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i];
    if (byte === QUOTE) for (i++; i < bytes.length && bytes[i] !== QUOTE; ) i += bytes[i] === BACKSLASH ? 2 : 1;
    else if (byte === COLON) members++;
    else if (byte === OBJECT_END || byte === LIST_END) levels--;
    else if ((byte === OBJECT || byte === LIST) && ++levels > MAX_LEVELS) return TOO_DEEP;
  }
  return members;
}

/** The number of members of all objects in a parsed value. {@link MAX_LEVELS} bounds the recursion. */
function membersIn(json: object): number {
  const values = Array.isArray(json) ? json : Object.values(json);
  let members = values === json ? 0 : values.length;
  for (const value of values) if (typeof value === 'object' && value !== null) members += membersIn(value);
  return members;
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
  const list = results.map(({ id, code, message, winner, salt, expireTime }) => ({
    id: id || undefined,
    code: code || undefined,
    message: message || undefined,
    winner: winner || undefined,
    salt: salt?.length ? btoa(String.fromCharCode.apply(null, salt as unknown as number[])) : undefined,
    expireTime: expireTime && textOf(expireTime as Timestamp),
  }));
  return JSON.stringify({ results: list });
}
