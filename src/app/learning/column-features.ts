/**
 * Features of one column of a table, centred on means that were measured. They are agreed like those of `agreed-features.ts`, so all
 * arithmetic is on integers and powers of two.
 *
 * A learned model rounds a number to the decimals that it was trained with.
 */

interface ColumnFeatures {
  readonly field: string;
  /** The mean of each number of the row, in 1/256: 0 … 256. It is subtracted, because centred rows are learned faster. */
  readonly centres: readonly number[];
  /** If true, the row ends with one more number, which is 1 for an item without the field. */
  readonly flagsMissing: boolean;
}

/** For each bin of a numeric field, how much of the bin lies below the value. */
export interface NumberFeatures extends ColumnFeatures {
  readonly type: 'number';
  /** 2 … 33 strictly ascending integers. */
  readonly edges: readonly number[];
  /** The value is multiplied by 10 to this power, 0 … 9, and rounded. With 0, only integers are accepted. */
  readonly decimals: number;
}

/** For each known value of a text field, whether the item has it. */
export interface CategoryFeatures extends ColumnFeatures {
  readonly type: 'categories';
  /** 1 … 128 different texts. */
  readonly values: readonly string[];
}

export const MAX_CATEGORIES = 128;
/** Number of steps in a bin. */
export const STEPS = 256;
/** For narrower bins, products and quotients are exact enough in double precision, which is much faster than BigInt. */
const EXACT_SPAN = 2 ** 45;
/** The numbers of a field with more bins are halved, so that its row is about as long as that of a text. */
const FEW_BINS = 4;

/** The factor of all numbers in the row, except the flag. */
export function scaleOf(spec: NumberFeatures | CategoryFeatures): number {
  return spec.type === 'number' && spec.centres.length > FEW_BINS ? 0.5 : 1;
}

/** Writes the row of one value to `out` from `at` on. `out` must be zeros there. */
export function writeColumn(
  spec: NumberFeatures | CategoryFeatures,
  value: string | number | null,
  out: Float32Array,
  at: number,
): void {
  const { centres } = spec;
  if (value === null) {
    if (spec.flagsMissing) out[at + centres.length] = 1;
  } else if (spec.type === 'categories') {
    const place = spec.values.indexOf(value as string);
    for (let i = 0; i < centres.length; i++) out[at + i] = ((i === place ? STEPS : 0) - centres[i]!) / STEPS;
  } else {
    const unit = scaleOf(spec) / STEPS;
    for (let i = 0; i < centres.length; i++)
      out[at + i] = (stepsBelow(value as number, spec.edges[i]!, spec.edges[i + 1]!) - centres[i]!) * unit;
  }
}

/** How much of the bin from `from` to `to` lies below the value: 0 … {@link STEPS}. */
export function stepsBelow(value: number, from: number, to: number): number {
  if (value <= from) return 0;
  if (value >= to) return STEPS;
  // In this range, a quotient below an integer is not rounded up to it.
  if (to - from < EXACT_SPAN) return Math.floor(((value - from) * STEPS) / (to - from));
  return Number(((BigInt(value) - BigInt(from)) * BigInt(STEPS)) / (BigInt(to) - BigInt(from)));
}
