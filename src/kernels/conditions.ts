/** The kernel that runs simple conditions on many records. Its twin is `src/records/rules/quick-condition.ts`. */
import type { WasmInstance } from './wasm/instance.ts';

/**
 * A value is a type and a number. An absent field is `UNKNOWN`, with an infinite number. The number of a text is its place among the
 * constants, or -1. `OTHER` is any value that is not plain.
 */
export const VALUE = { UNKNOWN: 0, NUMBER: 1, TRUTH: 2, TEXT: 3, OTHER: 4 } as const;

/** A step is a code and two numbers. Operators take their operands from a stack. */
export const STEP = {
  /** Takes the result of a condition. */
  END: 0,
  /** Has a column and a number. The condition gets no result if that column is `OTHER`, or has this number. */
  REQUIRE: 1,
  CONSTANT: 2,
  FIELD: 3,
  HAS: 4,
  NOT: 5,
  NEGATE: 6,
  AS_NUMBER: 7,
  AND: 8,
  OR: 9,
  EQUAL: 10,
  LESS: 11,
  AT_MOST: 12,
  GREATER: 13,
  AT_LEAST: 14,
  PLUS: 15,
  MINUS: 16,
  TIMES: 17,
  DIVIDE: 18,
} as const;

export interface ConditionSteps {
  readonly steps: Float64Array;
  readonly conditions: number;
}

/** `values` has so many rows. Gives a byte for each row and condition: 0 for false, 1 for true, and 2 if unsure. Throws `WASM_MEMORY`. */
export type ConditionKernel = (program: ConditionSteps, values: readonly number[], rows: number) => Uint8Array;

export function wasmConditions(instance: WasmInstance): ConditionKernel {
  return ({ steps, conditions }, values, rows) => {
    const stepsAt = instance.heapBase;
    const valuesAt = stepsAt + steps.byteLength;
    const stackAt = valuesAt + 8 * values.length;
    const resultsAt = stackAt + steps.byteLength;
    instance.reserve(resultsAt + rows * conditions);
    instance.f64.set(steps, stepsAt / 8);
    instance.f64.set(values, valuesAt / 8);
    instance.exports.testConditions(stepsAt, valuesAt, valuesAt, (stackAt - valuesAt) / rows, rows, stackAt, resultsAt);
    return instance.u8.slice(resultsAt, resultsAt + rows * conditions);
  };
}
