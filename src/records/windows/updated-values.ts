/** Joins the values that a record's windows had at a vote with those that they have now, after later records, labels and imports. */
import type { Measure, WindowSet } from './window-set.ts';
import {
  bySpelling,
  decidedOf,
  eitherOf,
  isOpen,
  looseOf,
  type PlainValue,
  type WindowValue,
} from './window-values.ts';

export interface ValuesNow {
  readonly values: readonly WindowValue[];
  /** Seconds from the newest imported row to the record; 0 if that row is later, and undefined without imports. */
  readonly sinceImports: number | undefined;
}

/**
 * Each window keeps the more extreme of its two values, because old buckets may be deleted by now. A mean has no such rule, so it takes the
 * new one. A window that is unknown now is unknown.
 */
export function updatedValues({ windows }: WindowSet, atVote: readonly WindowValue[], now: ValuesNow): WindowValue[] {
  return windows.map(({ measure }, i) =>
    bySpelling(now.values[i], atVote[i], (value, before) => {
      const updated = (each: PlainValue): PlainValue => updatedValue(measure, decidedOf(before), each, now);
      return isOpen(value) ? eitherOf(updated(value.decided), updated(value.assumed)) : updated(value);
    }),
  );
}

/** People get the value that is nearer to a limit, of those by the exact id and by the loose one. */
export function shownValues({ windows }: WindowSet, values: readonly WindowValue[]): PlainValue[] {
  return values.map((value, i) => shownValue(windows[i]!.measure, value));
}

function shownValue(measure: Measure, value: WindowValue): PlainValue {
  const exact = decidedOf(value);
  const loose = decidedOf(looseOf(value));
  if (typeof loose !== 'number' || typeof exact === 'string') return exact;
  return exact === null || (measure !== 'mean' && rankOf(measure, loose) > rankOf(measure, exact)) ? loose : exact;
}

function updatedValue(measure: Measure, before: PlainValue, value: PlainValue, now: ValuesNow): PlainValue {
  // Later records in the same bucket hide the earlier ones, and give 0.
  const after = measure === 'since' && value === 0 && before !== 'unknown' ? (now.sinceImports ?? null) : value;
  if (before === 'unknown' || after === 'unknown') return after;
  if (typeof after !== 'number') return before;
  if (measure === 'mean') return after;
  return typeof before === 'number' && rankOf(measure, before) >= rankOf(measure, after) ? before : after;
}

function rankOf(measure: Measure, value: number): number {
  return measure === 'min' || measure === 'since' ? -value : measure === 'sum' ? Math.abs(value) : value;
}
