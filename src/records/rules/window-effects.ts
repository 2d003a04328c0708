/** Says whether further records in a window stop or help the judged one. It loads no parser of expressions. */
import { type Measure, TOTALS, type Window } from '../windows/window-set.ts';
import type { Push } from './pushes.ts';

/** The direction in which further records move a value. The other measures grow. */
const BY_FURTHER_RECORDS: Partial<Record<Measure, number>> = { since: -1, min: -1, mean: 0 };

/** For each place at which rules read a window: positive if further records can only stop the judged one, and negative if they can only help it. */
export function effectsOf({ name, measure }: Window, stops: readonly Push[]): number[] {
  const reads = stops.filter(({ path, isTest }) => path === name && !(isTest && TOTALS.includes(measure)));
  // A missing value can only become a present one.
  return reads.map(({ sign, isTest }) => sign * (isTest ? 1 : (BY_FURTHER_RECORDS[measure] ?? 1)));
}
