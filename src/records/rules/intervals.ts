/** Computes with a number of which only bounds are known, such as a window that has stopped counting. */
import { type CelFunc, CelScalar, type CelValue, celFunc } from '@bufbuild/cel';
import { ARITHMETIC } from './arithmetic.ts';
import { numberOr, ORDERINGS } from './comparisons.ts';

const { BYTES, DYN } = CelScalar;

/** The library takes no new types of values, but it passes bytes on as they are. So an interval travels as bytes. */
export class Interval extends Uint8Array {
  readonly low: number;
  readonly high: number;
  /** Says why a result that needs the exact number cannot be computed. */
  readonly problem: string;

  constructor(low: number, high: number, problem: string) {
    super(0);
    this.low = low;
    this.high = high;
    this.problem = problem;
  }
}

export const isInterval = (value: unknown): value is Interval => value instanceof Interval;

export const INTERVAL_FUNCTIONS: readonly CelFunc[] = [
  ...Object.keys({ ...ARITHMETIC, ...ORDERINGS }).flatMap((name) => [
    celFunc(name, [BYTES, DYN], DYN, (...args) => withIntervals(name, args)),
    celFunc(name, [DYN, BYTES], DYN, (...args) => withIntervals(name, args)),
  ]),
  ...['-_', 'int', 'uint', 'double'].map((name) =>
    celFunc(name, [BYTES], DYN, (value) => withIntervals(name, [value])),
  ),
];

/** The result of a function for all numbers within the bounds of its arguments. Throws if a comparison has both results. */
export function withIntervals(name: string, args: readonly CelValue[]): Interval | boolean {
  const problem = args.find(isInterval)?.problem ?? 'it computes with bytes';
  const [left = [], right = []] = args.map((value) => {
    if (isInterval(value)) return [value.low, value.high];
    const number = numberOr(value);
    if (typeof number !== 'number') throw new Error(problem);
    return [number];
  });
  const corners = (operator: string): number[] =>
    left.flatMap((one) => right.map((other) => ARITHMETIC[operator]!(one, other)));
  const hasOneSign = (ends: number[]): boolean => ends.every((end) => end > 0) || ends.every((end) => end < 0);
  const around = (ends: number[]): Interval => new Interval(Math.min(...ends), Math.max(...ends), problem);
  // Two infinite ends give NaN. The other corners then span all results.
  const known = (operator: string): number[] => corners(operator).filter((end) => !Number.isNaN(end));
  if (name === '@given') return true;
  if (name === 'double' || name === 'dyn') return around(left);
  if (name === 'int' || name === 'uint') return around(left.map(Math.trunc));
  if (name === '-_') return around(left.map((end) => -end));
  if (/^_[-+*]_$/.test(name) || (name === '_/_' && hasOneSign(right))) return around(known(name));
  if (name === '_==_' && hasOneSign(known('_-_'))) return false;
  const results = new Set(Object.hasOwn(ORDERINGS, name) ? known('_-_').map(ORDERINGS[name]!) : []);
  if (results.size !== 1) throw new Error(problem);
  return results.has(true);
}
