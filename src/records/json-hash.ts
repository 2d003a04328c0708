import { createHash } from 'node:crypto';

/** The hash of {@link sortedJson}. */
export function hashOfJson(algorithm: 'sha256' | 'sha3-256', value: unknown): string {
  return createHash(algorithm).update(sortedJson(value)).digest('hex');
}

/** A value's JSON. The order of the names in its objects does not count. */
export function sortedJson(value: unknown): string {
  const sorted = (_: string, each: unknown): unknown =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each;
  return JSON.stringify(value, sorted);
}
