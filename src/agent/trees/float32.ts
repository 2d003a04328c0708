/**
 * LightGBM compares float64, but Python may have rounded a column to float32 first. A value that is next to a threshold can then
 * change sides. The file does not state the rounding, so this file looks for its traces.
 */
import type { Ensemble } from './ensemble.ts';

/** Float32 keeps this many decimal digits, and all whole numbers up to this size. */
const FLOAT32 = { DIGITS: 7, WHOLE: 2 ** 24 } as const;
/** The middle between two float32 of a similar size has at most this many bits. */
const MIDDLE_BITS = 28;
/** LightGBM parts 0 from its neighbours at this distance. */
const AROUND_ZERO = Math.fround(1e-35);

/** The thresholds of the numeric splits of each column. */
export function thresholdsByColumn({ columns, inputs, inputColumns, lefts, thresholds }: Ensemble): number[][] {
  const all = Array.from({ length: columns }, (): number[] => []);
  for (const [node, input] of inputs.entries())
    if (input >= 0 && lefts[node] !== node) all[inputColumns[input]!]!.push(thresholds[node]!);
  return all;
}

/** The columns that seem to have been rounded in training. `infos`: for each column of numbers, `[least:most]`. */
export function roundedColumns(ensemble: Ensemble, infos: readonly string[]): number[] {
  return thresholdsByColumn(ensemble).flatMap((thresholds, column) => {
    const ends = /^\[(.+):(.+)\]$/.exec(infos[column]!)?.slice(1).map(Number).filter(Number.isFinite) ?? [];
    const mayBeRounded = thresholds.length > 0 && ends.every((end) => Math.fround(end) === end);
    return mayBeRounded && (ends.some(hasNoise) || thresholds.some(isNoisyMiddle)) ? [column] : [];
  });
}

/** True if the number has digits such as rounding adds: 0.1 becomes 0.10000000149. */
function hasNoise(value: number): boolean {
  const isWhole = Number.isInteger(value) && Math.abs(value) <= FLOAT32.WHOLE;
  return !isWhole && Number(value.toPrecision(FLOAT32.DIGITS)) !== value;
}

/** A threshold is the next float64 above the middle between two values. */
function isNoisyMiddle(threshold: number): boolean {
  const step = 2 ** (Math.floor(Math.log2(Math.abs(threshold))) + 1 - MIDDLE_BITS);
  const middle = Math.round(threshold / step) * step;
  const isShort = Math.abs(threshold - middle) <= Math.abs(middle) * Number.EPSILON;
  // Whole numbers and halves have short middles without any rounding.
  return isShort && Math.abs(middle) > AROUND_ZERO && !Number.isInteger(4 * middle) && hasNoise(middle);
}
