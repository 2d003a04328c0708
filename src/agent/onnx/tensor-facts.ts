/** The name, type and shape of a tensor. Child processes import this, and start much faster without the parser of ONNX files. */

/** An input or output. `dims[0]` is the batch; null where the file leaves a size open. */
export interface TensorFacts {
  readonly name: string;
  /** `float32`, `int64`, …; `sequence` or `unknown` for a value that is not a tensor. */
  readonly type: string;
  readonly dims: readonly (number | null)[];
}

/** `probabilities float32 [?, 2]`. */
export const tensorText = ({ name, type, dims }: TensorFacts): string =>
  `${name} ${type} [${dims.map((size) => size ?? '?').join(', ')}]`;

/** The values in one row of a tensor; null if the file leaves that open. Without a second dimension, a row has one value. */
export const widthOf = ({ dims }: TensorFacts): number | null =>
  dims
    .slice(1)
    .reduce<number | null>((product, size) => (size === null || product === null ? null : product * size), 1);
