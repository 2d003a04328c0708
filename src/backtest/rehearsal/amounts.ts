/** The sums of money that decisions catch, lose and block. */
import { VERDICT } from '../../agent/opinion.ts';

export interface Sum {
  /** The sum of the known amounts. Null if there are records, and none has a known amount. */
  readonly sum: number | null;
  /** Number of records whose amount is unknown. */
  readonly unknown: number;
}

export interface Amounts {
  /** Bad records that are rejected. */
  readonly caught: Sum;
  /** Bad records that are approved. */
  readonly lost: Sum;
  /** Good records that are rejected. */
  readonly wronglyBlocked: Sum;
  readonly undecided: Sum;
}

/** Removes the noise that adding binary fractions leaves. */
const SUM_DIGITS = 14;

/** `amounts`: NaN where unknown. A negative amount counts by its size, so that a refund does not cancel a loss. */
export function amountsOf(verdicts: Uint8Array, isBad: readonly boolean[], amounts: Float64Array): Amounts {
  const sumOf = (verdict: number, bad?: boolean): Sum => {
    const some = amounts.filter((_, i) => verdicts[i] === verdict && (bad === undefined || isBad[i] === bad));
    const known = some.filter(Number.isFinite);
    const sum = Number(compensatedSum(known.map(Math.abs)).toPrecision(SUM_DIGITS));
    return { sum: known.length === 0 && some.length > 0 ? null : sum, unknown: some.length - known.length };
  };
  return {
    caught: sumOf(VERDICT.REJECT, true),
    lost: sumOf(VERDICT.APPROVE, true),
    wronglyBlocked: sumOf(VERDICT.REJECT, false),
    undecided: sumOf(VERDICT.ABSTAIN),
  };
}

/** Kahan's sum, whose error does not grow with the number of rows. */
function compensatedSum(values: Float64Array): number {
  let [sum, error] = [0, 0];
  for (const value of values) {
    const next = sum + (value - error);
    error = next - sum - (value - error);
    sum = next;
  }
  return sum;
}

/** `1 200.50`, or `1 200.50 + 2 unknown`. */
export function sumText({ sum, unknown }: Sum): string {
  // Amounts of a cryptocurrency may be far below a hundredth.
  const digits =
    sum !== null && sum > 0 && sum < 1
      ? { maximumSignificantDigits: 3 }
      : { minimumFractionDigits: 2, maximumFractionDigits: 2 };
  const known = sum === null ? [] : [sum.toLocaleString('en-US', digits).replaceAll(',', ' ')];
  return [...known, ...(unknown > 0 ? [`${unknown} unknown`] : [])].join(' + ');
}
