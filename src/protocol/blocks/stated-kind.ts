import { RECORD_KIND_NAME } from '../constants.ts';

const QUOTE = 0x22;
const MAX_KIND_BYTES = 32;

/**
 * The kind of data that the body of a record names. A canonical body ends with it: `"kind":"loan"}`. The body is not checked. `end`: the
 * position after the body in `bytes`.
 */
export function statedKind(bytes: Uint8Array, end = bytes.length): string | undefined {
  let start = end - 2;
  while (start > 0 && end - 2 - start <= MAX_KIND_BYTES && bytes[start - 1] !== QUOTE) start--;
  let name = '';
  for (let i = start; i < end - 2; i++) name += String.fromCharCode(bytes[i]!);
  return RECORD_KIND_NAME.test(name) ? name : undefined;
}
