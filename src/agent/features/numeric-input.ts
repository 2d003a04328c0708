import { PqError } from '../../common/errors.ts';
import { FieldReader, type Row, type Unread } from '../../records/fields.ts';
import type { Card } from '../onnx/card.ts';
import { allocateRows, type Extractor, extractorFor } from './extractor.ts';

/** Reads the list `field` of a card. Throws `MODEL_CARD` unless it has `length` finite numbers. */
export function numbersOf(value: unknown, field: string, length: number): readonly number[] {
  if (Array.isArray(value) && value.length === length && value.every((entry) => Number.isFinite(entry))) return value;
  throw new PqError('MODEL_CARD', `"${field}" of this model must be ${length} finite numbers, one per feature.`, {
    field,
  });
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

  /** The numbers of one proposal, or null if its values give no valid numbers. */
  rowOf(values: Row): Float64Array | null {
    const row = this.#scaled(values);
    return row?.every((x) => Math.abs(x) <= this.#largest) ? row : null;
  }

  #scaled(values: Row): Float64Array | null {
    const arrays = allocateRows(this.extractor, 1);
    const [row] = arrays as [Float64Array];
    return this.extractor.extract(values, 0, arrays) ? row.map((x, i) => (x - this.#mean[i]!) / this.#scale[i]!) : null;
  }

  #refusal(values: Row, names: readonly string[]): Unread | null {
    const row = this.#scaled(values);
    if (row === null) return this.extractor.refusal?.(values) ?? null;
    const at = row.findIndex((x) => !(Math.abs(x) <= this.#largest));
    if (at < 0) return null;
    const problem = Number.isNaN(row[at]) ? 'is nan, which only ONNX models take' : 'is too large for the model';
    return { path: names[at]!, wants: 'number', isOptional: false, problem };
  }
}
