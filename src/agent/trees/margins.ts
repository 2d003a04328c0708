/** Scores rows with an ensemble. */
import { LEAF_SUM_ROWS } from '../../kernels/leaf-sums.ts';
import { type LoadOptions, loadLeafSums } from '../../kernels/load.ts';
import { type Ensemble, READING } from './ensemble.ts';

/** LightGBM takes values up to this size as 0. */
const ZERO_THRESHOLD = Math.fround(1e-35);

/** Writes the inputs for row `row` of `values` to `inputs`, from `at` on. NaN in `values` is a missing value. */
export function readInputs(
  ensemble: Ensemble,
  values: Float64Array,
  row: number,
  inputs: Float64Array,
  at: number,
): void {
  const { columns, inputColumns, inputReadings, isFloat32 } = ensemble;
  for (let i = 0; i < inputColumns.length; i++) {
    const given = values[row * columns + inputColumns[i]!]!;
    const value = isFloat32 ? Math.fround(given) : given;
    const reading = inputReadings[i]!;
    const isZeroMissing = reading === READING.ZERO_LEFT || reading === READING.ZERO_RIGHT;
    const isMissing = Number.isNaN(value) || (isZeroMissing && Math.abs(value) <= ZERO_THRESHOLD);
    const isLeft = reading === READING.MISSING_LEFT || reading === READING.ZERO_LEFT;
    inputs[at + i] = isMissing ? (isLeft ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY) : value;
  }
}

/** Returns the function that gives the log-odds of each row. `values` has `columns` numbers for each row. */
export function marginScorer(ensemble: Ensemble, options?: LoadOptions): (values: Float64Array) => Float64Array {
  const { columns, width, base } = ensemble;
  const addLeaves = loadLeafSums(ensemble, options);
  const inputs = new Float64Array(LEAF_SUM_ROWS * width);
  return (values) => {
    const margins = new Float64Array(values.length / columns).fill(base);
    for (let first = 0; first < margins.length; first += LEAF_SUM_ROWS) {
      const sums = margins.subarray(first, first + LEAF_SUM_ROWS);
      for (let row = 0; row < sums.length; row++) readInputs(ensemble, values, first + row, inputs, row * width);
      addLeaves(inputs, sums);
    }
    return margins;
  };
}
