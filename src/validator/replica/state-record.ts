/** The state record with the key N certifies the hash after block N, and its cursor ends block N + 1. All members must share this format. */
import { createHash } from 'node:crypto';
import { type JsonRecord, recordText, SALT_BYTES } from '../../app/record-format.ts';
import type { ApplicationState } from './application.ts';

export const MAX_BLOCK_RECORDS = 1000;
/** A block also ends with the record at which its large records reach so many bytes. Small ones do not count. */
export const MAX_BLOCK_LARGE_BYTES = 32 * 1024 * 1024;
export const MAX_HASH_LENGTH = 256;
/** Members that propose a state within one such period make the same proposal. */
const PERIOD_MS = 10_000;

export const stateKindOf = (kind: string): string => `${kind}.state`;

export function stateRecordOf(kind: string, { height, hash, through }: ApplicationState): JsonRecord {
  return { kind: stateKindOf(kind), key: String(height), data: { height, hash, through } };
}

export function sharedAttemptOf(record: JsonRecord, nowMs: number): { salt: Uint8Array; expiryMs: number } {
  const salt = createHash('sha256').update(recordText(record)).digest().subarray(0, SALT_BYTES);
  return { salt, expiryMs: (Math.floor(nowMs / PERIOD_MS) + 2) * PERIOD_MS };
}
