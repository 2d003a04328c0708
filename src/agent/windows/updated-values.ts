/** Joins the values that a record's windows had at a vote with those that they have now, after later records, labels and imports. */
import type { Measure, WindowSet } from './window-set.ts';
import type { WindowValue } from './window-values.ts';

/**
 * Each window keeps the more extreme of its two values, because old buckets may be deleted by now. A mean has no such rule, so that of a late
 * record stays as it was.
 */
export function updatedValues(
  { windows }: WindowSet,
  atVote: readonly WindowValue[],
  now: readonly WindowValue[],
  isLate: boolean,
): WindowValue[] {
  return windows.map(({ measure }, i) => {
    const [before = 'unknown', after] = [atVote[i], now[i]];
    // A later record makes `since` 0.
    if (typeof after !== 'number' || (measure === 'since' && after === 0)) return before;
    if (measure === 'mean') return isLate ? before : after;
    return typeof before === 'number' && rankOf(measure, before) >= rankOf(measure, after) ? before : after;
  });
}

function rankOf(measure: Measure, value: number): number {
  return measure === 'min' || measure === 'since' ? -value : measure === 'sum' ? Math.abs(value) : value;
}
