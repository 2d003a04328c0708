/** Raw bytes of a text as a model reads them: its beginning and its end, with padding between them. */
import { PqError } from '../../common/errors.ts';
import { WHOLE_RECORD } from '../../records/fields.ts';
import { eachText } from './each-text.ts';
import type { Extractor } from './extractor.ts';
import { partialIf } from './long-text.ts';

/** Largest value of `head`, and of `tail`. */
const MAX_BYTES = 16_384;

interface BytesParameters {
  /** Name of the text field whose UTF-8 bytes are read. */
  readonly field: string;
  readonly head: number;
  readonly tail: number;
  readonly padding: number;
}

function parse(parameters: unknown): BytesParameters {
  const given = (typeof parameters === 'object' && parameters !== null ? parameters : {}) as Record<string, unknown>;
  const { field = WHOLE_RECORD, head = 1024, tail = 1024, padding = 256 } = given;
  const isSize = (value: unknown): value is number =>
    Number.isInteger(value) && Number(value) >= 0 && Number(value) <= MAX_BYTES;
  const hasField = typeof field === 'string' && field !== '';
  if (hasField && isSize(head) && isSize(tail) && head + tail > 0 && Number.isInteger(padding))
    return { field, head, tail, padding: Number(padding) };
  throw new PqError(
    'MODEL_INPUT',
    `"bytes/1" takes {"field": name, "head": bytes, "tail": bytes, "padding": integer}, at most ${MAX_BYTES} bytes each.`,
    { parameters },
  );
}

/**
 * `bytes/1`: int32 `[rows, head + tail]`, one byte per entry. A row has the first `head` bytes, left-aligned, then the last
 * `tail` bytes, right-aligned. If the text is shorter, the gaps are filled with `padding`. Bytes are taken as they are, without
 * trimming.
 */
export function bytesExtractor(parameters: unknown): Extractor {
  const { field, head, tail, padding } = parse(parameters);
  const width = head + tail;
  return {
    fields: [{ path: field, wants: 'text', isOptional: false }],
    tensors: [{ type: 'int32', width }],
    ...partialIf((text) => Buffer.byteLength(text) > width, parameters),
    extract: eachText((text, row, out) => {
      const target = out[0] as Int32Array;
      const bytes = Buffer.from(text);
      target.fill(padding, row * width, (row + 1) * width);
      target.set(bytes.subarray(0, head), row * width);
      const last = bytes.subarray(Math.max(0, bytes.length - tail));
      target.set(last, (row + 1) * width - last.length);
      return true;
    }),
  };
}
