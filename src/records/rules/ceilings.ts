/** Windows whose values end somewhere: `distinct` stops counting, and `since` sees no record before its `over`. */
import { MAX_DISTINCT } from '../windows/buckets.ts';
import type { Window } from '../windows/window-set.ts';

export interface Ceiling {
  readonly value: number;
  /** True if the window is absent beyond the ceiling. Otherwise it keeps this value. */
  readonly isAbsentBeyond: boolean;
  /** Says why a larger limit cannot be checked. */
  readonly problem: string;
}

export function ceilingOf({ name, measure, overMs }: Window): Ceiling | undefined {
  if (measure === 'distinct') {
    const problem = `${name} stops counting at ${MAX_DISTINCT}: use a lower limit, or a shorter window`;
    return { value: MAX_DISTINCT, isAbsentBeyond: false, problem };
  }
  if (measure !== 'since') return undefined;
  const problem = `${name} sees only the last ${overMs / 1000} seconds: use a lower limit, or a longer window`;
  return { value: overMs / 1000, isAbsentBeyond: true, problem };
}

/** True if `window OPERATOR limit` needs to know values beyond the ceiling. */
export function isBeyond({ value, isAbsentBeyond }: Ceiling, operator: string, limit: number): boolean {
  return limit === value ? !['_<_', isAbsentBeyond ? '_<=_' : '_>=_'].includes(operator) : limit > value;
}
