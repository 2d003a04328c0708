/** Names that all validators agree on, and that people compare by eye. */
import { utf8 } from '../../common/bytes.ts';

/**
 * Control characters, spaces other than U+0020, and characters that are not drawn: first and last of each range. Classes of regular
 * expressions change with the version of Unicode, so two validators could disagree about them.
 */
const INVISIBLE: readonly (readonly [number, number])[] = [
  [0x0, 0x1f],
  [0x7f, 0xa0],
  [0xad, 0xad],
  [0x34f, 0x34f],
  [0x61c, 0x61c],
  [0x115f, 0x1160],
  [0x1680, 0x1680],
  [0x17b4, 0x17b5],
  [0x180b, 0x180f],
  [0x2000, 0x200f],
  [0x2028, 0x202f],
  [0x205f, 0x206f],
  [0x2800, 0x2800],
  [0x3000, 0x3000],
  [0x3164, 0x3164],
  [0xfe00, 0xfe0f],
  [0xfeff, 0xfeff],
  [0xffa0, 0xffa0],
  [0xfff0, 0xfffb],
  [0x1bca0, 0x1bca3],
  [0x1d173, 0x1d17a],
  [0xe0000, 0xe0fff],
];

/** True for a text of 1 to `maxBytes` bytes without invisible characters, and without a space at either end. */
export function isName(text: string, maxBytes: number): boolean {
  if (text === '' || !text.isWellFormed() || utf8(text).length > maxBytes) return false;
  if (text.startsWith(' ') || text.endsWith(' ')) return false;
  return Array.from(text, (character) => character.codePointAt(0)!).every((code) =>
    INVISIBLE.every(([first, last]) => code < first || code > last),
  );
}
