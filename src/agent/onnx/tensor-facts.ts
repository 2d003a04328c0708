/** The name, type and shape of a tensor. Child processes import this, and start much faster without the parser of ONNX files. */

/** An input or output. `dims[0]` is the batch; null where the file leaves a size open. */
export interface TensorFacts {
  readonly name: string;
  /** `float32`, `int64`, …; `sequence` or `unknown` for a value that is not a tensor. */
  readonly type: string;
  readonly dims: readonly (number | null)[];
  /** True if the file has no batch axis, so that `dims[0]` was added. */
  readonly isUnbatched?: true;
}

/** An export whose example was one row has no batch axis. Its only input then has one fixed axis, or a first one that no output has. */
export function withBatchAxis(
  inputs: TensorFacts[],
  outputs: TensorFacts[],
): Record<'inputs' | 'outputs', TensorFacts[]> {
  const [first, ...inner] = inputs.length === 1 ? inputs[0]!.dims : [];
  const isBatch = inner.length > 0 && outputs.some(({ dims }) => dims[0] === first || dims[0] === null);
  if ((first ?? 1) === 1 || isBatch) return { inputs, outputs };
  const asRow = (tensor: TensorFacts): TensorFacts => ({ ...tensor, dims: [1, ...tensor.dims], isUnbatched: true });
  return { inputs: inputs.map(asRow), outputs: outputs.map(asRow) };
}

/** `probabilities float32 [?, 2]`. */
export const tensorText = ({ name, type, dims, isUnbatched }: TensorFacts): string =>
  `${name} ${type} [${dims
    .slice(isUnbatched ? 1 : 0)
    .map((size) => size ?? '?')
    .join(', ')}]`;

/** The values in one row of a tensor; null if the file leaves that open. Without a second dimension, a row has one value. */
export const widthOf = ({ dims }: TensorFacts): number | null =>
  dims
    .slice(1)
    .reduce<number | null>((product, size) => (size === null || product === null ? null : product * size), 1);
