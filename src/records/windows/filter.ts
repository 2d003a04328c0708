/** The `where` of a window. */
import type { Field } from '../fields.ts';
import type { ReadRecord } from '../reader.ts';

/** Plain data, because a policy is stored and sent as JSON. */
export interface Filter {
  readonly text: string;
  /** The fields of the record that it reads, also through computed fields. */
  readonly fields: readonly Field[];
}

/** A text says why the condition cannot be computed. */
export type FilterTest = (record: ReadRecord) => boolean | string;

const tests = new WeakMap<Filter, FilterTest>();

export function keepTest(filter: Filter, test: FilterTest): void {
  tests.set(filter, test);
}

/** `filter` must have been compiled in this process. */
export function testOf(filter: Filter): FilterTest {
  return tests.get(filter)!;
}
