/** One change of the ordered map: a value put, or (without a value) a key removed. Neither array may change afterwards. */
export interface Operation {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  /** Only so many bytes at the start of `value` differ from the value that the key has, and only they are written. Default: all. */
  readonly headBytes?: number;
}

/** An operation in the log, or on its way to LMDB. */
export interface WrittenOperation {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  /** True if `value` replaces only the first bytes of the value that the key has. */
  readonly isHead?: boolean;
}

const PUT = 1;
const REMOVE = 2;
const PUT_HEAD = 3;
const HEADER_BYTES = 6;

/** The form in which an operation is written. */
export function writtenOf({ key, value, headBytes }: Operation): WrittenOperation {
  if (value === undefined) return { key };
  return headBytes === undefined ? { key, value } : { key, value: value.subarray(0, headBytes), isHead: true };
}

/** Number of bytes in front of the value of an operation. */
export function valueOffset({ key }: WrittenOperation): number {
  return HEADER_BYTES + key.length;
}

/** Operations as bytes, in parts: for each kind u8 ‖ key length u8 ‖ value length u32 ‖ key ‖ value. Keys are at most 255 bytes. */
export function encodeOperations(operations: Iterable<WrittenOperation>): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (const { key, value, isHead } of operations) {
    const head = Buffer.allocUnsafe(HEADER_BYTES + key.length);
    head[0] = value === undefined ? REMOVE : isHead ? PUT_HEAD : PUT;
    head[1] = key.length;
    head.writeUInt32LE(value?.length ?? 0, 2);
    head.set(key, HEADER_BYTES);
    parts.push(head);
    if (value) parts.push(value);
  }
  return parts;
}

/** The operations that {@link encodeOperations} wrote, as views. Only for bytes that are known to be whole. */
export function* decodeOperations(bytes: Uint8Array): Generator<WrittenOperation> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at < bytes.length;) {
    const kind = bytes[at];
    const keyEnd = at + HEADER_BYTES + bytes[at + 1]!;
    const end = keyEnd + view.getUint32(at + 2, true);
    const key = bytes.subarray(at + HEADER_BYTES, keyEnd);
    yield kind === REMOVE ? { key } : { key, value: bytes.subarray(keyEnd, end), isHead: kind === PUT_HEAD };
    at = end;
  }
}
