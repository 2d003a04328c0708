/** The public facts about masked records. This file needs no secret, and runs in a browser too. The consensus does not use it. */
import { utf8 } from '../common/bytes.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { type Json, type JsonObject, type JsonRecord, MASKED_PREFIX, recordText } from './record-format.ts';

/** The field of `data` that has the digest and the box. */
export const MASK_FIELD = '_mask';
export const PSEUDONYM = /^(?:own|all-[0-9a-f]{8})-[\w-]{22}$/;
const MASK_SALT_BYTES = 32;

/** A plain record, and the salt that ties it to its masked one. */
export interface Plain {
  readonly record: JsonRecord;
  readonly salt: Uint8Array;
}

/** The name says it, so a client knows without asking any node. */
export function isMaskedKind(kind: unknown): boolean {
  return typeof kind === 'string' && kind.startsWith(MASKED_PREFIX);
}

/** True for a plain record of a masked kind. */
export function needsMask(record: JsonRecord): boolean {
  return isMaskedKind(record?.kind) && record.data?.[MASK_FIELD] === undefined;
}

export function withoutBox(record: JsonRecord): JsonRecord {
  const { [MASK_FIELD]: _, ...data } = record.data;
  return { ...record, data };
}

/** True if the masked record commits to the plain one, and all its open values are those of the plain one. Throws the codes of `recordText`. */
export function isPlainOf(kernels: Kernels, masked: JsonRecord, { record, salt }: Plain): boolean {
  const box = masked.data[MASK_FIELD];
  if (typeof box !== 'string' || salt.length !== MASK_SALT_BYTES || record.kind !== masked.kind) return false;
  const outer = withoutBox(masked);
  const digest = kernels.sha3_256(salt, utf8(recordText(outer) + recordText(record)));
  const keysAgree = masked.key === undefined ? record.key === undefined : agrees(masked.key, record.key);
  return keysAgree && box.startsWith(btoa(String.fromCharCode(...digest))) && agrees(outer.data, record.data);
}

/** `isWhole`: the value is inside of a list, which is open as a whole. The recursion is as deep as a record. */
function agrees(outer: Json, plain: Json | undefined, isWhole = false): boolean {
  if (!isWhole && typeof outer === 'string' && PSEUDONYM.test(outer))
    return plain !== undefined && typeof plain !== 'object';
  if (typeof outer !== 'object' || outer === null) return outer === plain;
  if (typeof plain !== 'object' || plain === null || Array.isArray(outer) !== Array.isArray(plain)) return false;
  const isExact = isWhole || Array.isArray(outer);
  if (isExact && Object.keys(outer).length !== Object.keys(plain).length) return false;
  return Object.entries(outer).every(
    ([name, value]) => Object.hasOwn(plain, name) && agrees(value, (plain as JsonObject)[name], isExact),
  );
}
