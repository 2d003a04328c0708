import { RECORD_KIND_NAME } from '../constants.ts';

const QUOTE = 0x22;
const MAX_KIND_BYTES = 32;
/** Neighbours mostly have the same kind, and then get the same text. */
let lastKind = 'a';

/**
 * The kind of data that the body of a record names. A canonical body ends with it: `"kind":"loan"}`. The body is not checked. It
 * fills [first, end) of `bytes`.
 */
export function statedKind(bytes: Uint8Array, first = 0, end = bytes.length): string | undefined {
  if (end - first <= 2) return undefined;
  let start = end - 2;
  while (start > first && end - 2 - start <= MAX_KIND_BYTES && bytes[start - 1] !== QUOTE) start--;
  let same = 0;
  while (same < lastKind.length && bytes[start + same] === lastKind.charCodeAt(same)) same++;
  if (same === lastKind.length && start + same === end - 2) return lastKind;
  let name = '';
  for (let i = start; i < end - 2; i++) name += String.fromCharCode(bytes[i]!);
  if (!RECORD_KIND_NAME.test(name)) return undefined;
  lastKind = name;
  return name;
}
