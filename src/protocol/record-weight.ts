/** Many bounds on memory and work count records. With these functions they bound bytes too, and stay the same for small records. */
import { utf8 } from '../common/bytes.ts';
import { MAX_BODY_BYTES } from './constants.ts';

/** The bytes of large records that one list in memory keeps. Parsed records need several times as much. */
export const MAX_KEPT_LARGE_BYTES = 16 * 1024 * 1024;

export function isLarge(bytes = 0): boolean {
  return bytes > MAX_BODY_BYTES;
}

/** The number of small records that a record of this size counts as. */
export function weightOf(bytes: number): number {
  return Math.ceil(bytes / MAX_BODY_BYTES) || 1;
}

/** The weight of a record that is not encoded yet. */
export function jsonWeightOf(record: object): number {
  const text = JSON.stringify(record);
  // A UTF-16 unit has at most three bytes.
  return 3 * text.length <= MAX_BODY_BYTES ? 1 : weightOf(utf8(text).length);
}

/** Returns a filter that passes all small records, and large ones up to {@link MAX_KEPT_LARGE_BYTES} together. */
export function largeRecordQuota(): (bytes?: number) => boolean {
  let left = MAX_KEPT_LARGE_BYTES;
  return (bytes = 0) => {
    if (!isLarge(bytes)) return true;
    left -= bytes;
    return left >= 0;
  };
}

/** Drops the oldest large records beyond the quota. The newest item is the last. */
export function withinQuota<Item extends { readonly bytes?: number | undefined }>(items: readonly Item[]): Item[] {
  const fits = largeRecordQuota();
  return items
    .toReversed()
    .filter(({ bytes }) => fits(bytes))
    .reverse();
}
