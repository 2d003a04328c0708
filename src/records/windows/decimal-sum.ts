/**
 * Binary numbers do not add up as decimals do: 30.10 + 34.20 + 35.70 gives 100.00000000000001.
 *
 * A rule gets a `sum` or `mean` as the nearest number with two, four or eight decimal places, if that differs by at most 10⁻¹² of the value
 * or by at most 10⁻¹⁰.
 */

/** Two, four and eight decimal places. */
const SCALES = [1e2, 1e4, 1e8];
/** Covers the rounding errors of about 10 000 additions in one bucket. */
const RELATIVE_ERROR = 1e-12;
/** Covers a small sum that is left when credits and debits cancel out. */
const ABSOLUTE_ERROR = 1e-10;

/** The short decimal from which a sum differs only by rounding errors. Any other sum stays as it is. */
export function decimalSum(sum: number): number {
  if (Number.isInteger(sum)) return sum;
  const error = Math.max(ABSOLUTE_ERROR, RELATIVE_ERROR * Math.abs(sum));
  for (const scale of SCALES) {
    const decimal = Math.round(sum * scale) / scale;
    if (Math.abs(decimal - sum) <= error) return decimal;
  }
  return sum;
}
