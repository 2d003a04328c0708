/** Decodes the text files that people write. Any folder may import this file. */
import { PqError } from './errors.ts';

/** Formats that are no text, by their first bytes as Latin-1. */
const SIGNATURES = [
  ['\x1f\x8b', 'gzip'],
  ['PK\x03\x04', 'zip'],
  ['PAR1\x15', 'Parquet'],
  ['\xd0\xcf\x11\xe0', 'old or encrypted Office'],
  ['%PDF-', 'PDF'],
  ['BZh91AY', 'bzip2'],
  ['\xfd7zXZ', 'xz'],
  ['\x28\xb5\x2f\xfd', 'Zstandard'],
  ['ARROW1\0', 'Arrow'],
  ['SQLite format 3\0', 'SQLite'],
  ['\xff\xfe\0\0', 'UTF-32'],
  ['\0\0\xfe\xff', 'UTF-32'],
] as const;

/** The format that the first bytes of a file show, or null if the file may be text. */
export function binaryFormatOf(head: Uint8Array): (typeof SIGNATURES)[number][1] | null {
  const start = String.fromCharCode(...head.subarray(0, 16));
  return SIGNATURES.find(([signature]) => start.startsWith(signature))?.[1] ?? null;
}

/** UTF-16 shows in its byte order mark, or in the zero bytes of its first two characters. */
export function unicodeEncodingOf([a, b, c, d]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0 && c !== 0 && d === 0)) return 'utf-16le';
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== 0 && c === 0 && d !== 0)) return 'utf-16be';
  return 'utf-8';
}

/** The text of the file `name`, which is UTF-8 or UTF-16, without a byte order mark. Throws `FILE_TEXT`. */
export function decodeText(bytes: Uint8Array, name: string): string {
  const format = binaryFormatOf(bytes);
  if (format !== null)
    throw new PqError('FILE_TEXT', `${name} is not UTF-8 text: its format is ${format}.`, { path: name });
  const encoding = unicodeEncodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    const [readable = ''] = new TextDecoder(encoding).decode(bytes).split('\uFFFD', 1);
    const line = readable.split('\n').length;
    const message = `${name} is not UTF-8 text (line ${line}): save it as UTF-8.`;
    throw new PqError('FILE_TEXT', message, { path: name, line }, cause);
  }
}
