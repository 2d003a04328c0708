import { createHash } from 'node:crypto';

/** The hash of a value's JSON. The order of the names in its objects does not count. */
export function hashOfJson(algorithm: 'sha256' | 'sha3-256', value: unknown): string {
  const sorted = (_: string, each: unknown): unknown =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each;
  return createHash(algorithm).update(JSON.stringify(value, sorted)).digest('hex');
}
