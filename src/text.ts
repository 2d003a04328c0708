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

/**
 * The text of the file `name`, without a byte order mark. It is UTF-8 or UTF-16. A line that is neither is read as Windows-1252, which
 * older editors write. Throws `FILE_TEXT`.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const format = binaryFormatOf(bytes);
  const encoding = unicodeEncodingOf(bytes);
  const text = format === null ? strictly(bytes, encoding) : null;
  if (text !== null) return text;
  if (format !== null || encoding !== 'utf-8' || bytes.includes(0)) {
    const message = `${name} is not UTF-8 text${format === null ? '' : `, but ${format}`}: name a text file.`;
    throw new PqError('FILE_TEXT', message, { path: name });
  }
  const lines: string[] = [];
  for (let from = 0; from < bytes.length; ) {
    const line = bytes.subarray(from, bytes.indexOf(0x0a, from) + 1 || bytes.length);
    // Without `stream`, some versions of Node.js decode Latin-1 instead.
    lines.push(strictly(line, 'utf-8') ?? new TextDecoder('windows-1252').decode(line, { stream: true }));
    from += line.length;
  }
  return lines.join('');
}

function strictly(bytes: Uint8Array, encoding: string): string | null {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    // The bytes are not of this encoding.
    return null;
  }
}
