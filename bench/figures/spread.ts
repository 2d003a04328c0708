import { percentiles } from '../../src/backtest/statistics.ts';

/** The median of several runs with their range, such as `66 (62 to 68)`. */
export function spreadOf(values: readonly number[], digits = 0): string {
  const figures = [percentiles(values).p50, Math.min(...values), Math.max(...values)];
  const [median, least, most] = figures.map((figure) => figure.toFixed(digits));
  return values.length === 1 ? median! : `${median} (${least} to ${most})`;
}
