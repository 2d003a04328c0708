import { PqError } from '../../common/errors.ts';
import { FieldReader, type Row, type Unread } from '../../records/fields.ts';
import { Columns } from '../../records/vector.ts';
import type { Card } from '../onnx/card.ts';
import { type Extractor, extractorFor } from './extractor.ts';

/** Reads the list `field` of a card. Throws `MODEL_CARD` unless it has `length` finite numbers. */
export function numbersOf(value: unknown, field: string, length: number): readonly number[] {
  if (Array.isArray(value) && value.length === length && value.every((entry) => Number.isFinite(entry))) return value;
  throw new PqError('MODEL_CARD', `"${field}" of this model must be ${length} finite numbers, one per feature.`, {
    field,
  });
}

/** Rows whose numbers are made at once. A row may have thousands. */
export const NUMERIC_ROWS = 256;

interface Scaled {
  readonly numbers: Float64Array;
  readonly lacks: Uint8Array;
}

/** The numeric input of a model without ONNX. Each number is centred and scaled as in training: (x − mean) / scale. */
export class NumericInput {
  readonly extractor: Extractor;
  readonly reader: FieldReader;
  /** Numbers in a row. */
  readonly width: number;
  readonly #mean: readonly number[];
  readonly #scale: readonly number[];
  readonly #largest: number;

  /** `largest`: the largest absolute value that the model takes, after scaling. Throws `MODEL_CARD`, `MODEL_INPUT`, `MODEL_FEATURE`. */
  constructor({ input, parameters, facts }: Pick<Card, 'input' | 'parameters' | 'facts'>, largest = Number.MAX_VALUE) {
    if (input === undefined) throw new PqError('MODEL_CARD', 'This model needs "input", a list of numeric features.');
    this.extractor = extractorFor(input, parameters, [{ isText: false, width: null }]);
    const [tensor, ...others] = this.extractor.tensors;
    if (others.length > 0 || tensor?.type !== 'float64') {
      const message = `"${input}" makes no plain numbers: use text-ngrams/1 or a list of features.`;
      throw new PqError('MODEL_CARD', message, { input });
    }
    this.width = tensor.width;
    this.#largest = largest;
    const refusal = typeof input === 'string' ? this.extractor.refusal : (values: Row) => this.#refusal(values, input);
    this.reader = new FieldReader(this.extractor.fields, refusal);
    const { mean, scale } = facts;
    this.#mean = mean === undefined ? new Array<number>(this.width).fill(0) : numbersOf(mean, 'mean', this.width);
    this.#scale = scale === undefined ? new Array<number>(this.width).fill(1) : numbersOf(scale, 'scale', this.width);
    if (this.#scale.includes(0)) throw new PqError('MODEL_CARD', '"scale" of this model must not contain 0.');
  }

  /** The numbers of all rows, one row after another. `lacks` has 1 for a row that gives no valid numbers, and such a row has zeros. */
  numbersOf(rows: Columns): Scaled {
    const { numbers, lacks } = this.#scaled(rows);
    for (let row = 0, from = 0; row < rows.length; row++, from += this.width) {
      for (let i = from; i < from + this.width; i++) if (!(Math.abs(numbers[i]!) <= this.#largest)) lacks[row] = 1;
      if (lacks[row] === 1) numbers.fill(0, from, from + this.width);
    }
    return { numbers, lacks };
  }

  #scaled(rows: Columns): Scaled {
    const { width } = this;
    const numbers = new Float64Array(rows.length * width);
    const lacks = this.extractor.extract(rows, [numbers]);
    for (let from = 0; from < numbers.length; from += width)
      for (let i = 0; i < width; i++) numbers[from + i] = (numbers[from + i]! - this.#mean[i]!) / this.#scale[i]!;
    return { numbers, lacks };
  }

  #refusal(values: Row, names: readonly string[]): Unread | null {
    const { numbers: row, lacks } = this.#scaled(Columns.of([values]));
    if (lacks[0] === 1) return this.extractor.refusal?.(values) ?? null;
    const at = row.findIndex((x) => !(Math.abs(x) <= this.#largest));
    if (at < 0) return null;
    const problem = Number.isNaN(row[at]) ? 'is nan, which only ONNX models take' : 'is too large for the model';
    return { path: names[at]!, wants: 'number', isOptional: false, problem };
  }
}
